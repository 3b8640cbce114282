"""The refund grader passes only statements that invalidate outstanding fencing tokens."""

import pytest

from lockcourse.exercises.ch04 import safe_refund

ADD = "UPDATE customers SET credit = credit + 20"


def test_any_increase_of_the_fence_passes():
    assert safe_refund("update customers set fence=fence+2, credit=20+credit where id=1;").solved


@pytest.mark.parametrize(
    ("sql", "feedback"),
    [
        ("", "single UPDATE"),
        (None, "single UPDATE"),
        (f"{ADD} WHERE id = 1", "overwrote"),
        (f"{ADD}, fence = fence + 1", "another customer"),
        (f"{ADD}, fence = 0 WHERE id = 1", "never go backward"),
        (f"{ADD}, fence = 999999 WHERE id = 1", "never go backward"),
        (f"{ADD}, fence = NULL WHERE id = 1", "remain an integer"),
        (f"{ADD} WHERE id = 1 AND fence = 0", "always add 20"),
        (f"{ADD} WHERE id = 1 AND fence = ?", "could not be run"),
        (f"{ADD} WHERE id = 1; UPDATE customers SET fence = fence + 1", "one statement"),
        ("UPDATE customers SET credit = 120, fence = fence + 1 WHERE id = 1", "always add 20"),
    ],
)
def test_mistakes_are_explained(sql, feedback):
    mark = safe_refund(sql)
    assert not mark.solved
    assert feedback in mark.sentence
