"""The lock implementations in order: each works, and has a bug that the next one fixes."""

import ast
import time
from pathlib import Path

import pytest
import redis

import lockcourse.locks
from lockcourse.locks import (
    Acquired,
    Busy,
    CheckThenDelete,
    CompareAndDelete,
    ConstantValue,
    Failed,
    Grant,
    LookThenTake,
    NotOwner,
    Released,
    TakeThenExpire,
    Unknown,
)
from locklab import (
    explore,
    freed_after_crash,
    mutual_exclusion,
    no_self_deadlock,
    only_the_owner_releases,
    replay,
)

TTL_MS = 100
RUNGS = {
    "look then take": lambda client: LookThenTake(client, "lock"),
    "take then expire": lambda client: TakeThenExpire(client, "lock", ttl_ms=TTL_MS),
    "constant value": lambda client: ConstantValue(client, "lock", ttl_ms=TTL_MS),
    "check then delete": lambda client: CheckThenDelete(client, "lock", ttl_ms=TTL_MS),
    "compare and delete": lambda client: CompareAndDelete(client, "lock", ttl_ms=TTL_MS),
}
LEASES = ["constant value", "check then delete", "compare and delete"]
every_variant = pytest.mark.parametrize("variant", RUNGS)


def holder(variant):
    """Acquire, one command in the section, release."""

    def hold(me):
        lock = RUNGS[variant](me.redis)
        acquired = lock.acquire()
        if not isinstance(acquired, Acquired):
            return type(acquired).__name__
        with me.critical_section():
            me.redis.incr("work")
        return type(lock.release(acquired.grant)).__name__

    return hold


def acquired(variant, schedule, **settings):
    return replay(lambda me: RUNGS[variant](me.redis).acquire(), schedule, workers="A", **settings)


# -- Behavior common to all locks ------------------------------------------------------------------


@every_variant
def test_a_single_worker_acquires_and_releases(variant):
    found = explore(
        holder(variant), check=lambda lab: lab.redis.get("lock") and "not free", workers="A"
    )
    assert found.verdict == "holds within bounds"
    ends = set()
    explore(
        holder(variant), check=lambda lab: ends.update(lab.returned.values()), workers="A", pauses=0
    )
    assert ends == {"Released"}


@every_variant
def test_acquiring_a_held_lock_returns_busy(variant):
    def asks(me):
        return RUNGS[variant](me.redis).acquire()

    def set_up(lab):
        lab.redis.set("lock", "somebody")

    first = replay(asks, "A", workers="A", setup=set_up, partial=True)
    assert first.pending["A"].value == Busy()


@every_variant
def test_a_grant_records_its_key_token_time_and_ttl(variant):
    def asks(me):
        me.sleep(0.5)
        return RUNGS[variant](me.redis).acquire()

    moves = {"look then take": "t A A", "take then expire": "t A A"}.get(variant, "t A")
    grant = replay(asks, moves, workers="A").pending["A"].value.grant
    assert (grant.key, grant.sent_at, grant.fence) == ("lock", 0.5, None)
    assert grant.ttl_ms == (None if variant == "look then take" else TTL_MS)
    assert grant.token


@every_variant
@pytest.mark.parametrize("move", ["?", "~"])
def test_a_timed_out_acquire_returns_unknown(variant, move):
    answer = acquired(variant, f"A{move}").pending["A"].value
    assert isinstance(answer, Unknown)
    assert isinstance(answer.error, redis.TimeoutError)


@every_variant
@pytest.mark.parametrize("move", ["?", "~"])
def test_a_timed_out_release_returns_unknown(variant, move):
    def releases(me):
        return RUNGS[variant](me.redis).release(Grant("lock", "taken", 0.0, TTL_MS))

    assert isinstance(replay(releases, f"A{move}", workers="A").pending["A"].value, Unknown)


@every_variant
def test_a_server_error_returns_failed(variant):
    """On a list key, GET and the script fail with WRONGTYPE, but SET NX reports busy."""

    def set_up(lab):
        lab.redis.rpush("lock", "not a string")

    if variant == "look then take":
        answer = acquired(variant, "A", setup=set_up).pending["A"].value
        assert isinstance(answer, Failed)
        assert "WRONGTYPE" in str(answer.error)
    elif variant in ("check then delete", "compare and delete"):

        def releases(me):
            return RUNGS[variant](me.redis).release(Grant("lock", "token", 0.0, TTL_MS))

        answer = replay(releases, "A", workers="A", setup=set_up).pending["A"].value
        assert isinstance(answer, Failed)
    else:
        assert acquired(variant, "A", setup=set_up).pending["A"].value == Busy()


@every_variant
def test_releasing_a_missing_lock_returns_not_owner(variant):
    def releases(me):
        return RUNGS[variant](me.redis).release(Grant("lock", "taken", 0.0, TTL_MS))

    assert replay(releases, "A", workers="A").pending["A"].value == NotOwner()


@every_variant
def test_a_client_that_returns_bytes_is_supported(variant):
    def hold(me):
        lock = RUNGS[variant](me.client(retry=None))
        return lock.release(lock.acquire().grant)

    found = explore(
        hold,
        check=lambda lab: None if lab.returned == {"A": Released()} else "no",
        workers="A",
        pauses=0,
    )
    assert found.verdict == "holds within bounds"


