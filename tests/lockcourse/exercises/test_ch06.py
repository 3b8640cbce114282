"""The chapter 06 grader accepts different fixes and explains each typical mistake."""

from contextlib import suppress

import pytest
from redis import ConnectionError as RedisConnectionError
from redis import RedisError

from lockcourse.exercises.ch06 import credit_return
from lockcourse.locks import COMPARE_AND_DELETE

pytestmark = [pytest.mark.needs("postgresql"), pytest.mark.slow]

READ = "SELECT customer_id, amount, state FROM returns WHERE id = ?"
RECORD = "UPDATE returns SET state = 'credited' WHERE id = ?"
ADD = "UPDATE customers SET credit = credit + ? WHERE id = ?"
ABOUT_REDIS = "Redis cannot protect"


def add(db, amount, customer_id):
    db.execute(ADD, amount, customer_id)


def read_and_write(db, amount, customer_id):
    credit = db.execute("SELECT credit FROM customers WHERE id = ?", customer_id).value
    db.execute("UPDATE customers SET credit = ? WHERE id = ?", credit + amount, customer_id)


def conditional(pay=add, record=f"{RECORD} AND state = 'pending'", checks_count=True):
    def job(me, return_id):
        db = me.shared.db
        customer_id, amount, _ = db.execute(READ, return_id).rows[0]
        if db.execute(record, return_id).rowcount == 1 or not checks_count:
            pay(db, amount, customer_id)
        return "ack"

    return job


def checking(me, return_id):
    db = me.shared.db
    for customer_id, amount, state in db.execute(READ, return_id).rows:
        if state == "pending":
            add(db, amount, customer_id)
            db.execute(RECORD, return_id)
    return "ack"


def in_transaction(work, begin="BEGIN"):
    def job(me, return_id):
        me.shared.db.execute(begin)
        result = work(me, return_id)
        me.shared.db.execute("COMMIT")
        return result

    return job


def locked(work, ttl=10, busy="requeue", down="requeue"):
    def job(me, return_id):
        key, token = f"lock:return:{return_id}", me.token()
        try:
            if not me.redis.set(key, token, nx=True, ex=ttl):
                return busy
        except RedisConnectionError:
            return down
        try:
            return work(me, return_id)
        finally:
            with suppress(RedisError):
                me.redis.eval(COMPARE_AND_DELETE, 1, key, token)

    return job


SOLUTION = in_transaction(conditional())


def never_commits(me, return_id):
    me.shared.db.execute("BEGIN")
    return conditional()(me, return_id)


def returns_early(me, return_id):
    db = me.shared.db
    db.execute("BEGIN")
    if db.execute(f"{READ} FOR UPDATE", return_id).rows[0][2] == "pending":
        checking(me, return_id)
        db.execute("COMMIT")
    return "ack"


def hides_errors(me, return_id):
    with suppress(Exception):
        SOLUTION(me, return_id)
    return "ack"


WRONG = {
    "Redis lock": (locked(in_transaction(checking)), "lock expires", ABOUT_REDIS),
    "does nothing": (lambda me, return_id: "ack", "never credited"),
    "always requeues": (lambda me, return_id: "requeue", "did not acknowledge"),
    "no result": (lambda me, return_id: SOLUTION(me, return_id) and None, "returned None"),
    "fixed amount": (conditional(lambda db, _, key: add(db, 30, key)), "its own customer"),
    "every return": (conditional(record=RECORD.replace("id = ?", "id <> -?")), "runs alone"),
    "ignores the count": (in_transaction(conditional(checks_count=False)), "finished job"),
    "plain check": (in_transaction(checking), "both can pass a check"),
    "lock without a TTL": (locked(SOLUTION, ttl=None), "able to finish", ABOUT_REDIS),
    "drops a busy job": (locked(SOLUTION, busy="ack"), "If it cannot tell", ABOUT_REDIS),
    "drops a job in an outage": (locked(SOLUTION, down="ack"), "goes down", ABOUT_REDIS),
    "never commits": (never_commits, "transaction still open"),
    "returns early": (returns_early, "transaction open"),
    "hides errors": (hides_errors, "times out"),
    "overwrites the credit": (in_transaction(conditional(read_and_write)), "A checkout"),
    "no transaction": (conditional(), "saved together"),
}
#: For the other answers, the feedback is that of the scenario which they fail.
FAIL_ALONE = {"does nothing", "always requeues", "no result", "never commits"}


def test_an_answer_that_relies_on_retries_passes():
    mark = credit_return(in_transaction(checking, "BEGIN ISOLATION LEVEL SERIALIZABLE"))
    assert mark.solved, mark


@pytest.mark.parametrize("name", WRONG)
def test_mistakes_are_explained(name, only_scenario):
    job, feedback, *about_redis = WRONG[name]
    only_scenario("runs alone" if name in FAIL_ALONE else feedback)
    mark = credit_return(job)
    assert not mark.solved and not mark.undecided, mark
    assert feedback in mark.sentence
    assert (ABOUT_REDIS in mark.sentence) == bool(about_redis)
