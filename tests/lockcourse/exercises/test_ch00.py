"""The schedule exercise in chapter 00."""

import pytest

from lockcourse.exercises.ch00 import three_for_two


@pytest.mark.parametrize("schedule", ["A B A B C C", "ccabba", "A, B, A, C, B, C"])
def test_any_schedule_that_loses_one_update_passes(schedule):
    assert three_for_two(schedule).solved


@pytest.mark.parametrize(
    ("schedule", "feedback"),
    [
        ("A A B B C C", "ends at 10"),
        ("A B C A B C", "ends at 70"),
        ("A B B C C A", "ends at 70"),
        ("A A B B", "twice each"),
        ("A A B B C C!", "twice each"),
        (None, "twice each"),
    ],
)
def test_wrong_schedule_is_explained(schedule, feedback):
    mark = three_for_two(schedule)
    assert not mark.solved
    assert feedback in mark.sentence
