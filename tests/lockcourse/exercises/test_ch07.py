"""The chapter 07 grader accepts different fixes and explains each typical mistake."""

import time

import pytest

from lockcourse.exercises import ch07
from locklab.stores import ServiceTimeout

pytestmark = pytest.mark.slow


def answer(key="refund-{refund}", timeout="requeue", guard="state", missing="requeue"):
    def job(me, order, refund):
        db, provider = me.shared.db, me.shared.provider
        day = time.gmtime(time.time()).tm_yday
        name = key.format(order=order, refund=refund, day=day)
        state = db.execute("SELECT state FROM refunds WHERE id = ?", refund).value
        if state is None and missing == "raise":
            raise LookupError(refund)
        if state is None and missing != "ignore":
            return missing
        claim = "UPDATE refunds SET state = 'sending' WHERE id = ? AND state = 'pending'"
        if guard in ("state", "claim") and state == "done":
            return "ack"
        if guard == "claim" and not db.execute(claim, refund).rowcount:
            return "requeue"
        try:
            if guard != "lookup" or not provider.find(name):
                provider.send("refund 10", key=name)
        except ServiceTimeout:
            if timeout == "raise":
                raise
            if timeout != "ignore":
                return timeout
        db.execute("UPDATE refunds SET state = 'done' WHERE id = ?", refund)
        return "ack"

    return job


def retry_then_assume_success(me, order, refund):
    if answer()(me, order, refund) == "ack":
        return "ack"
    return answer(timeout="ignore")(me, order, refund)


def test_a_correct_answer_may_raise_and_look_the_refund_up():
    mark = ch07.refund(answer(timeout="raise", guard="lookup", missing="raise"))
    assert mark.solved, mark


@pytest.mark.parametrize(
    ("job", "scenario", "feedback"),
    [
        (lambda me, order, refund: "ack", "runs alone", "runs alone"),
        (answer(key="{refund}-{day}"), "worker crashes", "received 20"),
        (answer(key="{order}"), "different refunds", "different refunds"),
        (answer(timeout="ack"), "keeps timing out", "is not 'done'"),
        (answer(timeout="ignore"), "or a timeout", "got 0"),
        (answer(guard="claim"), "worker crashes", "did not acknowledge"),
        (answer(guard=None), "three days later", "three days later"),
        (retry_then_assume_success, "keeps timing out", "keeps timing out"),
        (answer(missing="ignore"), "finds no row", "paid a refund that has no committed row"),
        (answer(missing="ack"), "finds no row", "never be paid"),
    ],
)
def test_mistakes_are_explained(job, scenario, feedback, only_scenario):
    only_scenario(scenario)
    mark = ch07.refund(job)
    assert not mark.solved
    assert feedback in mark.sentence


def test_a_job_that_finds_no_row_must_end_its_transaction(only_scenario):
    def job(me, order, refund):
        if me.shared.db.execute("SELECT id FROM refunds WHERE id = ?", refund).rows:
            return answer()(me, order, refund)
        me.shared.db.execute("BEGIN")
        return "requeue"

    only_scenario("finds no row")
    assert "finds no row. A worker leaves its transaction open" in ch07.refund(job).sentence


def test_a_row_lock_on_a_chosen_database_must_be_released(only_scenario):
    def job(me, order, refund):
        me.shared.db.execute("BEGIN")
        me.shared.db.execute("SELECT id FROM refunds WHERE id = ? FOR UPDATE", refund)
        result = answer()(me, order, refund)
        if result == "ack":
            me.shared.db.execute("COMMIT")
        return result

    only_scenario("transaction open")
    mark = ch07.refund(job, database="postgresql")
    assert "leaves its transaction open" in mark.sentence
