"""What a worker may have written before it is refused, and what must keep failing."""

import pytest

from locklab import correct_lock, explore, replay, serializable_outcome
from locklab.stores import sqlite
from locklab.web.responses.response import Response
from tests.locklab.engine.programs import COMPARE_AND_DELETE

HOLDS = "holds within bounds"


def each(names, *, also_with_correct_lock):
    """Both invariants use the same comparison, so `correct_lock` gets only some of the programs."""
    cases = [pytest.param(name, serializable_outcome, id=name) for name in names]
    cases += [
        pytest.param(name, correct_lock, id=f"{name}-lock") for name in also_with_correct_lock
    ]
    return pytest.mark.parametrize(("name", "check"), cases)


def shop(lab):
    lab.redis.mset({"total": 10, "balance": 100})
    lab.shared.db = sqlite(
        "CREATE TABLE entries (name TEXT PRIMARY KEY)",
        "CREATE TABLE orders (name TEXT PRIMARY KEY, status TEXT)",
        "INSERT INTO orders VALUES ('A', 'new'), ('B', 'new')",
    )


def add(me, prepared=None):
    me.redis.set("total", int(me.redis.get("total")) + 1)


def checked(check, before, work=add, stops=False, **bounds):
    """With `stops`, a worker exits unless `before` reports that it has stored something."""

    def worker(me):
        is_new, token = before(me), me.token()
        if (is_new or not stops) and me.redis.set("lock", token, nx=True, ex=10):
            work(me, is_new)
            me.redis.eval(COMPARE_AND_DELETE, 1, "lock", token)

    if check is serializable_outcome:
        bounds.setdefault("pauses", 0)
    return explore(worker, check=check, setup=shop, first=True, **bounds)


def string(name, value="on", ttl=3600):
    def store(me):
        key = name.format(me.name)
        return me.redis.get(key) is None and me.redis.set(key, value, ex=ttl)

    return store


def fields(name):
    def store(me):
        key = name.format(me.name)
        pipe = me.redis.pipeline().hset(key, mapping={"vat": 19, "unit": "kg"}).expire(key, 60)
        return not me.redis.hgetall(key) and pipe.execute()

    return store


def row(name):
    def store(me):
        db, key = me.shared.db, name.format(me.name)
        if is_new := not db.execute("SELECT COUNT(*) FROM entries WHERE name = ?", key).value:
            db.execute("REPLACE INTO entries VALUES (?)", key)
        return is_new

    return store


def copy_balance(me):
    key = f"entries:{me.name}"
    return me.redis.get(key) is None and me.redis.setex(key, 3600, me.redis.get("balance"))


#: Each is a cache fill or a status, or a done marker if the worker stops when it finds the value.
PRIVATE = {
    "string": string("entries:{}"),
    "short TTL": string("entries:{}", ttl=2),
    "one": string("entries:{}", 1),
    "zero": lambda me: (
        not me.redis.exists(key := f"entries:{me.name}") and me.redis.setex(key, 60, 0)
    ),
    "hash": fields("entries:{}"),
    "NX": lambda me: me.redis.set(f"entries:{me.name}", "on", nx=True, ex=3600),
}
#: A fill of the worker's own key looks like a hold on a seat, and makes its work differ.
OWN_FILLS = "leftover:entries:*", "skipped-work:*"
FILLS = {
    "shared integer": string("entries", 42),
    "shared forever": string("entries", ttl=None),
    "shared hash": fields("entries"),
    "shared row": row("settings"),
}
MARKERS = PRIVATE | {
    "copy": copy_balance,
    "forever": string("entries:{}", ttl=None),
    "row": row("{}"),
    "SADD": lambda me: me.redis.sadd("seen", me.name),
    "INCR": lambda me: me.redis.incr(f"seen:{me.name}") == 1,
    "HINCRBY": lambda me: me.redis.hincrby("seen", me.name) == 1,
}


