"""Leases with fencing tokens, and work that renews its own lease.

Mutants confirm that each invariant can fail, and the tests check that the hazards are reached.
"""

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from lockcourse.bugs.rules import holds_lock, loss_detected, reported_events, trusted_lease_is_held
from lockcourse.locks import (
    Acquired,
    Busy,
    Failed,
    FencedLease,
    Grant,
    Held,
    LeaseLost,
    OwnerCheckedRenewal,
    Renewed,
    Unknown,
)
from locklab import (
    explore,
    freed_after_crash,
    mutual_exclusion,
    no_stale_write,
    nothing_after_loss,
    only_the_owner_releases,
    only_the_owner_renews,
    replay,
    unique_fencing_tokens,
)
from locklab.engine.invariants.builtin import Danger
from locklab.engine.model.commands import Command
from locklab.stores import fenced_row

pytestmark = pytest.mark.slow

HOLDS = "holds within bounds"


def asleep_until(seconds):
    """Does nothing but sleep: time passes to deadlines only, and this makes one of an instant.

    What a worker decides by its clock (to stop, with a margin) needs such a deadline, unless a key
    ends or somebody wakes at the same instant anyway.
    """

    def sleep(me):
        me.sleep(seconds)
        return "done"

    return sleep


def lock_of(me, kind=FencedLease):
    return kind(me.redis, "lock", counter="fence", ttl_ms=100, token=me.token)


def asked(worker, moves, **more):
    return replay(worker, moves, workers="A", **more).pending["A"].value


def a_row(lab):
    lab.shared.row = fenced_row("nobody")


def writer(kind=FencedLease, *, checked=True):
    def hold(me):
        lock = lock_of(me, kind)
        got = lock.acquire()
        if isinstance(got, Unknown):
            got = lock.acquire(again=got)
        if not isinstance(got, Acquired):
            return type(got).__name__
        fence = got.grant.fence
        me.event("granted", number=fence)
        condition = "AND fence < ?" if checked else "AND ? > 0"
        sql = f"UPDATE data SET value = ?, fence = ? WHERE id = 1 {condition}"
        if me.shared.row.execute(sql, me.name, fence, fence).rowcount:
            me.event("accepted", resource="row", number=fence)
        return type(lock.release(got.grant)).__name__

    return hold


# -- Acquiring a lease with a fencing token --------------------------------------------------------


def test_fencing_tokens_increase_with_each_acquisition():
    def three(me):
        lock, numbers = lock_of(me), []
        for _ in range(3):
            grant = lock.acquire().grant
            numbers.append(grant.fence)
            lock.release(grant)
        return numbers

    assert asked(three, "A A A A A A") == [1, 2, 3]


def test_acquisition_is_atomic_and_the_counter_has_no_ttl():
    def look(lab):
        return f"{lab.redis.pttl('lock')} {lab.redis.pttl('fence')}"

    trace = replay(lambda me: lock_of(me).acquire(), "A", workers="A", check=look)
    assert trace.broken == "100 -1"
    assert trace.steps[0].command == "EVAL <take and count> lock fence A-1 100"


def test_a_failed_acquisition_issues_no_fencing_token():
    def set_up(lab):
        lab.redis.set("lock", "somebody")
        lab.redis.set("fence", 7)

    trace = replay(
        lambda me: lock_of(me).acquire(),
        "A",
        workers="A",
        setup=set_up,
        check=lambda lab: lab.redis.get("fence"),
    )
    assert trace.pending["A"].value == Busy()
    assert trace.broken == "7"


@pytest.mark.parametrize(("first", "number"), [("A?", 2), ("A~", 1)])
def test_a_retry_may_skip_a_fencing_token_but_never_reuses_one(first, number):
    def twice(me):
        lock = lock_of(me)
        return lock.acquire(again=lock.acquire())

    grant = asked(twice, f"{first} A").grant
    assert (grant.token, grant.fence) == ("A-1", number)


def test_a_retry_restarts_the_lease():
    def late(me):
        lock = lock_of(me)
        unknown = lock.acquire()
        me.sleep(0.06)
        return lock.acquire(again=unknown).grant

    trace = replay(late, "A? t A", workers="A", check=lambda lab: str(lab.redis.pttl("lock")))
    assert trace.pending["A"].value.sent_at == pytest.approx(0.06)
    assert trace.broken == "100"


