"""The graders of chapter 05b accept alternative solutions and reject unsafe ones."""

import pytest

from lockcourse.exercises import ch05b
from lockcourse.questions.ch05b import QUESTIONS

pytestmark = pytest.mark.slow

COUNT = "SELECT COUNT(*) FROM cards WHERE customer_id = {}"
LOCK = "SELECT credit FROM customers WHERE id = {} FOR UPDATE"
TOUCH = "UPDATE customers SET credit = credit WHERE id = {}"


def test_predictions_agree_with_the_text():
    assert [question.answer() for question in QUESTIONS.values()] == ["error"]


@pytest.mark.parametrize(
    ("opening", "solved"),
    [
        (["BEGIN", "SELECT pg_advisory_lock({})"], False),
        (["BEGIN", LOCK.format(1)], False),
        (["BEGIN", COUNT, TOUCH], False),
        (["BEGIN", LOCK, COUNT, TOUCH], True),  # this write never waits, so it is not the lock
        (["BEGIN ISOLATION LEVEL READ COMMITTED", COUNT, LOCK], True),
        (["BEGIN ISOLATION LEVEL SERIALIZABLE"], False),
    ],
)
def test_keep_one_card(opening, solved):
    mark = ch05b.keep_one_card(remove_card_after(opening))
    assert mark.solved is solved, mark


def test_parent_lock_does_not_prevent_write_skew_at_postgresql_repeatable_read(only_scenario):
    only_scenario("two cards")
    mark = ch05b.keep_one_card(remove_card_after(["BEGIN ISOLATION LEVEL REPEATABLE READ", LOCK]))
    assert "A returned True; B returned True" in mark.sentence


def remove_card_after(opening):
    def remove_card(db, customer, card):
        for sql in opening:
            db.execute(sql.format(customer))
        allowed = db.execute(COUNT.format(customer)).value > 1
        if allowed:
            db.execute("DELETE FROM cards WHERE id = ?", card)
        db.execute("COMMIT")
        return allowed

    return remove_card


@pytest.mark.parametrize(
    ("rows_to_lock", "solved"),
    [
        pytest.param(lambda ids: sorted(ids, reverse=True), True, id="descending"),
        pytest.param(lambda ids: ids, False, id="swallowed deadlock"),
        pytest.param(lambda ids: [min(ids)], False, id="lower ID only"),
    ],
)
def test_transfer_credit(rows_to_lock, solved):
    def transfer(db, sender, recipient, amount):
        add = "UPDATE customers SET credit = credit + ? WHERE id = ?"
        db.execute("BEGIN")
        try:
            for customer in rows_to_lock([sender, recipient]):
                db.execute(LOCK.format(customer))
        except db.OperationalError:
            db.execute("ROLLBACK")
            return False
        allowed = db.execute("SELECT credit FROM customers WHERE id = ?", sender).value >= amount
        if allowed:
            db.execute(add, -amount, sender)
            db.execute(add, amount, recipient)
        db.execute("COMMIT")
        return allowed

    mark = ch05b.transfer_credit(transfer)
    assert mark.solved is solved, mark


@pytest.mark.parametrize(
    ("lock_order", "scenario", "feedback"),
    [(list, "Both transfers", "leads to a deadlock"), (sorted, "to yourself", "to yourself")],
)
def test_transfer_that_writes_calculated_balances_is_shown_its_failure(
    lock_order, scenario, feedback, only_scenario
):
    def transfer(db, sender, recipient, amount):
        save = "UPDATE customers SET credit = ? WHERE id = ?"
        db.execute("BEGIN")
        credit = {i: db.execute(LOCK.format(i)).value for i in lock_order([sender, recipient])}
        allowed = credit[sender] >= amount
        if allowed:
            db.execute(save, credit[sender] - amount, sender)
            db.execute(save, credit[recipient] + amount, recipient)
        db.execute("COMMIT")
        return allowed

    only_scenario(scenario)
    mark = ch05b.transfer_credit(transfer)
    assert not mark.solved
    assert feedback in mark.sentence
    assert mark.trace is not None