@pytest.mark.slow
@pytest.mark.parametrize("name", FILLS)
def test_a_cache_fill_is_disregarded_and_named(name):
    result = checked(serializable_outcome, FILLS[name])
    assert result.verdict == HOLDS, str(result)
    assert any("entries" in each for each in result.blind_spots.uncompared)
    assert "its retry still does the work" in " ".join(str(result).split())


@pytest.mark.slow
@each(PRIVATE, also_with_correct_lock=["string"])
def test_a_ttl_alone_does_not_make_a_value_a_fill(name, check):
    result = checked(check, PRIVATE[name])
    assert result.verdict == "undecided"
    assert ".ignoring('entries:" in str(result)


@pytest.mark.slow
def test_a_status_that_follows_a_read_is_no_fill():
    def confirm(me):
        if not me.redis.get(key := f"order:{me.name}") and me.redis.get("balance"):
            me.redis.setex(key, 3600, "confirmed")

    assert checked(serializable_outcome, confirm).verdict == "undecided"
    assert checked(serializable_outcome.ignoring("order:*"), confirm, pauses=0).verdict == HOLDS


@pytest.mark.slow
def test_correct_lock_tells_a_fill_from_a_marker():
    assert checked(correct_lock, copy_balance, accept=OWN_FILLS).verdict == HOLDS
    assert checked(correct_lock, copy_balance, stops=True).counterexample


@pytest.mark.slow
@pytest.mark.parametrize("bounds", [{"faults": "!"}, {"pauses": 1}], ids=str)
def test_a_cache_fill_passes_with_other_bounds(bounds):
    def work(me, _):
        me.redis.incrby("total", 5)

    result = checked(serializable_outcome, copy_balance, work, accept=OWN_FILLS, **bounds)
    assert result.verdict == HOLDS, str(result)


@pytest.mark.slow
@each(MARKERS, also_with_correct_lock=["NX", "row"])
def test_a_done_marker_does_not_pass(name, check):
    assert checked(check, MARKERS[name], stops=True).verdict != HOLDS


PARTS = {
    "data": lambda me, is_new: me.redis.incrby("balance", 5 if is_new else 2),
    "effect": lambda me, is_new: is_new and me.event("effect", key=f"welcome {me.name}"),
    "message": lambda me, is_new: is_new and me.redis.publish("welcome", me.name),
}


@pytest.mark.slow
@each(PARTS, also_with_correct_lock=["effect"])
def test_a_marker_that_changes_part_of_the_work_fails(name, check):
    def work(me, is_new):
        add(me)
        PARTS[name](me, is_new)

    assert checked(check, PRIVATE["string"], work).counterexample


HALF_DONE = {
    "debit": lambda me: me.redis.decrby("balance", 30),
    "debit, once": lambda me: PRIVATE["string"](me) and me.redis.decrby("balance", 30),
    "quota": lambda me: me.redis.pipeline().incrby(me.name, 5).expire(me.name, 60).execute(),
    "job": lambda me: me.redis.rpush("shipments", me.name),
    "status with a TTL": lambda me: me.redis.setex(f"status:{me.name}", 60, "paid"),
    "status, once": string("status:{}", "paid", ttl=None),
    "status in SQL": lambda me: me.shared.db.execute(
        "UPDATE orders SET status = 'paid' WHERE name = ? AND status = 'new'", me.name
    ),
    "row, once": row("{}"),
}


@pytest.mark.slow
@each(HALF_DONE, also_with_correct_lock=["debit", "job"])
def test_half_of_the_work_before_the_lock_does_not_pass(name, check):
    assert checked(check, HALF_DONE[name]).verdict != HOLDS


def test_a_stale_fill_by_a_refused_worker_fails():
    def worker(me):
        if me.name == "B" and not me.redis.exists("copy"):
            me.redis.setex("copy", 60, me.redis.get("total"))
        if me.redis.set("lock", 1, nx=True):
            add(me)
            if me.name == "A":
                me.redis.delete("copy")
            me.redis.delete("lock")

    assert replay(worker, "B B A A A A B B A", setup=shop, check=serializable_outcome).broken


