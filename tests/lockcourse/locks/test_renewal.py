"""Token-aware acquisition, the release commands of each server, and lease renewal.

Mutants confirm that each invariant can fail, and the tests check that the hazards are reached.
"""

import pytest
import redis

from lockcourse.locks import (
    Acquired,
    Busy,
    CompareAndDelete,
    Failed,
    Grant,
    Lost,
    NotOwner,
    OwnerCheckedRenewal,
    Released,
    Renewed,
    TokenAwareAcquire,
    Unknown,
)
from locklab import (
    LabkitError,
    NotModelled,
    explore,
    freed_after_crash,
    mutual_exclusion,
    no_self_deadlock,
    only_the_owner_releases,
    only_the_owner_renews,
    replay,
)

pytestmark = pytest.mark.slow

HOLDS = "holds within bounds"


def on(server):
    def set_up(lab):
        lab.server = server

    return set_up


# release_by, renew_by -> a server that supports both
WAYS = {
    ("lua", "lua"): on("redis 7"),
    ("delex", "set ifeq"): on("redis 8.4"),
    ("delifeq", "set ifeq"): on("valkey 9"),
    ("lua", "set ifeq"): on("valkey 8.1"),
}
every_way = pytest.mark.parametrize("way", WAYS, ids=" and ".join)


def lock_of(me, way=("lua", "lua"), *, kind=OwnerCheckedRenewal, **settings):
    release_by, renew_by = way
    return kind(me.redis, "lock", ttl_ms=100, release_by=release_by, renew_by=renew_by, **settings)


def holder(way, make=lock_of):
    """Asks once more while there is no answer, renews, works, releases."""

    def hold(me):
        lock = make(me, way)
        got = lock.acquire()
        if isinstance(got, Unknown):
            got = lock.acquire(again=got)
        if not isinstance(got, Acquired):
            return type(got).__name__
        renewal = lock.renew(got.grant)
        if not isinstance(renewal, Renewed):
            return type(renewal).__name__
        me.event("renewed")
        with me.critical_section():
            me.redis.incr("work")
        return type(lock.release(renewal.grant)).__name__

    return hold


def shortest(worker, rule, **bounds):
    found = explore(worker, check=rule, **bounds)
    return str(found.counterexample.schedule) if found.counterexample else found.verdict


def met(worker, setup, what, **bounds):
    """In how many schedules a worker ends like this."""
    return explore(
        worker,
        check=lambda lab: what if what in lab.returned.values() else None,
        setup=setup,
        **bounds,
    ).violating


# -- Invariants ------------------------------------------------------------------------------------

RULES = [
    only_the_owner_releases.on("lock"),
    only_the_owner_renews.on("lock"),
    no_self_deadlock,
    freed_after_crash.on("lock"),
]


def test_release_and_renewal_satisfy_the_lease_invariants():
    worker = holder(("lua", "lua"))
    found = explore(worker, check=RULES, pauses=1, faults="?~!")
    assert (found.verdict, found.exact) == (HOLDS, True)
    assert found.worked > 0
    for danger in ("Lost", "NotOwner", "Busy", "Released"):
        assert met(worker, None, danger, pauses=2) > 0, danger


def test_all_command_variants_have_the_same_schedule_counts():
    """This suggests that an invariant checked for one variant holds for the others."""
    counts = {
        (found.verdict, found.schedules, found.worked)
        for way, setup in WAYS.items()
        for found in [explore(holder(way), check=RULES, setup=setup, faults="?!")]
    }
    assert [verdict for verdict, *_ in counts] == [HOLDS]


@every_way
def test_mutual_exclusion_holds_without_pauses(way):
    found = explore(holder(way), check=mutual_exclusion, setup=WAYS[way], pauses=0, faults="?")
    assert found.verdict == HOLDS
    assert found.worked > 0


@every_way
def test_a_pause_after_renewal_violates_mutual_exclusion(way):
    """A renewed lease can still expire, so the resource must reject the stale write."""
    assert shortest(holder(way), mutual_exclusion, setup=WAYS[way]) == "A A t B B"


