"""Lock ownership for each way of storing a lock, including tokens handed over with a job."""

import json

import pytest

from locklab import explore, freed_after_crash, no_self_deadlock
from locklab import only_the_owner_releases as releases
from locklab import only_the_owner_renews as renews
from locklab.stores import sqlite
from tests.locklab.engine.programs import COMPARE_AND_DELETE

pytestmark = pytest.mark.slow

LOCK, JOBS = "unique:report", "jobs"


def judged(function, check=releases, **bounds):
    found = explore(function, check=check, **bounds)
    return found.counterexample.reason if found.counterexample else found.verdict


def blames(function, check=releases, **bounds):
    """Whether anybody is blamed: for workers that do not put the whole rule to the test."""
    return explore(function, check=check, **bounds).violating > 0


# -- Ownership by token rather than by process -----------------------------------------------------


def dispatching(token=lambda me: me.token()):
    def dispatch(me):
        mine = token(me)
        if me.redis.set(LOCK, mine, nx=True, px=60_000):
            me.redis.rpush(JOBS, json.dumps({"job": "report", "owner": mine}))

    return dispatch


def job(me):
    found = me.redis.lpop(JOBS)
    return found and json.loads(found)["owner"]


def gives_back_with_the_token(me):
    if token := job(me):
        me.redis.eval(COMPARE_AND_DELETE, 1, LOCK, token)


def compares_first(me):
    if (token := job(me)) and me.redis.get(LOCK) == token:
        me.redis.delete(LOCK)


def waits_for_a_job(me):
    if found := me.redis.blpop(JOBS, timeout=1):
        me.redis.eval(COMPARE_AND_DELETE, 1, LOCK, json.loads(found[1])["owner"])


def deletes_without_the_token(me):
    if job(me):
        me.redis.delete(LOCK)


def deletes_without_a_job(me):
    me.redis.delete(LOCK)


def reads_the_token_from_the_lock(me):
    if token := me.redis.get(LOCK):
        me.redis.eval(COMPARE_AND_DELETE, 1, LOCK, token)


@pytest.mark.parametrize(
    ("work", "holds"),
    [
        (gives_back_with_the_token, True),
        (compares_first, True),
        (waits_for_a_job, True),
        (deletes_without_the_token, False),
        (deletes_without_a_job, False),
        (reads_the_token_from_the_lock, False),
    ],
)
@pytest.mark.parametrize("pauses", [0, 1])
def test_a_delegate_with_the_token_may_release_the_lock(work, holds, pauses):
    found = judged({"A": dispatching(), "B": work}, pauses=pauses)
    assert found == "holds within bounds" if holds else found.endswith("a lock held by A"), found


def test_a_reused_token_does_not_prove_ownership():
    """With the job ID as token, the first lock expires and the job releases the second one."""
    same = dispatching(lambda me: "report 7")
    found = judged({"A": same, "B": gives_back_with_the_token, "C": same})
    assert found.endswith("deleted a lock held by C") or found.endswith("deleted a lock held by A")
    other = dispatching()
    assert judged({"A": other, "B": gives_back_with_the_token, "C": other}) == "holds within bounds"


def test_a_failed_acquire_does_not_make_a_delegate():
    """Both workers use the same order ID as token and release even if the acquire failed."""

    def table(lab):
        lab.shared.bank = sqlite(
            "CREATE TABLE job (owner TEXT)", "INSERT INTO job VALUES ('order-7')"
        )

    def works(me):
        owner = me.shared.bank.execute("SELECT owner FROM job").rows[0][0]
        me.redis.set(LOCK, owner, nx=True, px=100)
        me.redis.eval(COMPARE_AND_DELETE, 1, LOCK, owner)

    assert "deleted a lock held by" in judged(works, setup=table, pauses=0)


# -- Locks that are released by overwriting their value --------------------------------------------

TAKE = """\
-- take
if redis.call("GET", KEYS[1]) == "1" then return 0 end
redis.call("SET", KEYS[1], "1", "PX", 100)
return 1
"""


def writing(free):
    def holds(me):
        if me.redis.eval(TAKE, 1, LOCK):
            me.redis.incr("work")
            me.redis.set(LOCK, free, px=100)

    return holds


@pytest.mark.parametrize("free", ["0", "", "false"])
def test_a_stale_release_by_overwriting_is_a_violation(free):
    assert judged(writing(free), pauses=0) == "holds within bounds"
    found = explore(writing(free), check=releases)
    assert str(found.counterexample.schedule) == "A A t B A"
    assert found.counterexample.reason.endswith("released a lock held by B")


