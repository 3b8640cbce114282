"""Each invariant has one worker that violates it and one that satisfies it.

The buggy worker fixes the expected message and shortest schedule. The correct worker runs under the
same bounds and must do its work, so that it cannot pass by doing nothing.
"""

import re
from dataclasses import dataclass, field
from typing import Any

import pytest
import redis

import labkit
from locklab import explore, replay
from locklab.engine.invariants import builtin
from locklab.engine.invariants.builtin import Invariant
from tests.locklab.engine.programs import COMPARE_AND_DELETE, lease


@dataclass
class Case:
    rule: Invariant
    breaker: Any
    keeper: Any
    schedule: str
    sentence: str
    bounds: dict = field(default_factory=dict)


def without_expiry(me):
    if me.redis.set("lock", me.name, nx=True):
        with me.critical_section():
            me.redis.incr("work")
        me.redis.delete("lock")


def read_and_write(me):
    me.redis.set("n", int(me.redis.get("n") or 0) + 1)


def increment(me):
    me.redis.incr("n")


def plain_delete(me):
    if me.redis.set("lock", me.name, nx=True, px=100):
        me.redis.incr("work")
        me.redis.delete("lock")


def take_then_expire(me):
    if me.redis.setnx("lock", me.name):
        me.redis.pexpire("lock", 100)
        me.redis.delete("lock")


def take_with_expiry(me):
    if me.redis.set("lock", me.name, nx=True, px=100):
        me.redis.delete("lock")


def number_in_the_lock_only(me):
    number = me.redis.incr("fence")
    me.redis.get("account")
    me.event("accepted", resource="account", number=number)


def number_checked_by_the_resource(me):
    number = me.redis.incr("fence")
    if me.redis.eval(RAISE, 1, "account", number):
        me.event("accepted", resource="account", number=number)


RAISE = """\
-- raise
if tonumber(redis.call("GET", KEYS[1]) or 0) >= tonumber(ARGV[1]) then return 0 end
redis.call("SET", KEYS[1], ARGV[1])
return 1
"""


def number_by_reading(me):
    number = int(me.redis.get("fence") or 0) + 1
    me.redis.set("fence", number)
    me.event("granted", number=number)


def number_by_incr(me):
    me.event("granted", number=me.redis.incr("fence"))


def look_then_do(me):
    if me.redis.get("done:7") is None:
        me.event("effect", key="order 7")
        me.redis.set("done:7", "yes")


def claim_then_do(me):
    if me.redis.set("done:7", "yes", nx=True):
        me.event("effect", key="order 7")


def compensates_after_loss(me):
    me.redis.set("lock", me.name, px=100)
    if me.redis.get("lock") != me.name:
        me.event("lost")
        me.event("compensated")


def stops_after_loss(me):
    me.redis.set("lock", me.name, px=100)
    if me.redis.get("lock") != me.name:
        me.event("lost")
        return
    me.event("effect", key=me.name)


def asks_again(me):
    for _ in range(2):
        try:
            return bool(me.redis.set("lock", me.name, nx=True, px=100))
        except redis.TimeoutError:
            pass


def asks_again_and_knows_its_token(me):
    token = me.token()
    for _ in range(2):
        try:
            return me.redis.set("lock", token, nx=True, px=100, get=True) in (None, token)
        except redis.TimeoutError:
            pass


def forgets_to_say(me):
    if me.redis.set("lock", me.name, nx=True, px=100):
        return "done"


def says_how_it_ended(me):
    return "done" if me.redis.set("lock", me.name, nx=True, px=100) else "gave up"


def renews_blindly(me):
    if me.redis.set("lock", me.name, nx=True, px=100):
        me.redis.set("lock", me.name, px=100)
        me.event("renewed")


def renews_what_is_its_own(me):
    if me.redis.set("lock", me.name, nx=True, px=100):
        renew = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('PEXPIRE', KEYS[1], 9)"
        if me.redis.eval(renew, 1, "lock", me.name):
            me.event("renewed")


