"""`serializable_outcome` compares how the workers ended and their effects, as well as the data."""

import sqlite3
from contextlib import suppress
from functools import partial

import pytest
from redis import RedisError

from locklab import explore, one_effect_per_key, serializable, serializable_outcome
from locklab.engine.model.schedule import LOST_REPLY
from locklab.programs.markers import parse_events
from locklab.stores import sqlite

HOLDS = "holds within bounds"


def check(worker, invariant=serializable_outcome, **options):
    return explore(worker, check=invariant, pauses=0, **options)


def conclusion(result):
    return result.cause.reason if result.cause else result.verdict


def pay(me, key):
    if not me.redis.get("paid"):
        me.event("effect", key="charge", idempotency_key=key(me))
        me.redis.set("paid", 1)


@pytest.mark.parametrize("invariant", [serializable_outcome, one_effect_per_key])
@pytest.mark.parametrize(
    ("key", "expected"),
    [(lambda me: None, "violated"), (lambda me: me.token(), "violated"), (lambda me: 7, HOLDS)],
)
def test_effects_count_once_only_with_the_same_idempotency_key(invariant, key, expected):
    assert conclusion(check(partial(pay, key=key), invariant)) == expected


def test_a_marker_can_carry_an_idempotency_key():
    [(_, details)] = parse_events(["labkit: effect charge order 7 idempotency_key=007"])
    assert dict(details) == {"key": "charge order 7", "idempotency_key": "007"}


def test_a_crash_after_an_idempotent_effect_is_harmless():
    result = check(partial(pay, key=lambda me: 7), faults="!")
    assert (result.verdict, result.excused) == (HOLDS, ())


def test_return_values_count_only_in_the_outcome():
    def cooldown(me):
        if me.redis.exists("sent"):
            return 429
        me.redis.set("sent", 1)
        return 200

    assert "returned 200, but would have returned 429" in check(cooldown).counterexample.reason
    assert check(cooldown, serializable).verdict == HOLDS


def locked(me, when_busy, result=None):
    if not me.redis.set("lock", me.token(), nx=True, ex=10):
        return when_busy(me)
    me.redis.set("n", int(me.redis.get("n") or 0) + 1)
    me.redis.delete("lock")
    return result


def fail(me):
    raise TimeoutError


def read_anyway(me):
    me.redis.get("n")


@pytest.mark.slow
@pytest.mark.parametrize("when_busy", [fail, lambda me: "busy", lambda me: None])
def test_a_refused_worker_is_excused_and_reported(when_busy):
    result = check(partial(locked, when_busy=when_busy))
    assert (result.verdict, result.excused) == (HOLDS, ("A", "B"))
    assert "A or B stopped early because another worker" in str(result)


@pytest.mark.parametrize(("when_busy", "result"), [(read_anyway, None), (lambda me: "ok", "ok")])
def test_a_refused_worker_must_not_carry_on(when_busy, result):
    assert conclusion(check(partial(locked, when_busy=when_busy, result=result))) == "work_missing"


@pytest.mark.parametrize(
    ("is_needless", "expected"), [(True, "outcome_differs"), (False, "violated")]
)
def test_a_worker_that_writes_and_then_fails_on_a_busy_lock(is_needless, expected):
    def book(me):
        me.redis.set(f"customer:{me.name}", "new")
        if not me.redis.set("lock", me.token(), nx=True):
            raise TimeoutError
        me.redis.setnx("slot" if is_needless else f"slot:{me.name}", me.name)
        me.redis.delete("lock")

    assert conclusion(check(book)) == expected


def test_failing_on_a_refusal_after_all_the_work_is_a_violation():
    def pay_and_notify(me):
        me.redis.incrby("paid", 10)
        if not me.redis.set("lock", me.token(), nx=True):
            raise TimeoutError
        me.redis.delete("lock")

    assert "raised TimeoutError" in check(pay_and_notify).counterexample.reason


def test_a_reader_of_inconsistent_data_is_not_excused():
    def transfer(me):
        me.redis.decr("from")
        me.redis.incr("to")

    def total(me):
        return sum(int(value or 0) for value in me.redis.mget("from", "to"))

    assert "B returned -1" in check({"A": transfer, "B": total}).counterexample.reason


def test_workers_that_divide_a_batch_are_not_a_violation():
    def batch(me):
        return sum(me.redis.setnx(job, "done") for job in ("first", "second"))

    assert conclusion(check(batch)) == "outcome_differs"


def tables(lab):
    lab.shared.db = sqlite(
        "CREATE TABLE device (name TEXT PRIMARY KEY)",
        "CREATE TABLE item (id INTEGER PRIMARY KEY, n INTEGER)",
        "INSERT INTO item VALUES (1, 5)",
    )


@pytest.mark.parametrize(
    ("handling", "expected"),
    [("raise", "violated"), ("swallow", "swallowed_failure"), ("continue", HOLDS)],
)
def test_the_verdict_on_a_duplicate_key_depends_on_its_handling(handling, expected):
    def visit(me):
        try:
            if not me.shared.db.execute("SELECT name FROM device").rows:
                me.shared.db.execute("INSERT INTO device VALUES ('phone')")
        except sqlite3.IntegrityError:
            if handling == "raise":
                raise
            if handling == "swallow":
                return
        me.redis.incr("visits")

    assert conclusion(check(visit, setup=tables)) == expected