# -- Mutants ---------------------------------------------------------------------------------------


class Blind(OwnerCheckedRenewal):
    """Each method is one of the mutants."""

    def without_nx(self):
        self._redis.set(self._key, token := self._new_token(), px=100)
        return Acquired(Grant("lock", token, 0.0, 100))

    def without_px(self):
        taken = self._redis.set(self._key, token := self._new_token(), nx=True)
        return Acquired(Grant("lock", token, 0.0, None)) if taken else Busy()

    def with_a_fresh_token(self, again=None):
        return super().acquire()

    def without_owner_check(self, grant):
        return Released() if self._redis.delete(grant.key) else NotOwner()

    def that_resurrects(self, grant):
        self._redis.set(grant.key, grant.token, px=100)
        return Renewed(grant)

    def that_puts_off_anything(self, grant):
        return Renewed(grant) if self._redis.pexpire(grant.key, 200) else Lost()


def mutant(method, mutation):
    kind = type("Mutant", (Blind,), {method: vars(Blind)[mutation]})
    if mutation == "with_a_fresh_token":
        kind.acquire = lambda self, again=None: OwnerCheckedRenewal.acquire(self)
    return holder(("lua", "lua"), lambda me, way: lock_of(me, way, kind=kind))


@pytest.mark.parametrize(
    ("method", "mutation", "rule", "bounds", "caught_by"),
    [
        ("acquire", "without_nx", mutual_exclusion, {"pauses": 0}, "A A B B"),
        ("acquire", "without_px", freed_after_crash.on("lock"), {"faults": "!"}, "A A!"),
        ("acquire", "with_a_fresh_token", no_self_deadlock, {"faults": "?"}, "A? A"),
        ("release", "without_owner_check", only_the_owner_releases.on("lock"), {}, "A A A t B A"),
        ("renew", "that_resurrects", only_the_owner_renews.on("lock"), {}, "A t A"),
        ("renew", "that_puts_off_anything", only_the_owner_renews.on("lock"), {}, "A t B A"),
    ],
)
def test_each_mutant_violates_an_invariant(method, mutation, rule, bounds, caught_by):
    assert shortest(holder(("lua", "lua")), rule, **bounds) == HOLDS
    assert shortest(mutant(method, mutation), rule, **bounds) == caught_by


def test_a_loser_that_refreshes_the_expiry_is_caught():
    """F06: an unconditional EXPIRE can keep a crashed worker's lock alive forever."""

    def loser(me):
        me.redis.set("lock", me.name, nx=True, px=100)
        me.redis.pexpire("lock", 100)

    def waits_first(me):
        me.sleep(0.05)
        loser(me)

    rule = only_the_owner_renews.on("lock")
    found = explore({"A": loser, "B": waits_first}, check=rule, faults="!", pauses=0)
    assert found.counterexample.reason == ("B's PEXPIRE lock 100 changed a lease held by A")


def overlapping(tokens):
    """A's first attempt is late: it releases while A's second attempt holds the lock."""

    def a(me):
        lock = lock_of(me, token=tokens(me))
        first = lock.acquire()
        me.sleep(0.2)
        second = lock.acquire()
        if isinstance(first, Acquired) and isinstance(second, Acquired):
            with me.critical_section():
                me.note(type(lock.release(first.grant)).__name__)
                me.redis.incr("work")

    def b(me):
        me.sleep(0.2)
        if isinstance(lock_of(me).acquire(), Acquired):
            with me.critical_section():
                me.redis.incr("work")

    return {"A": a, "B": b}


def test_tokens_must_be_unique_per_attempt_not_per_lock_object():
    """F40: python-redis-lock, for example, uses one `id` for every acquisition by an object."""
    per_attempt, per_instance = (lambda me: me.token), (lambda me: lambda: me.name)
    assert shortest(overlapping(per_attempt), mutual_exclusion, pauses=0) == HOLDS
    assert shortest(overlapping(per_instance), mutual_exclusion, pauses=0) == "A t t A A B"