CASES = {
    "mutual_exclusion": Case(
        labkit.mutual_exclusion,
        lease,
        without_expiry,
        "A t B",
        "A and B are both in the critical section",
    ),
    "serializable": Case(
        labkit.serializable,
        read_and_write,
        increment,
        "A B B A",
        "n is 1 at the end, but would be 2 if the workers ran one at a time",
    ),
    "serializable_outcome": Case(
        labkit.serializable_outcome,
        read_and_write,
        increment,
        "A B B A",
        "n is 1 at the end, but would be 2 if the workers ran one at a time",
    ),
    "no_lost_update": Case(
        labkit.no_lost_update,
        read_and_write,
        increment,
        "A B B A",
        "A wrote n based on a stale read, so B's update is lost",
    ),
    "only_the_owner_releases": Case(
        labkit.only_the_owner_releases,
        plain_delete,
        lease,
        "A A t B A",
        "A's DEL lock deleted a lock held by B",
    ),
    "only_the_owner_renews": Case(
        labkit.only_the_owner_renews,
        renews_blindly,
        renews_what_is_its_own,
        "A t A",
        "A's SET lock A PX 100 recreated a lease that no longer existed",
    ),
    "freed_after_crash": Case(
        labkit.freed_after_crash,
        take_then_expire,
        take_with_expiry,
        "A A!",
        "A crashed and left lock without an expiry",
        {"faults": "!"},
    ),
    "no_stale_write": Case(
        labkit.no_stale_write,
        number_in_the_lock_only,
        number_checked_by_the_resource,
        "A B B A",
        "A's write with fencing token 1 was accepted after token 2",
    ),
    "unique_fencing_tokens": Case(
        labkit.unique_fencing_tokens,
        number_by_reading,
        number_by_incr,
        "A B B A",
        "A and B both received fencing token 1",
    ),
    "one_effect_per_key": Case(
        labkit.one_effect_per_key,
        look_then_do,
        claim_then_do,
        "A B",
        "B repeated the operation order 7, which A had already performed",
    ),
    "nothing_after_loss": Case(
        labkit.nothing_after_loss,
        compensates_after_loss,
        stops_after_loss,
        "A B A",
        "A knew that its lease was lost, but still ran a compensating action",
    ),
    "no_self_deadlock": Case(
        labkit.no_self_deadlock,
        asks_again,
        asks_again_and_knows_its_token,
        "A? A",
        "A cannot acquire lock because it already holds it",
        {"faults": "?"},
    ),
    "every_waiter_ends": Case(
        labkit.every_waiter_ends,
        forgets_to_say,
        says_how_it_ended,
        "A B",
        "B returned None (expected 'done', 'gave up' or 'queued')",
    ),
}


def test_every_builtin_invariant_has_a_case():
    known = {name for name, value in vars(builtin).items() if isinstance(value, Invariant)}
    known -= {"correct_lock", "correct_lock_fail_open"}  # See test_correct_lock.py.
    assert set(CASES) == known
    assert all(getattr(labkit, name) == CASES[name].rule for name in known)


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_the_buggy_worker_gives_the_shortest_counterexample(case):
    found = explore(case.breaker, check=case.rule, **case.bounds)
    assert found.verdict == "violated"
    assert str(found.counterexample.schedule) == case.schedule
    assert found.counterexample.reason == case.sentence
    assert 0 < found.violating < found.schedules
    name = next(name for name, other in CASES.items() if other is case)
    assert found.counterexample.trace.call.endswith(f"check=labkit.{name})")


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_the_correct_worker_passes_and_does_its_work(case):
    found = explore(case.keeper, check=case.rule, **case.bounds)
    assert found.verdict == "holds within bounds"
    assert found.schedules > 1
    if not case.bounds:
        assert found.worked == found.schedules


@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_an_invariant_has_a_description(case):
    assert re.fullmatch(r"[A-Z][^.]+", str(case.rule))


# -- False negatives and false positives -----------------------------------------------------------


def both(one, other, rule, **bounds):
    return explore({"A": one, "B": other}, check=rule, **bounds)


def overwrite_in_a_transaction(me):
    before = int(me.redis.get("n") or 0)
    me.redis.pipeline().set("n", before + 1).execute()


def increment_in_a_script(me):
    me.redis.eval("-- add\nreturn redis.call('INCR', KEYS[1])", 1, "n")


def watched(me):
    with me.redis.pipeline() as pipe:
        pipe.watch("n")
        before = int(pipe.get("n") or 0)
        pipe.multi()
        pipe.set("n", before + 1)
        try:
            pipe.execute()
        except redis.WatchError:
            return "conflict"


@pytest.mark.slow
@pytest.mark.parametrize(
    "writer", [read_and_write, increment, overwrite_in_a_transaction, increment_in_a_script]
)
def test_a_lost_update_is_detected_for_every_kind_of_write(writer):
    assert both(read_and_write, writer, labkit.no_lost_update).violating
    assert both(overwrite_in_a_transaction, writer, labkit.no_lost_update).violating


def test_a_watched_transaction_loses_no_update():
    found = explore(watched, check=labkit.no_lost_update)
    assert (found.schedules, found.violating) == (20, 0)


def test_a_failed_set_nx_is_not_a_write():
    def look_and_take(me):
        me.redis.get("lock")
        me.redis.set("lock", me.name, nx=True)

    assert explore(look_and_take, check=labkit.no_lost_update).violating == 0


