"""The graders of released notebook 05 accept correct answers and explain wrong ones."""

import sqlite3

import pytest

from labkit.exercises import nb05
from locklab import explore
from locklab.faults.cases import enforcement, transactions
from locklab.faults.cases.transactions import patiently

pytestmark = pytest.mark.slow

# -- the reader's own solution --------------------------------------------------------------------


def noted_twice(me):
    if not me.shared.db.execute("INSERT INTO payout VALUES (7) ON CONFLICT DO NOTHING").rowcount:
        return "paid before"
    me.shared.db.execute("UPDATE voucher SET paid = 1 WHERE id = 7")
    return "paid"


@pytest.mark.parametrize(
    ("worker", "price"),
    [
        (noted_twice, "It costs 2 commands. There is a way with one."),
        (enforcement.unique_key, "It costs one command. Nothing is cheaper."),
        (enforcement.conditional_update, "It costs one command. Nothing is cheaper."),
        (enforcement.optimistic_locking, "It costs 2 commands. There is a way with one."),
        (
            enforcement.transaction("BEGIN IMMEDIATE"),
            "It costs 4 commands. There is a way with one.",
        ),
    ],
)
def test_correct_solutions_pass_and_report_their_command_count(worker, price):
    mark = nb05.my_rule(worker)
    assert mark.solved, mark
    assert mark.sentence.endswith(price)


def begins_too_late(me):
    if me.shared.db.execute("SELECT paid FROM voucher WHERE id = 7").value:
        return "paid before"
    me.shared.db.execute("BEGIN")
    me.shared.db.execute("UPDATE voucher SET paid = paid + 1 WHERE id = 7")
    me.shared.db.execute("COMMIT")
    return "paid"


def begins_early(me):
    me.shared.db.execute("BEGIN")
    answer = enforcement.check_then_pay(me)
    me.shared.db.execute("COMMIT")
    return answer


def for_update(me):
    me.shared.db.execute("BEGIN")
    me.shared.db.execute("SELECT paid FROM voucher WHERE id = 7 FOR UPDATE")


def writes_over_it(me):
    me.shared.db.execute("UPDATE voucher SET paid = 1 WHERE id = 7")
    return "paid"


def under_a_lease(me):
    if not me.redis.set("lock", me.token(), nx=True, px=100):
        return "busy"
    return enforcement.check_then_pay(me)


@pytest.mark.parametrize(
    ("worker", "sentence"),
    [
        (begins_too_late, "the voucher was paid out 2 times"),
        (for_update, "SQLite, which has no FOR UPDATE. Use BEGIN IMMEDIATE"),
        (writes_over_it, "the voucher was paid out 2 times"),
        (begins_early, "One of the two clicks ends with an error."),
        (under_a_lease, "After a pause, the voucher is not paid out once."),
        (lambda me: "paid", "the voucher was paid out 0 times"),
        (lambda me: me.shared.db.execute("UPDATE vochers SET paid = 1"), "no such table: vochers"),
    ],
)
def test_wrong_solutions_get_specific_feedback(worker, sentence):
    mark = nb05.my_rule(worker)
    assert not mark.solved
    assert sentence in mark.sentence


# -- exercise 1 -----------------------------------------------------------------------------------


def test_the_stored_shortest_schedule_matches_the_search():
    found = explore(
        nb05.transfer, setup=nb05.setup_two_accounts, check=nb05.total_is_conserved, pauses=0
    )
    assert str(found.counterexample.schedule) == nb05.SHORTEST_TRANSFER


@pytest.mark.parametrize("schedule", [nb05.SHORTEST_TRANSFER, "B A A A A A B B B B"])
def test_any_counterexample_solves_the_first_exercise(schedule):
    assert nb05.break_it(schedule).solved


@pytest.mark.parametrize(
    ("schedule", "sentence"),
    [
        ("A A A", "the invariant still holds"),
        ("A A A A A B", "the invariant still holds"),
        ("A B A A A A", "the invariant still holds"),
        ("A A A A A A", 'Step 6, "A", is not possible'),
    ],
)
def test_schedules_without_a_violation_get_a_hint(schedule, sentence):
    mark = nb05.break_it(schedule)
    assert not mark.solved
    assert sentence in str(mark)