def test_a_shared_token_gives_no_protection():
    """A stale holder deletes the next holder's lock, and every worker sees itself as the owner."""

    def plain(me):
        lock = CompareAndDelete(me.redis, "lock", ttl_ms=100, token=lambda: "shared")
        got = lock.acquire()
        if isinstance(got, Acquired):
            me.redis.incr("work")
            lock.release(got.grant)

    assert shortest(plain, only_the_owner_releases.on("lock")) == "A A t B A"
    aware = holder(("lua", "lua"), lambda me, way: lock_of(me, way, token=lambda: "shared"))
    assert shortest(aware, mutual_exclusion, pauses=0) == "A A B B"


# -- Token-aware acquisition -----------------------------------------------------------------------


def asks_twice(me, *, pause_s=0.0):
    lock = TokenAwareAcquire(me.redis, "lock", ttl_ms=100)
    got = lock.acquire()
    me.sleep(pause_s)
    return lock.acquire(again=got) if isinstance(got, Unknown) else got


@pytest.mark.parametrize("schedule", ["A? A", "A~ A", "A"])
def test_a_retry_after_a_timeout_reuses_its_token(schedule):
    trace = replay(asks_twice, schedule, workers="A")
    assert isinstance(trace.pending["A"].value, Acquired)
    assert len({step.command for step in trace.steps}) == 1


def test_the_lease_starts_at_the_first_request_that_executed():
    def late(me):
        return asks_twice(me, pause_s=0.03)

    began_at = {
        schedule: replay(late, schedule, workers="A").pending["A"].value.grant.sent_at
        for schedule in ("A? t A", "A~ t A")
    }
    assert began_at == {"A? t A": 0.0, "A~ t A": 0.03}
    trace = replay(late, "A? t A", workers="A", check=lambda lab: f"{lab.redis.pttl('lock')}")
    assert trace.broken == "70"  # the retry does not reset the TTL


def test_finding_another_workers_token_returns_busy():
    trace = replay(asks_twice, "A? B A")
    assert isinstance(trace.pending["A"].value, Acquired)
    assert trace.pending["B"].value == Busy()


def test_a_nil_reply_means_acquired():
    trace = replay(asks_twice, "A", workers="A")
    assert trace.steps[0].reply == "(nil)"
    assert isinstance(trace.pending["A"].value, Acquired)


def test_repeated_timeouts_keep_the_original_request():
    answer = replay(asks_twice, "A? A?", workers="A").pending["A"].value
    assert isinstance(answer, Unknown)
    assert answer.request.sent_at == 0.0


def test_a_client_level_retry_recognizes_its_own_token():
    """redis-py's default client retries SET NX, and without GET it finds its own lock busy."""

    def plain(me):
        return CompareAndDelete(me.client(), "lock", ttl_ms=100_000).acquire()

    def aware(me):
        return TokenAwareAcquire(me.client(), "lock", ttl_ms=100_000).acquire()

    assert replay(plain, "A? t t A", workers="A").pending["A"].value == Busy()
    granted = replay(aware, "A? t t A", workers="A").pending["A"].value
    assert granted.grant.sent_at == 0.0


# -- Release and renewal ---------------------------------------------------------------------------


def grant(token="mine"):
    return Grant("lock", token, 0.0, 100)


def asked(way, call, schedule="A", *, held_by="mine", kind="string"):
    def worker(me):
        return call(lock_of(me, way))

    def set_up(lab):
        WAYS[way](lab)
        if kind == "list":
            lab.redis.rpush("lock", "mine")
        elif held_by:
            lab.redis.set("lock", held_by, px=60)

    trace = replay(worker, schedule, workers="A", setup=set_up)
    return trace.pending["A"].value, trace.steps[-1].transition.after


@every_way
def test_release_checks_the_owner(way):
    assert asked(way, lambda lock: lock.release(grant())) == (Released(), {})
    for holder_now in ("other", None):
        answer, after = asked(way, lambda lock: lock.release(grant()), held_by=holder_now)
        assert answer == NotOwner()
        assert (after["lock"].text if after else None) == holder_now


