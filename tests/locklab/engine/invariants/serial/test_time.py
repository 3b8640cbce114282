"""A serial run explains a schedule only if its timing was possible, and it never has a timeout."""

import time

import pytest

from locklab import explore, serializable_outcome
from locklab.engine.model.verdict import Reason, Verdict
from locklab.stores import sqlite


def search(worker, setup=None, check=serializable_outcome, **bounds):
    return explore(worker, setup=setup, check=check, first=True, **bounds)


def open_window(lab):
    lab.redis.set("sent", 3, ex=60)


def count_message(is_atomic, settings):
    def send(me):
        for number in range(settings):
            me.redis.get(f"setting:{number}")
        add = "return redis.call('exists', KEYS[1]) == 1 and redis.call('incr', KEYS[1])"
        while not (me.redis.eval(add, 1, "sent") or me.redis.set("sent", 1, ex=60, nx=is_atomic)):
            pass
        me.redis.incr("messages")

    return send


@pytest.mark.slow
@pytest.mark.parametrize("settings", [0, 10], ids=["exact", "constant reads"])
def test_two_requests_that_come_after_a_window_must_both_be_counted(settings):
    result = search(count_message(is_atomic=False, settings=settings), open_window)
    assert "sent is 1 at the end, but would be 2" in str(result)
    fixed = search(count_message(is_atomic=True, settings=settings), open_window)
    assert (fixed.verdict, fixed.reads_reduced) == (Verdict.HOLDS, bool(settings))


def test_a_worker_may_overtake_one_that_started_before_the_deadline():
    def early(me):
        if me.redis.exists("sent"):
            me.redis.rpush("line", "early")

    def late(me):
        me.redis.rpush("line", "late")

    assert search({"A": early, "B": late}, open_window).verdict == Verdict.HOLDS


def catalogue(lab):
    lab.shared.db = sqlite(
        "CREATE TABLE items (id INT PRIMARY KEY, price INT, listed INT, updated_at INT)",
        "INSERT INTO items VALUES (1, 10, 10, 0)",
    )
    lab.redis.set("synced_at", 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("condition", "skips"),
    [
        ("updated_at >= :since", True),
        ("updated_at > :since", True),
        ("updated_at >= :since - 60", False),
        ("listed <> price", False),
    ],
)
def test_the_order_of_stored_times_matters_if_the_next_run_skips_work(condition, skips):
    def save(me):
        me.shared.db.execute("UPDATE items SET price = 20, updated_at = ?", int(time.time()))

    def sync(me):
        now, changed = int(time.time()), condition.replace(":since", me.redis.get("synced_at"))
        me.shared.db.execute(f"UPDATE items SET listed = price WHERE {changed}")
        me.redis.set("synced_at", now)

    result = search({"A": save, "B": sync}, catalogue, deadline=10_000)
    assert result.verdict == (Verdict.VIOLATED if skips else Verdict.HOLDS)
    assert ("worker B then does not change items.listed" in str(result)) == skips


def exports(lab):
    lab.shared.db = sqlite(
        "CREATE TABLE exports (id INT PRIMARY KEY, status TEXT, due INT)",
        "INSERT INTO exports VALUES (1, 'waiting', 0)",
    )


def update(me, assignments, condition):
    return me.shared.db.execute(f"UPDATE exports SET {assignments} WHERE {condition}").rowcount


def overdue():
    return f"status = 'running' AND due < {int(time.time())}"


def export(me, guard="status = 'running'"):
    update(me, f"status = 'running', due = {int(time.time()) + 90}", "status = 'waiting'")
    update(me, "status = 'done'", guard)


def export_with_check(me):
    update(me, f"status = 'running', due = {int(time.time()) + 90}", "status = 'waiting'")
    update(me, "status = iif(status = 'running', 'done', status)", "id = 1")


def reap(me):
    if update(me, "status = 'failed'", overdue()):
        me.redis.incr("refunds")


def reap_without_guard(me):
    if me.shared.db.execute(f"SELECT count(*) FROM exports WHERE {overdue()}").value:
        update(me, "status = 'failed'", "id = 1")
        me.redis.incr("refunds")


def take_over(me):
    due = int(time.time()) + 90
    if update(me, f"status = 'running', due = {due}", f"status = 'waiting' OR {overdue()}"):
        me.redis.incr("charges")
        update(me, "status = 'done'", f"due = {due}")


@pytest.mark.parametrize("job", [pytest.param(export, marks=pytest.mark.slow), export_with_check])
def test_a_timeout_may_be_intended(job):
    assert search({"A": job, "B": reap}, exports).cause.reason is Reason.TIMED_OUT


@pytest.mark.parametrize(
    ("job", "other"),
    [
        (export_with_check, reap_without_guard),
        pytest.param(lambda me: export(me, guard="id = 1"), reap, marks=pytest.mark.slow),
        (lambda me: export(me) or "done", reap),
        (lambda me: export(me) or me.event("effect", key="email"), reap),
        pytest.param(take_over, take_over, marks=pytest.mark.slow),
    ],
    ids=["unguarded reaper", "unguarded job", "reports success", "sends email", "expired lease"],
)
def test_a_timeout_does_not_hide_a_bug(job, other):
    assert search({"A": job, "B": other}, exports).verdict == Verdict.VIOLATED


def seats(lab):
    lab.shared.db = sqlite(
        "CREATE TABLE seats (id INT PRIMARY KEY, held_by TEXT, held_until INT, sold_to TEXT)",
        "INSERT INTO seats VALUES (1, NULL, 0, NULL)",
    )


def buyer(guard="held_by = '{me}' AND held_until >= {now}", meanwhile=None, lapsed=None):
    def change(me, clauses):
        clauses = clauses.format(me=me.name, now=int(time.time()))
        return me.shared.db.execute(f"UPDATE seats SET {clauses}").rowcount

    def buy(me):
        is_free = "sold_to IS NULL AND held_until < {now}"
        if not change(me, "held_by = '{me}', held_until = {now} + 600 WHERE " + is_free):
            return "refused"
        me.redis.get("price")  # The clock is read again after this step.
        if meanwhile:
            meanwhile(me)
        if not change(me, "sold_to = '{me}' WHERE " + guard):
            return lapsed(me) if lapsed else "refused"
        return "sold"

    return buy


@pytest.mark.slow
def test_a_hold_may_be_meant_to_lapse():
    result = search(buyer(), seats)
    assert result.verdict == Verdict.UNDECIDED
    assert "its own deadline passes" in str(result.cause)


@pytest.mark.parametrize(
    "worker",
    [
        buyer(guard="id = 1"),
        pytest.param(buyer(guard="held_until >= {now}"), marks=pytest.mark.slow),
        buyer(meanwhile=lambda me: me.redis.set("paid", 1)),
        pytest.param(
            buyer(meanwhile=lambda me: me.event("effect", key="charge")), marks=pytest.mark.slow
        ),
        pytest.param(buyer(lapsed=lambda me: "sold"), marks=pytest.mark.slow),
        pytest.param(
            buyer(lapsed=lambda me: me.redis.incr("tickets") and "refused"),
            marks=pytest.mark.slow,
        ),
    ],
    ids=[
        "stale write",
        "no owner check",
        "stores payment",
        "charges",
        "reports success",
        "goes on",
    ],
)
def test_a_lapsed_hold_does_not_hide_a_bug(worker):
    assert search(worker, seats).verdict == Verdict.VIOLATED