# -- exercise 2 -----------------------------------------------------------------------------------


def in_one_statement(me):
    """Both rows at once, if there is enough."""
    changed = me.shared.bank.execute(
        "UPDATE account SET balance = balance + CASE id WHEN 1 THEN -60 ELSE 60 END "
        "WHERE (SELECT balance FROM account WHERE id = 1) >= 60"
    ).rowcount
    return "done" if changed else "refused"


def looking_inside(me):
    patiently(me, "BEGIN IMMEDIATE")
    enough = me.shared.bank.execute("SELECT balance FROM account WHERE id = 1").value >= 60
    if enough:
        me.shared.bank.execute(transactions.DEBIT)
        me.shared.bank.execute(transactions.CREDIT)
    me.shared.bank.execute("COMMIT")
    return "done" if enough else "refused"


@pytest.mark.parametrize(
    "worker", [transactions.transfer_worker(), looking_inside, in_one_statement]
)
def test_correct_transfers_pass(worker):
    mark = nb05.repair_it(worker)
    assert mark.solved, mark


def rowcount_ignored(me):
    patiently(me, "BEGIN IMMEDIATE")
    me.shared.bank.execute(f"{transactions.DEBIT} AND balance >= 60")
    me.shared.bank.execute(transactions.CREDIT)
    me.shared.bank.execute("COMMIT")
    return "done"


def impatient(me):
    me.shared.bank.execute("BEGIN IMMEDIATE")
    changed = me.shared.bank.execute(f"{transactions.DEBIT} AND balance >= 60").rowcount
    if changed:
        me.shared.bank.execute(transactions.CREDIT)
    me.shared.bank.execute("COMMIT")
    return "done" if changed else "refused"


@pytest.mark.parametrize(
    ("worker", "sentence"),
    [
        (transactions.check_before_transaction, "Two transfers at once go wrong."),
        (rowcount_ignored, "40 and 120 are left: 160 instead of 100"),
        (impatient, "One of two transfers ends with an error."),
        (
            transactions.transfer_worker(transaction=False),
            "A crash leaves a transfer half complete",
        ),
        (lambda me: "done", "No transfer succeeds"),
    ],
)
def test_wrong_transfers_get_specific_feedback(worker, sentence):
    mark = nb05.repair_it(worker)
    assert not mark.solved
    assert sentence in mark.sentence


def test_a_sql_error_other_than_database_locked_is_reported():
    def mistaken(me):
        raise sqlite3.OperationalError("no such column: balanse")

    assert (
        "your function raised OperationalError: no such column" in nb05.my_rule(mistaken).sentence
    )


# -- exercise 3 -----------------------------------------------------------------------------------

RIGHT = {"first": "A B", "second": "A B B B A A", "third": "holds", "fourth": "A A t B B B B A A"}


@pytest.mark.parametrize("answers", [RIGHT, {**RIGHT, "first": "B A", "second": "A B A A B B"}])
def test_a_review_accepts_any_valid_counterexample(answers):
    mark = nb05.review(answers)
    assert mark.solved, mark


@pytest.mark.parametrize(
    ("answers", "sentence"),
    [
        (dict.fromkeys(RIGHT, "holds"), "The first one can be broken."),
        ({**RIGHT, "fourth": "holds"}, "The fourth one can be broken."),
        ({**RIGHT, "third": "A B"}, 'The third one survives "A B".'),
        ({**RIGHT, "second": "A A A A"}, 'The second one: Step 4, "A", is not possible'),
        ({"first": "A B"}, "An answer is needed for each of: first, second, third, fourth."),
    ],
)
def test_wrong_reviews_get_specific_feedback(answers, sentence):
    mark = nb05.review(answers)
    assert not mark.solved
    assert sentence in mark.sentence