def test_a_client_level_retry_acquires_the_lock_with_a_new_fencing_token():
    def plain(me):
        client = me.client(socket_timeout=0.06, retry=Retry(NoBackoff(), 1))
        grant = FencedLease(client, "lock", counter="fence", ttl_ms=100).acquire().grant
        return grant.fence, grant.remaining_ms()

    assert asked(plain, "A? t A") == (2, pytest.approx(40))  # measured from the first request


def test_a_renewal_keeps_the_fencing_token():
    def renews(me):
        lock = lock_of(me)
        return lock.renew(lock.acquire().grant)

    renewed = asked(renews, "A A")
    assert isinstance(renewed, Renewed)
    assert renewed.grant.fence == 1


@pytest.mark.parametrize("move", ["?", "~"])
def test_a_timed_out_acquire_is_unknown_and_keeps_its_token(move):
    answer = asked(lambda me: lock_of(me).acquire(), f"A{move}")
    assert isinstance(answer, Unknown)
    assert answer.request.token == "A-1"
    assert isinstance(answer.error, redis.TimeoutError)


@pytest.mark.parametrize("wrong", ["lock", "fence"])
def test_a_key_of_the_wrong_type_fails_without_acquiring(wrong):
    def set_up(lab):
        lab.redis.rpush(wrong, "not a string")

    def left(lab):
        return ", ".join(lab.redis.keys())

    trace = replay(lambda me: lock_of(me).acquire(), "A", workers="A", setup=set_up, check=left)
    assert isinstance(trace.pending["A"].value, Failed)
    assert trace.broken == wrong


def test_a_client_that_returns_bytes_is_supported():
    def hold(me):
        lock = FencedLease(me.client(retry=None), "lock", counter="fence", ttl_ms=100)
        return lock.acquire().grant.fence

    assert asked(hold, "A") == 1


def test_the_lock_and_counter_keys_must_differ():
    with pytest.raises(ValueError, match="fencing tokens need a key of their own"):
        FencedLease(redis.Redis(), "lock", counter="lock", ttl_ms=100)


# -- Invariants and mutants ------------------------------------------------------------------------


class NumberApart(FencedLease):
    def acquire(self, again=None):
        got = OwnerCheckedRenewal.acquire(self, again)
        if not isinstance(got, Acquired):
            return got
        number = self._redis.incr(self._counter)
        return Acquired(Grant(got.grant.key, got.grant.token, got.grant.sent_at, 100, number))


class NumberReadBack(FencedLease):
    def acquire(self, again=None):
        got = super().acquire(again)
        if not isinstance(got, Acquired):
            return got
        number = int(self._redis.get(self._counter))
        return Acquired(Grant(got.grant.key, got.grant.token, got.grant.sent_at, 100, number))


class WithoutOwner(FencedLease):
    """Takes the lock from whoever has it."""

    def acquire(self, again=None):
        self._redis.delete(self._key)
        return super().acquire(again)


RULES = [
    no_stale_write,
    unique_fencing_tokens,
    only_the_owner_releases.on("lock"),
    freed_after_crash.on("lock"),
]


def test_a_fenced_row_rejects_stale_writes():
    found = explore(writer(), check=RULES, setup=a_row, pauses=1, faults="?~!")
    assert (found.verdict, found.exact) == (HOLDS, True)
    refused = explore(
        writer(),
        setup=a_row,
        pauses=2,
        check=lambda lab: "NotOwner" in lab.returned.values() and "late" or None,
    )
    assert refused.violating > 0


@pytest.mark.parametrize(
    ("worker", "rule", "caught_by"),
    [
        (writer(checked=False), no_stale_write, "A t B B A"),
        (writer(NumberReadBack), unique_fencing_tokens, "A t B B A"),
        (writer(WithoutOwner), only_the_owner_releases.on("lock"), "A A B"),
    ],
)
def test_each_mutant_violates_an_invariant(worker, rule, caught_by):
    found = explore(worker, check=rule, setup=a_row)
    assert str(found.counterexample.schedule) == caught_by


def test_fencing_does_not_provide_mutual_exclusion():
    """A stale holder can still attempt a write. The token only lets the resource reject it."""

    def inside(me):
        got = lock_of(me).acquire()
        if isinstance(got, Acquired):
            with me.critical_section():
                me.redis.incr("work")

    assert str(explore(inside, check=mutual_exclusion).counterexample.schedule) == "A t B"