def test_a_lost_update_by_a_refused_worker_fails():
    def worker(me):
        add(me)
        if me.redis.set("lock", 1, nx=True):
            me.redis.delete("lock")

    assert replay(worker, "A B A B A B A", setup=shop, check=serializable_outcome).broken


def test_a_worker_may_count_its_own_attempts():
    def is_allowed(me):
        return me.redis.incr(me.name) < 5

    result = checked(serializable_outcome, is_allowed, stops=True)
    assert "a refused worker has already incremented " in str(result)
    risks = [risk for doubt in result.doubts for risk in doubt.retry_with["accept"]]
    assert sorted(risks) == ["leftover:A", "leftover:B", "skipped-work:A", "skipped-work:B"]
    assert checked(serializable_outcome, is_allowed, stops=True, accept=risks).verdict == HOLDS


def test_a_counter_under_the_lock_is_not_disregarded():
    result = checked(serializable_outcome, lambda me: None, lambda me, _: me.redis.incr("total"))
    assert result.verdict == HOLDS
    assert not result.blind_spots.uncompared


@pytest.mark.parametrize("tests_reply", [True, False])
@pytest.mark.parametrize(
    ("acquire", "release"),
    [
        (("SADD", "busy", 7), "SREM"),
        pytest.param(("HSET", "busy", 7, 1), "HDEL", marks=pytest.mark.slow),
        pytest.param(("ZADD", "busy", 1, 7), "ZREM", marks=pytest.mark.slow),
        pytest.param(("ZADD", "busy", "NX", 1, 7), "ZREM", marks=pytest.mark.slow),
        pytest.param(
            ("EVAL", "return redis.call('sadd', KEYS[1], ARGV[1])", 1, "busy", 7),
            "SREM",
            marks=pytest.mark.slow,
        ),
    ],
)
def test_a_member_can_be_a_lock(acquire, release, tests_reply):
    def worker(me):
        if me.redis.execute_command(*acquire) or not tests_reply:
            add(me)
            me.redis.execute_command(release, "busy", 7)

    result = explore(worker, check=serializable_outcome, setup=shop, counting_s=0)
    assert result.verdict == (HOLDS if tests_reply else "violated")


def takes_the_next_seat(me):
    me.redis.sadd("seats", me.redis.scard("seats") + 1)


def ignores_the_lock_beside_its_data(me):
    me.redis.hset("item", "busy", 1)
    me.redis.hset("item", "sold", int(me.redis.hget("item", "sold") or 0) + 1)
    me.redis.hdel("item", "busy")


@pytest.mark.slow
@pytest.mark.parametrize("worker", [takes_the_next_seat, ignores_the_lock_beside_its_data])
def test_rewriting_any_other_member_is_a_lost_update(worker):
    assert explore(worker, check=serializable_outcome, counting_s=0).counterexample


def save_under_lock(me):
    if is_saved := me.redis.set("session:7_LOCK", 1, nx=True):
        me.redis.set("session:7", (me.redis.get("session:7") or "") + me.name)
        me.redis.delete("session:7_LOCK")
    return is_saved


def save_if_unchanged(me):
    old = me.shared.db.execute("SELECT cart FROM sessions").value
    update = "UPDATE sessions SET cart = ? WHERE cart = ?"
    return me.shared.db.execute(update, old + me.name, old).rowcount


@pytest.mark.slow
@pytest.mark.parametrize("save", [save_under_lock, save_if_unchanged])
@pytest.mark.parametrize(("status", "verdict"), [(200, "undecided"), (503, HOLDS)])
def test_a_request_that_cannot_save_its_session_must_say_so(save, status, verdict):
    def setup(lab):
        lab.shared.db = sqlite(
            "CREATE TABLE sessions (id TEXT PRIMARY KEY, cart TEXT)",
            "INSERT INTO sessions VALUES ('ana', 'tea')",
        )

    def request(me):
        return Response(200 if save(me) else status)

    assert explore(request, check=serializable_outcome, setup=setup).verdict == verdict