def test_a_counter_that_reaches_zero_is_not_a_lock():
    def buys(me):
        left = int(me.redis.get("stock"))
        if left:
            me.redis.set("stock", left - 1)

    def counts(me):
        if me.redis.incr("running") <= 2:
            me.redis.get("stock")
        me.redis.decr("running")

    def stock(lab):
        lab.redis.set("stock", 2)

    assert judged(buys, setup=stock) == "holds within bounds"
    assert not blames(counts, setup=stock)


# -- Locks in hash fields and in members of sets or sorted sets ------------------------------------


def own_field(me):
    if me.redis.hsetnx("locks", me.name, "1"):
        me.redis.hdel("locks", me.name)


def same_field(me):
    me.redis.hsetnx("locks", "account", "1")
    me.redis.hdel("locks", "account")


def guarded_field(me):
    if me.redis.hsetnx("locks", "account", "1"):
        me.redis.hdel("locks", "account")


def same_member(me):
    me.redis.sadd("locked", "account")
    me.redis.srem("locked", "account")


def guarded_member(me):
    if me.redis.sadd("locked", "account"):
        me.redis.srem("locked", "account")


def own_score(me):
    """A semaphore: who holds it too long is cleared away by the next one."""
    me.redis.zremrangebyscore("places", 0, me.now() - 10)
    me.redis.zadd("places", {me.token(): me.now()})
    me.redis.zrem("places", f"{me.name}-1")


def everybody_out(me):
    me.redis.zadd("places", {me.token(): me.now()})
    me.redis.delete("places")


@pytest.mark.parametrize("keeps", [own_field, guarded_field, guarded_member, own_score])
def test_a_worker_may_release_its_own_field_or_member(keeps):
    assert judged(keeps) == "holds within bounds"
    assert not blames(keeps, renews)


@pytest.mark.parametrize("breaks", [same_field, same_member, everybody_out])
def test_removing_another_workers_field_or_member_is_a_violation(breaks):
    assert judged(breaks, pauses=0).endswith("deleted a lock held by A")


def test_the_ttl_of_a_shared_hash_may_not_be_shortened():
    def renewing(ms):
        def holds(me):
            me.redis.pipeline().hset("locks", me.name, "1").pexpire("locks", ms[me.name]).execute()

        return holds

    assert judged(renewing({"A": 100, "B": 100}), renews, pauses=0) == "holds within bounds"
    found = judged(renewing({"A": 100, "B": 50}), renews, pauses=0)
    assert found.endswith("changed a lease held by A")


def test_renewing_a_released_lock_is_a_violation():
    def renews_blindly(me):
        if me.redis.eval(TAKE, 1, LOCK):
            me.redis.set(LOCK, "0", px=100)
            me.redis.set(LOCK, "1", px=100)
            me.event("renewed")

    assert judged(writing("0"), renews, pauses=0) == "holds within bounds"
    assert "recreated a lease that no longer existed" in judged(renews_blindly, renews, workers="A")


def test_only_a_leaked_hash_field_is_reported():
    assert not blames(own_field, freed_after_crash)
    found = judged(own_field, freed_after_crash, faults="!", pauses=0)
    assert found == "A crashed and left locks A without an expiry"


@pytest.mark.parametrize(
    ("command", "words"), [("hsetnx", "locks account 1"), ("sadd", "locked account")]
)
def test_reacquiring_a_held_field_or_member_is_a_self_deadlock(command, words):
    def asks_twice(me):
        for _ in range(2):
            getattr(me.redis, command)(*words.split())

    assert "because it already holds it" in judged(asks_twice, no_self_deadlock, workers="A")


PUT_OFF = "-- put off\nreturn redis.call('PEXPIRE', KEYS[1], 100)"


def test_a_scripted_renewal_counts_even_if_the_expiry_is_unchanged():
    def takes_or_renews(me):
        if not me.redis.set(LOCK, me.token(), nx=True, px=100):
            me.redis.eval(PUT_OFF, 1, LOCK)

    def renews_its_own(me):
        if me.redis.set(LOCK, me.token(), nx=True, px=100):
            me.redis.eval(PUT_OFF, 1, LOCK)

    found = judged(takes_or_renews, renews, pauses=0)
    assert found.endswith("changed a lease held by A")
    assert judged(renews_its_own, renews, pauses=0) == "holds within bounds"


def test_the_renewal_invariant_is_vacuous_without_a_renewal():
    def works(me):
        if me.redis.set(LOCK, me.token(), nx=True, px=100):
            me.redis.set("stock", 4)
            me.redis.set("stock", 3)

    assert explore(works, check=renews).verdict == "undecided"
