"""The graders of released notebook 07 accept correct answers and explain wrong ones."""

import pytest

from labkit.exercises import nb07
from locklab import explore
from locklab.faults.cases.external_calls import paid_at_most_once

pytestmark = pytest.mark.slow

# -- exercise 1 -----------------------------------------------------------------------------------


def test_the_stored_shortest_schedule_matches_the_search():
    found = explore(nb07.notes_first, setup=nb07.bank, check=paid_at_most_once).counterexample
    assert str(found.schedule) == nb07.SHORTEST_NOTES_FIRST


@pytest.mark.parametrize("schedule", [nb07.SHORTEST_NOTES_FIRST, "B t A A B"])
def test_any_counterexample_solves_the_first_exercise(schedule):
    assert nb07.break_it(schedule).solved


@pytest.mark.parametrize(
    ("schedule", "sentence"),
    [
        ("A A B", "the invariant still holds"),
        ("A? B", "the invariant still holds"),
        ("A B A", "the invariant still holds"),
        ("A A B B", 'Step 4, "B", is not possible'),
    ],
)
def test_schedules_without_a_violation_get_a_hint(schedule, sentence):
    mark = nb07.break_it(schedule)
    assert not mark.solved
    assert sentence in str(mark)


# -- exercise 2 -----------------------------------------------------------------------------------

NOTE = "INSERT INTO operation VALUES ('order 7', 'done')"
ONCE = f"{NOTE} ON CONFLICT DO NOTHING"


def handling(*, key=lambda me: "order 7", note=ONCE, look=True):
    """The worker of the notebook, with another key or another way to note what is done."""

    def worker(me):
        db, bank = me.shared.db, me.shared.bank
        if look and db.execute("SELECT state FROM operation").value == "done":
            return "paid"
        bank.send("pay 30", key=key(me))
        if note:
            db.execute(note)
        return "paid"

    return worker


def note_first(me):
    if me.shared.db.execute(ONCE).rowcount:
        me.shared.bank.send("pay 30", key="order 7")
    return "paid"


def claim_first(me):
    if not me.shared.db.execute(ONCE).rowcount:
        return "in progress"
    me.shared.bank.send("pay 30", key="order 7")
    return "paid"


@pytest.mark.parametrize("worker", [handling(), handling(note="", look=False)])
def test_one_idempotency_key_per_order_solves_the_second_exercise(worker):
    mark = nb07.pay_once(worker)
    assert mark.solved, mark


@pytest.mark.parametrize(
    ("worker", "sentence"),
    [
        (handling(key=lambda me: None), "Without any fault, the order is paid twice."),
        (handling(key=lambda me: me.token()), "Without any fault, the order is paid twice."),
        (handling(note=NOTE), "no failures injected, your function raised IntegrityError"),
        (note_first, "After a lost reply or a crash, a payment is confirmed but never made"),
        (claim_first, "Without any fault, a request does not report that the order is paid"),
        (lambda me: "paid", "Your function does not change any data."),
    ],
)
def test_wrong_payments_get_specific_feedback(worker, sentence):
    mark = nb07.pay_once(worker)
    assert not mark.solved
    assert sentence in mark.sentence


# -- exercise 3 -----------------------------------------------------------------------------------


def in_time(bank, waited_ms):
    return bank.keys and (bank.keeps_ms is None or waited_ms < bank.keeps_ms)


def right(bank, waited_ms):
    if in_time(bank, waited_ms):
        return "send again"
    return "look up" if bank.lookup else "ask a person"


def also_right(bank, waited_ms):
    without_keys = "look up" if bank.lookup else "ask a person"
    return "send again" if bank.keys and waited_ms < (bank.keeps_ms or 10**9) else without_keys


@pytest.mark.parametrize("policy", [right, also_right])
def test_correct_policies_pass(policy):
    mark = nb07.on_call(policy)
    assert mark.solved, mark


@pytest.mark.parametrize(
    ("policy", "sentence"),
    [
        (
            lambda bank, waited_ms: "send again",
            "The order is paid twice (A? t t A): the bank remembers idempotency keys for 100 ms",
        ),
        (lambda bank, waited_ms: "ask a person", 'more often than with "send again"'),
        (lambda bank, waited_ms: "look up", "There is nothing to look up"),
        (
            lambda bank, waited_ms: "send again" if in_time(bank, waited_ms) else "ask a person",
            'more often than with "look up"',
        ),
        (lambda bank, waited_ms: "retry", "returned 'retry'. Possible: \"send again\""),
        (lambda bank, waited_ms: bank.key, "Your function raised AttributeError"),
    ],
)
def test_wrong_policies_get_specific_feedback(policy, sentence):
    mark = nb07.on_call(policy)
    assert not mark.solved
    assert sentence in mark.sentence