def test_a_duplicate_key_in_a_lock_table_is_a_refusal():
    def worker(me):
        me.shared.db.execute("INSERT INTO device VALUES ('lock')")
        me.redis.incr("visits")
        me.shared.db.execute("DELETE FROM device")

    assert conclusion(check(worker, setup=tables)) == HOLDS


def test_a_refused_guarded_update_may_raise():
    def sell(me):
        [(n,)] = me.shared.db.execute("SELECT n FROM item").rows
        if not me.shared.db.execute(f"UPDATE item SET n = {n - 1} WHERE n = {n}").rowcount:
            raise RuntimeError("conflict")

    assert conclusion(check(sell, setup=tables)) == HOLDS


def test_a_refused_worker_may_abandon_its_transaction():
    def sell(me):
        db = me.shared.db
        [(n,)] = db.execute("SELECT n FROM item").rows
        db.execute("BEGIN IMMEDIATE")
        db.execute(f"INSERT INTO device VALUES ('{me.name}')")
        if not db.execute(f"UPDATE item SET n = {n - 1} WHERE n = {n}").rowcount:
            raise RuntimeError("conflict")
        db.execute("COMMIT")

    assert conclusion(check(sell, setup=tables)) == HOLDS


def test_a_feature_probe_is_not_work():
    def worker(me):
        me.redis.set("probe", 1, px=1)
        locked(me, fail)

    assert conclusion(check(worker)) == HOLDS


def test_generated_ids_in_results_and_effects_are_renamed():
    def order(me):
        number = me.redis.incr("next_id")
        me.redis.set(f"order:{number}", me.name)
        me.redis.rpush("arrivals", me.name)
        me.event("effect", key=f"email {me.name} about order {number}")
        return number

    assert conclusion(check(order)) == HOLDS


def test_an_effect_that_is_lost_in_an_error_handler_is_a_violation():
    def visit(me):
        with suppress(sqlite3.IntegrityError):
            if not me.shared.db.execute("SELECT name FROM device").rows:
                me.shared.db.execute("INSERT INTO device VALUES ('phone')")
            me.event("effect", key="email")

    assert '"email" happened once' in check(visit, setup=tables).counterexample.reason


@pytest.mark.parametrize(("answer", "expected"), [(None, "work_missing"), ("busy", HOLDS)])
def test_a_refused_insert_must_be_noticed(answer, expected):
    def add(me):
        [(last,)] = me.shared.db.execute("SELECT MAX(id) FROM item").rows
        inserted = me.shared.db.execute(f"INSERT OR IGNORE INTO item VALUES ({last + 1}, 0)")
        return None if inserted.rowcount else answer

    assert conclusion(check(add, setup=tables)) == expected


def test_a_reader_that_ignores_a_refused_lock_is_not_excused():
    def transfer(me):
        if me.redis.setnx("lock", "A"):
            me.redis.decr("from")
            me.redis.incr("to")
            me.redis.delete("lock")

    def total(me):
        acquired = me.redis.setnx("lock", "B")
        balances = me.redis.mget("from", "to")
        if acquired:
            me.redis.delete("lock")
        return sum(int(value or 0) for value in balances)

    assert conclusion(check({"A": transfer, "B": total})) == "outcome_differs"


@pytest.mark.parametrize(("answer", "expected"), [("won", "outcome_differs"), ("unknown", HOLDS)])
def test_a_lost_reply_does_not_excuse_a_false_success(answer, expected):
    def claim(me):
        try:
            return "won" if me.redis.setnx("winner", me.name) else "lost"
        except RedisError:
            return answer

    assert conclusion(check(claim, faults=LOST_REPLY)) == expected


@pytest.mark.parametrize(("command", "expected"), [("incrby", "violated"), ("sadd", HOLDS)])
def test_a_retry_after_a_lost_reply_must_be_idempotent(command, expected):
    def retry(me):
        for _ in range(2):
            with suppress(RedisError):
                getattr(me.redis, command)("n", 1)
                return

    assert conclusion(check(retry, faults=LOST_REPLY)) == expected


def download(me, tolerated):
    db = me.shared.db
    if not db.execute("SELECT * FROM file").rows:
        try:
            db.execute("INSERT INTO file VALUES (1)")
        except tolerated:
            return
    db.execute("UPDATE total SET downloads = downloads + 1")


@pytest.mark.slow
@pytest.mark.parametrize("invariant", [serializable, serializable_outcome], ids=["data", "outcome"])
@pytest.mark.parametrize(
    ("tolerated", "expected"), [((), "violated"), (sqlite3.IntegrityError, "swallowed_failure")]
)
def test_both_invariants_need_an_excuse_to_omit_a_worker(invariant, tolerated, expected):
    def setup(lab):
        lab.shared.db = sqlite(
            "CREATE TABLE file (id INTEGER PRIMARY KEY)",
            "CREATE TABLE total (downloads INT)",
            "INSERT INTO total VALUES (0)",
        )

    result = check(partial(download, tolerated=tolerated), invariant, setup=setup)
    assert conclusion(result) == expected
    assert "serializable" not in str(result.cause)  # it would not help


def test_serializable_names_the_workers_that_it_excuses():
    def count(me):
        if me.redis.set("lock", me.name, nx=True):
            me.redis.incrby("n", 5)
            me.redis.delete("lock")

    result = check(count, serializable)
    assert (result.verdict, result.excused) == (HOLDS, ("A", "B"))