def test_an_invariant_can_be_restricted_to_some_keys():
    assert explore(read_and_write, check=labkit.no_lost_update.on("m*")).violating == 0
    assert explore(read_and_write, check=labkit.no_lost_update.on("n*")).violating == 4
    found = explore(lease, check=labkit.freed_after_crash, pauses=0)
    assert found.counterexample.reason.startswith("A finished and left work without an expiry")
    assert explore(lease, check=labkit.freed_after_crash.on("lock"), faults="!").violating == 0


def test_a_restricted_invariant_prints_its_key_pattern():
    found = explore(lease, check=labkit.freed_after_crash.on("work"), pauses=0)
    assert 'check=freed_after_crash.on("work")' in str(found)


def test_expiry_is_not_a_release_by_another_worker():
    def let_it_expire(me):
        me.redis.set("lock", me.name, nx=True, px=100)
        me.redis.get("lock")

    assert explore(let_it_expire, check=labkit.only_the_owner_releases).violating == 0


def test_a_crash_vacates_the_critical_section():
    trace = replay(lease, "A A! t B B B", check=labkit.mutual_exclusion)
    assert trace.broken is None
    trace = replay(lease, "A t B", check=labkit.mutual_exclusion, partial=True)
    assert trace.broken


def seats(number):
    def worker(me):
        if me.redis.incr("seats") <= number:
            with me.critical_section():
                me.redis.get("the work")
        me.redis.decr("seats")

    return worker


def test_at_most_limits_the_workers_in_the_critical_section():
    bounds = {"workers": "ABC", "check": labkit.at_most(2), "pauses": 0}
    assert explore(seats(2), **bounds).verdict == "holds within bounds"
    found = explore(seats(3), **bounds)
    assert (str(found.counterexample.schedule), found.counterexample.reason) == (
        "A B C",
        "A, B and C are all in the critical section",
    )
    assert "check=at_most(2)" in str(found)
    assert labkit.at_most(1) == labkit.mutual_exclusion
    for number in (0, "2", True, 1.5):
        with pytest.raises(labkit.LabkitError, match="must be an integer, 1 or more"):
            labkit.at_most(number)


def test_a_missing_event_field_is_reported():
    with pytest.raises(labkit.LabkitError, match=r'"granted" without "number". Add it: me.ev'):
        explore(lambda me: me.event("granted"), check=labkit.unique_fencing_tokens)


def test_the_initial_state_can_violate_an_invariant():
    def at_once(me):
        with me.critical_section():
            me.redis.incr("n")

    found = explore(at_once, check=labkit.mutual_exclusion)
    assert str(found.counterexample.schedule) == ""
    assert found.violating == found.schedules == 2


def test_combined_invariants_report_the_first_violation():
    found = explore(plain_delete, check=[labkit.only_the_owner_releases, labkit.no_lost_update])
    assert found.rule == "Only the owner releases a lock. No update is lost"
    assert found.counterexample.reason == "A's DEL lock deleted a lock held by B"
    assert found.violating == explore(plain_delete, check=labkit.only_the_owner_releases).violating


def test_a_release_in_a_lua_script_is_checked():
    def steals(me):
        me.redis.eval(COMPARE_AND_DELETE, 1, "lock", "A")

    def holds(me):
        me.redis.set("lock", me.name)

    found = both(holds, steals, labkit.only_the_owner_releases)
    assert found.counterexample.reason.endswith("deleted a lock held by A")


def test_incrementing_a_counter_is_not_a_renewal():
    def counts(me):
        me.redis.incr("n")

    assert explore(counts, check=labkit.only_the_owner_renews).violating == 0


def test_a_renewal_is_detected_even_if_the_expiry_is_unchanged():
    def renews(me):
        me.redis.set("lock", me.name, nx=True, ex=10)
        me.redis.expire("lock", 10)

    def in_a_transaction(me):
        me.redis.set("lock", me.name, nx=True, ex=10)
        me.redis.pipeline().get("lock").expire("lock", 10).execute()

    for worker in (renews, in_a_transaction):
        found = explore(worker, check=labkit.only_the_owner_renews, pauses=0)
        assert found.counterexample.reason.endswith("changed a lease held by A")


def test_an_increment_does_not_transfer_ownership():
    def first_one_gets_it(me):
        if me.redis.incr("lock") == 1:
            me.redis.delete("lock")

    assert explore(first_one_gets_it, check=labkit.only_the_owner_releases, pauses=0).violating == 0


def test_an_unrelated_write_does_not_transfer_a_sorted_set():
    def owner(me):
        me.redis.zadd("lock", {me.name: 1})
        me.redis.delete("lock")

    def other(me):
        me.redis.incr("n")

    trace = replay({"A": owner, "B": other}, "A B A", check=builtin.only_the_owner_releases)
    assert trace.broken is None
