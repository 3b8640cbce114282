"""The refund grader passes only statements that invalidate outstanding fencing tokens."""

import signal

import pytest

from lockcourse.exercises import ch04
from lockcourse.exercises.ch04 import safe_refund

ADD = "UPDATE customers SET credit = credit + 20"


def test_any_increase_of_the_fence_passes():
    sql = "-- don't lose it\nupdate customers set fence=fence+2, credit=20+credit where id=1;"
    assert safe_refund(sql).solved


@pytest.mark.slow
def test_postgresql_grades_the_refund():
    assert safe_refund(f"{ADD}, fence = fence + 1 WHERE id = 1", database="postgresql").solved
    assert "overwrote" in safe_refund(f"{ADD} WHERE id = 1", database="postgresql").sentence


@pytest.mark.needs("mysql")
def test_mysql_accepts_the_chapters_idiom():
    sql = "UPDATE customers c SET c.credit = credit + 20, fence = LAST_INSERT_ID({}) WHERE id = 1"
    assert safe_refund(sql.format("fence + 1"), database="mysql").solved
    assert "overwrote" in safe_refund(sql.format("fence"), database="mysql").sentence


@pytest.mark.parametrize(
    ("sql", "feedback"),
    [
        ("", "single UPDATE"),
        (None, "single UPDATE"),
        (f"{ADD} WHERE id = 1", "overwrote"),
        (f"{ADD}, fence = fence + 1", "another customer"),
        (f"{ADD}, fence = 0 WHERE id = 1", "never go backward"),
        (f"{ADD}, fence = 999999 WHERE id = 1", "never go backward"),
        (f"{ADD}, fence = {2**62} WHERE id = 1", "never go backward"),
        (f"{ADD}, fence = MAX(fence, 9) WHERE id = 1", "leaves the fence unchanged"),
        (f"{ADD}, fence = fence + 1 WHERE id < 2", "another customer"),
        (f"{ADD}, fence = LAST_INSERT_ID(fence + 1) WHERE id = 1", "SQLite's dialect"),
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


@pytest.mark.slow
def test_a_refund_that_overwrites_a_purchase_is_not_blamed_on_the_token():
    credit = "(SELECT credit FROM customers WHERE id = 1) + 20"
    sql = f"UPDATE customers SET credit = {credit}, fence = fence + 1 WHERE id = 1"
    assert "overwrote a purchase" in safe_refund(sql, database="postgresql").sentence


def test_an_interrupt_gives_no_mark(monkeypatch):
    def interrupted_claim(me, database):
        me.shared.db.execute(ch04.READ)
        signal.raise_signal(signal.SIGINT)

    monkeypatch.setattr(ch04, "_claim", interrupted_claim)
    with pytest.raises(KeyboardInterrupt):
        safe_refund(f"{ADD}, fence = fence + 1 WHERE id = 1")
