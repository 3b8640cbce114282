"""A sample of the generated locks. `python -m tests.generated_locks` checks 300."""

import pytest

from tests.generated_locks.generator import NAMES, USES, Program, generate

pytestmark = pytest.mark.slow


def test_one_lock_of_each_use_gets_no_false_verdict():
    grades = {str(program): program.grade() for program in generate(len(USES), seed=1)}
    others = {name: grade for name, grade in grades.items() if grade != "right"}
    assert set(others.values()) <= {"undecided"} and len(others) <= 3, others


@pytest.mark.parametrize(
    ("use", "work"),
    [
        ("ignores_refusal", "push"),
        ("works_after_error", "insert"),
        ("only_last_lock_counts", "set"),
        ("no_second_check", "hset"),
    ],
)
def test_no_name_turns_a_violation_into_a_pass(use, work):
    grades = {name: Program(use, work, name, "status").grade() for name in NAMES}
    assert grades["report"] == "right" and "false holds" not in grades.values(), grades