def test_a_separate_incr_can_give_the_stale_holder_the_higher_token():
    """A acquires first but increments last, so its stale write is accepted and B's is rejected."""
    trace = replay(writer(NumberApart), "A t B B A A B", setup=a_row, partial=True)
    assert [step.reply for step in trace.steps][-3:] == ["2", "1", "0"]


# -- Renewal from within the work loop -------------------------------------------------------------


def working(pieces=3, piece_s=0.04, margin_ms=0, stops=True):
    """Reports `valid` where it goes on, and `lost` where it is told to stop."""

    def work(me):
        lock = OwnerCheckedRenewal(me.redis, "lock", ttl_ms=100, token=me.token)
        got = lock.acquire()
        if not isinstance(got, Acquired):
            return "busy"
        held = Held(lock, got.grant, margin_ms=margin_ms)
        try:
            for _ in range(pieces):
                held.go_on()
                me.event("valid")
                me.redis.incr("work")
                me.event("effect", key=f"{me.name} {me.now()}")
                me.work(piece_s)
        except LeaseLost:
            me.event("lost")
            if stops:
                return "lost"
            me.redis.incr("work")
            me.event("compensated")
        return type(lock.release(held.grant)).__name__

    return work


def test_renewal_keeps_the_lease_alive_past_its_ttl():
    trace = replay(working(pieces=5), "A A t A A t A A t A A t A A t A", workers="A")
    assert trace.pending["A"].value == "Released"
    assert trace.steps[-1].at_ms == 200


def test_no_lock_remains_after_the_work_ends():
    found = explore(
        working(), check=lambda lab: None if lab.redis.get("lock") is None else "left", pauses=1
    )
    assert found.verdict == HOLDS


RENEWAL_RULES = [
    nothing_after_loss,
    trusted_lease_is_held,
    only_the_owner_renews.on("lock"),
    only_the_owner_releases.on("lock"),
    freed_after_crash.on("lock"),
]


def test_work_continues_only_while_the_lease_is_held():
    found = explore(working(2), check=[*RENEWAL_RULES, loss_detected], pauses=2, faults="?")
    assert (found.verdict, found.exact) == (HOLDS, True)
    assert all(found.dangers.values())


def test_a_holder_that_compensates_after_the_loss_is_caught():
    found = explore(working(2, stops=False), check=nothing_after_loss, pauses=2, counting_s=0)
    assert (
        found.counterexample.reason
        == "A knew that its lease was lost, but still ran a compensating action"
    )


def test_a_timed_out_renewal_is_retried_until_the_lease_expires():
    held = working(pieces=4)
    trace = replay(held, "A A t A~ A t A A t A A t A", workers="A")
    assert trace.pending["A"].value == "Released"
    assert [step.command.split(" lock")[0] for step in trace.steps if "renew" in step.command] == [
        "EVAL <compare and renew>"
    ] * 3


def test_work_stops_at_expiry_if_every_renewal_times_out():
    trace = replay(working(pieces=4), "A A t A~ A t A~ A t t A~", workers="A")
    assert trace.pending["A"].value == "lost"
    assert trace.steps[-1].at_ms == 120


def test_a_safety_margin_stops_the_work_earlier():
    moves = "A A t A~ A t A~"
    without_margin = replay(working(4), moves, workers="A", partial=True).pending["A"]
    assert isinstance(without_margin, Command)  # it is still working
    assert replay(working(4, margin_ms=30), moves, workers="A").pending["A"].value == "lost"


def test_an_extra_deadline_lets_the_search_reach_the_safety_margin():
    """The search advances time only to deadlines, so C's sleep adds one at 70 ms."""

    def stops_early(transition):
        lost = any(
            event.name == "lost" and holds_lock(w, transition)
            for w, event in reported_events(transition)
        )
        return lost and transition.at_ms == 70

    early = Danger("a holder stopped while its lock was there for 30 ms more", stops_early)
    found = explore(
        {"A": working(2, piece_s=0, margin_ms=30), "C": asleep_until(0.07)},
        pauses=2,
        faults="~",
        check=[*RENEWAL_RULES, early],
    )
    assert found.verdict == HOLDS
    assert found.dangers[early.name] > 0


def test_a_lock_without_a_ttl_needs_no_renewal():
    def work(me):
        held = Held(lock_of(me), Grant("lock", "token", 0.0, None))
        held.go_on()
        return "went on"

    assert asked(work, "") == "went on"