@every_way
def test_renewal_checks_the_owner_and_never_recreates_the_key(way):
    answer, after = asked(way, lambda lock: lock.renew(grant()))
    assert answer == Renewed(grant())
    assert after["lock"].expires_at_ms == 100
    answer, after = asked(way, lambda lock: lock.renew(grant()), held_by="other")
    assert (answer, after["lock"].text, after["lock"].expires_at_ms) == (Lost(), "other", 60)
    assert asked(way, lambda lock: lock.renew(grant()), held_by=None) == (Lost(), {})


@every_way
@pytest.mark.parametrize("move", ["A?", "A~"])
def test_a_timed_out_release_or_renewal_returns_unknown(way, move):
    for call in (lambda lock: lock.release(grant()), lambda lock: lock.renew(grant())):
        assert isinstance(asked(way, call, move)[0], Unknown)


@every_way
def test_a_key_of_the_wrong_type_returns_failed(way):
    for call in (lambda lock: lock.release(grant()), lambda lock: lock.renew(grant())):
        answer, _ = asked(way, call, kind="list")
        assert isinstance(answer, Failed)


def test_a_timed_out_release_can_be_retried():
    def twice(lock):
        first = lock.release(grant())
        return type(first), lock.release(grant())

    assert asked(("lua", "lua"), twice, "A~ A")[0] == (Unknown, Released())
    assert asked(("lua", "lua"), twice, "A? A")[0] == (Unknown, NotOwner())  # it was released


def test_a_renewed_grant_counts_from_the_renewal():
    def worker(me):
        lock = lock_of(me)
        got = lock.acquire().grant
        me.sleep(0.03)
        return got.remaining_ms(), lock.renew(got).grant.remaining_ms()

    assert replay(worker, "A t A", workers="A").pending["A"].value == pytest.approx((70, 100))


# -- Invalid input ---------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("ttl_ms", "output"),
    [
        (10, r"50 or more. If you mean 10 s, write 10000\."),
        (0.5, r"If you mean 0\.5 s, write 500\."),
        (10.0, r"If you mean 10 s, write 10000\."),
        (True, r"50 or more\.$"),
        (0, r"50 or more\.$"),
    ],
)
def test_a_ttl_given_in_seconds_is_rejected_with_a_hint(ttl_ms, output):
    with pytest.raises(ValueError, match=output):
        OwnerCheckedRenewal(redis.Redis(), "lock", ttl_ms=ttl_ms)


def test_an_unknown_method_lists_the_valid_choices():
    with pytest.raises(
        ValueError, match='release_by=.*: expected one of "lua", "delex", "delifeq"'
    ):
        CompareAndDelete(redis.Redis(), "lock", ttl_ms=100, release_by="del")
    with pytest.raises(ValueError, match='renew_by=\'expire\': expected one of "lua", "set ifeq"'):
        OwnerCheckedRenewal(redis.Redis(), "lock", ttl_ms=100, renew_by="expire")


@pytest.mark.parametrize(
    ("way", "output"),
    [
        (("delex", "lua"), r'does not support "DELEX". To use it, set lab.server = "redis 8.4"'),
        (("delifeq", "lua"), r'does not support "DELIFEQ". To use it, set lab.server = "valkey 9"'),
    ],
)
def test_an_unsupported_command_names_a_server_that_supports_it(way, output):
    with pytest.raises(NotModelled, match=output):
        replay(lambda me: lock_of(me, way).release(grant()), "A", workers="A")


def test_an_unknown_server_lists_the_supported_ones():
    with pytest.raises(LabkitError, match='"redis 7", "redis 8.4", "valkey 8.1", "valkey 9"'):
        replay(lambda me: None, "", workers="A", setup=on("redis 3"))


def test_the_server_can_be_chosen_only_in_setup():
    def check(lab):
        lab.server = "valkey 9"

    with pytest.raises(LabkitError, match="the server is chosen in the setup"):
        replay(lambda me: me.redis.get("k"), "A", workers="A", check=check)
