"""The graders of released notebook 05b accept correct answers and explain wrong ones."""

import pytest

from labkit.exercises import nb05b
from locklab import explore
from locklab.faults.cases import transactions

pytestmark = [pytest.mark.slow, pytest.mark.sample(1)]

TAKE, READ, BEGIN, WRITE, COMMIT, RELEASE = (
    "take the lock",
    "read the balance",
    "begin",
    "write the balance",
    "commit",
    "release the lock",
)

# -- ordering the lines ---------------------------------------------------------------------------


@pytest.mark.parametrize(
    "lines",
    [
        (TAKE, READ, BEGIN, WRITE, COMMIT, RELEASE),
        (TAKE, BEGIN, READ, WRITE, COMMIT, RELEASE),
        (BEGIN, TAKE, READ, WRITE, COMMIT, RELEASE),
    ],
)
def test_correct_line_orders_pass(lines):
    mark = nb05b.order(lines)
    assert mark.solved, mark


def test_a_transaction_that_begins_before_the_lock_gets_a_remark():
    early = nb05b.order((BEGIN, TAKE, READ, WRITE, COMMIT, RELEASE))
    late = nb05b.order((TAKE, BEGIN, READ, WRITE, COMMIT, RELEASE))
    assert "returns with an open transaction" in early.sentence
    assert "open transaction" not in late.sentence


@pytest.mark.parametrize(
    ("lines", "sentence"),
    [
        ((TAKE, READ, BEGIN, WRITE, RELEASE, COMMIT), "2 workers took 30 each, and 70 is left"),
        ((TAKE, READ, WRITE, BEGIN, RELEASE, COMMIT), "The write is not inside the transaction."),
        ((TAKE, READ, WRITE, RELEASE, BEGIN, COMMIT), "The write is not inside the transaction."),
        ((TAKE, READ, BEGIN, COMMIT, WRITE, RELEASE), "The write is not inside the transaction."),
        ((READ, TAKE, BEGIN, WRITE, COMMIT, RELEASE), 'Failing schedule "A B B B B B B A A A A A"'),
        ((BEGIN, READ, TAKE, WRITE, COMMIT, RELEASE), "One worker ends with an error."),
        ((TAKE, BEGIN, WRITE, READ, COMMIT, RELEASE), "the balance is written before it is read"),
        ((TAKE, READ, WRITE), "Each of these lines is needed once: take the lock, begin, "),
    ],
)
def test_wrong_line_orders_get_specific_feedback(lines, sentence):
    mark = nb05b.order(lines)
    assert not mark.solved
    assert sentence in mark.sentence


# -- exercise 1 -----------------------------------------------------------------------------------


def test_the_stored_shortest_schedule_matches_the_search():
    found = explore(nb05b.leave, setup=nb05b.setup_ward, check=nb05b.doctor_stays_on_call, pauses=0)
    assert str(found.counterexample.schedule) == nb05b.SHORTEST_LEAVE


@pytest.mark.parametrize("schedule", ["A B B A", "A B A B"])
def test_any_counterexample_solves_the_first_exercise(schedule):
    assert nb05b.break_it(schedule).solved


@pytest.mark.parametrize(
    ("schedule", "sentence"),
    [
        ("A A", "the invariant still holds (One doctor stays on call)."),
        ("A A B", "the invariant still holds"),
        ("A B A", "the invariant still holds"),
        ("A A A", 'Step 3, "A", is not possible'),
    ],
)
def test_schedules_without_a_violation_get_a_hint(schedule, sentence):
    mark = nb05b.break_it(schedule)
    assert not mark.solved
    assert sentence in str(mark)


# -- exercise 2 -----------------------------------------------------------------------------------


def one_statement(me):
    transactions.patiently(me, "UPDATE account SET balance = balance - 30")
    return "done"


@pytest.mark.parametrize(
    "worker", [transactions.read_then_write_worker("BEGIN IMMEDIATE"), one_statement]
)
def test_correct_withdrawals_pass(worker):
    mark = nb05b.let_both_in(worker)
    assert mark.solved, mark


def again_and_again(me):
    bank = me.shared.bank
    while True:
        try:
            bank.execute("BEGIN")
            left = bank.execute("SELECT balance FROM account").value - 30
            bank.execute("UPDATE account SET balance = ?", left)
            bank.execute("COMMIT")
            return "done"
        except bank.OperationalError:
            bank.execute("ROLLBACK")
            me.sleep(0.01)


def goes_away(me):
    return transactions.read_then_write_worker("BEGIN IMMEDIATE")(me) if me.name == "A" else "busy"


@pytest.mark.parametrize(
    ("worker", "sentence"),
    [
        (transactions.read_then_write_worker("BEGIN"), "One of the two ends with an error."),
        (
            transactions.read_then_write_worker("BEGIN", tries=3),
            'Failing schedule "A A A B B B A t A B t B A"',
        ),
        (transactions.without_a_transaction, "2 workers took 30 each, and 70 is left"),
        (again_and_again, "However often you repeat it, the same can happen again"),
        (goes_away, "One of the two is not done."),
    ],
)
def test_wrong_withdrawals_get_specific_feedback(worker, sentence):
    mark = nb05b.let_both_in(worker)
    assert not mark.solved
    assert sentence in mark.sentence


# -- exercise 3 -----------------------------------------------------------------------------------


def claiming(*, end_ms=100, last=" AND text IS NULL", tries=2):
    """A claim with an end; whoever finishes first has written the report."""

    def report(me):
        for _ in range(tries):
            now = round(me.now() * 1000)
            if me.shared.bank.execute(
                "UPDATE report SET ends = ? WHERE ends < ?", now + end_ms, now
            ).rowcount:
                me.shared.bank.execute(f"UPDATE report SET text = ? WHERE id = 1{last}", me.name)
                return "done"
            me.sleep(0.101)
        return "not my turn"

    return report


@pytest.mark.parametrize("worker", [transactions.report_writer(), claiming()])
def test_correct_claims_pass(worker):
    mark = nb05b.hand_it_on(worker)
    assert mark.solved, mark


@pytest.mark.parametrize(
    ("worker", "sentence"),
    [
        (claiming(end_ms=10**8), "After a crash, no worker takes over the report"),
        (claiming(tries=1), "After a crash, no worker takes over the report"),
        (claiming(last=""), "overwrites"),
        (
            transactions.report_writer(compares=False),
            "After a pause, a stale worker overwrites its successor's report",
        ),
        (lambda me: "done", "The report is never written"),
    ],
)
def test_wrong_claims_get_specific_feedback(worker, sentence):
    mark = nb05b.hand_it_on(worker)
    assert not mark.solved
    assert sentence in mark.sentence
