"""A reader whose row lock fails or deadlocks sees its causes, and not those of a Redis lock."""

import pytest

from lockcourse.checklist.search import search
from lockcourse.checklist.view.result import result_view
from tests.lockcourse.checklist.test_terminal import converse

ROW_LOCK = ["=database row lock", "=Symfony", "=MySQL", ""]
DEADLOCK = ["=Under load", "=only use the database", "=Symfony", "=MySQL", ""]


@pytest.mark.parametrize(
    "start, replies",
    [
        ("review", ROW_LOCK),
        ("review", ["=WithoutOverlapping", "=stays busy", "=Wasted work", "b", *ROW_LOCK]),
        ("deadlock", [*DEADLOCK, "=We already lock rows"]),
    ],
)
def test_the_terminal_leads_to_the_fix(start: str, replies: list[str]) -> None:
    assert "HINT_REFRESH" in converse(*replies, start=start, interactive=True)[1]


def test_doctrines_lock_mode_finds_the_recipe() -> None:
    assert search("losing updates even with PESSIMISTIC_WRITE")[0].id == "lock_has_no_effect"


@pytest.mark.parametrize("work", ["database", "with_effects"])
def test_a_deadlocks_causes_and_fixes_are_on_the_first_screen(work: str) -> None:
    answers = {"recipe": "deadlock_found", "deadlock_found.work": work}
    lead = result_view(answers | {"stack_framework": "laravel", "stack_database": "mysql"})["lead"]
    for cause in ("order", "missing row", "parent"):
        assert cause in lead["cause"] and cause in lead["steps"][0]