@pytest.mark.parametrize("variant", LEASES)
def test_a_lease_is_acquired_atomically_with_its_ttl(variant):
    trace = acquired(variant, "A", check=lambda lab: f"{lab.redis.pttl('lock')} ms left")
    assert trace.broken == "100 ms left"
    assert trace.steps[0].command.endswith("NX PX 100")


@pytest.mark.parametrize("variant", ["check then delete", "compare and delete"])
def test_every_attempt_has_a_unique_token(variant):
    def two_attempts(me):
        lock = RUNGS[variant](me.redis)
        first = lock.acquire().grant
        lock.release(first)
        return first.token, lock.acquire().grant.token

    moves = "A" * (4 if variant == "check then delete" else 3)
    trace = replay(two_attempts, moves, workers="A")
    first, second = trace.pending["A"].value
    assert first != second
    assert len(first) == len(second) == 32
    assert replay(two_attempts, moves, workers="A") == trace


@pytest.mark.parametrize("ttl_ms", [0, -1, 1.5, "100", None])
def test_the_ttl_must_be_a_positive_integer(ttl_ms):
    for variant in (TakeThenExpire, ConstantValue, CheckThenDelete, CompareAndDelete):
        with pytest.raises(ValueError, match="a whole number of milliseconds"):
            variant(redis.Redis(), "lock", ttl_ms=ttl_ms)


def test_remaining_time_counts_from_the_request_minus_the_margin():
    def worker(me):
        grant = CompareAndDelete(me.redis, "lock", ttl_ms=100).acquire().grant
        me.sleep(0.03)
        return grant.remaining_ms(), grant.remaining_ms(margin_ms=20)

    assert replay(worker, "A t", workers="A").pending["A"].value == pytest.approx((70, 50))
    assert Grant("lock", "token", time.monotonic(), None).remaining_ms() == float("inf")


# -- Each lock fixes one bug of its predecessor ----------------------------------------------------


def shortest(variant, rule, **bounds):
    found = explore(holder(variant), check=rule, **bounds)
    return str(found.counterexample.schedule) if found.counterexample else found.verdict


HOLDS = "holds within bounds"


def test_check_then_act_violates_mutual_exclusion_but_set_nx_does_not():
    assert shortest("look then take", mutual_exclusion, pauses=0) == "A B B A"
    trace = replay(holder("look then take"), "A B A B", check=mutual_exclusion)
    assert trace.broken == "A and B are both in the critical section"
    assert shortest("take then expire", mutual_exclusion, pauses=0) == HOLDS


@pytest.mark.slow
def test_a_crash_leaks_the_lock_unless_the_ttl_is_set_atomically():
    rule = freed_after_crash.on("lock")
    assert shortest("take then expire", rule, faults="!") == "A A!"
    for variant in LEASES:
        assert shortest(variant, rule, faults="!") == HOLDS


@pytest.mark.slow
def test_only_compare_and_delete_protects_the_next_holder():
    assert shortest("constant value", only_the_owner_releases) == "A A t B A"
    assert shortest("check then delete", only_the_owner_releases) == "A A A t B A"
    assert shortest("compare and delete", only_the_owner_releases) == HOLDS
    assert shortest("compare and delete", only_the_owner_releases, pauses=2, faults="?~!") == HOLDS


@pytest.mark.slow
def test_a_pause_violates_mutual_exclusion_for_every_lease():
    assert shortest("take then expire", mutual_exclusion) == "A A t B B"
    for variant in LEASES:
        assert shortest(variant, mutual_exclusion) == "A t B"


def test_naively_retrying_an_acquire_causes_a_self_deadlock():
    def repeats(me):
        lock = RUNGS["compare and delete"](me.redis)
        for _ in range(2):
            answer = lock.acquire()
            if not isinstance(answer, Unknown):
                return type(answer).__name__

    found = explore(repeats, check=no_self_deadlock, faults="?")
    assert str(found.counterexample.schedule) == "A? A"


@pytest.mark.parametrize("variant", LEASES)
def test_without_pauses_some_worker_always_does_the_work(variant):
    found = explore(holder(variant), check=mutual_exclusion, pauses=0)
    assert found.worked == found.schedules > 1


# -- Standalone use --------------------------------------------------------------------------------


def test_the_module_depends_only_on_redis_py():
    tree = ast.parse(Path(lockcourse.locks.ladder.__file__).read_text("utf-8"))
    modules = {
        node.module.split(".")[0] for node in ast.walk(tree) if isinstance(node, ast.ImportFrom)
    }
    modules |= {
        alias.name.split(".")[0]
        for node in ast.walk(tree)
        if isinstance(node, ast.Import)
        for alias in node.names
    }
    assert modules == {
        "secrets",
        "time",
        "collections",
        "dataclasses",
        "typing",
        "redis",
    }


@pytest.mark.parametrize("answer", [Busy(), NotOwner(), Released()])
def test_using_a_result_as_a_boolean_raises_with_a_hint(answer):
    with pytest.raises(TypeError, match=r"is neither true nor false, .* isinstance"):
        bool(answer)
