"""What a refused worker leaves behind is undecided, until the user accepts or forbids it."""

import pytest

from locklab import LabkitError, correct_lock, explore, mutual_exclusion, serializable_outcome
from locklab.engine.model.verdict import Reason
from locklab.engine.report import HOLDS
from locklab.stores import sqlite
from tests.locklab.engine.programs import COMPARE_AND_DELETE


def shop(lab):
    lab.redis.mset({"total": 0, "fee": "low", "wish:A": "front", "wish:B": "back"})
    for name in "AB":
        lab.redis.set(f"premium:{name}", "yes", ex=3600)
        lab.redis.set(f"session:{name}", "ana", ex=3600)


def locked(me, key="lock", work=lambda me: me.redis.set("total", int(me.redis.get("total")) + 10)):
    if not me.redis.set(key, token := me.token(), nx=True, ex=10):
        return "busy"
    work(me)
    me.redis.eval(COMPARE_AND_DELETE, 1, key, token)
    return "done"


def check(worker, invariant=serializable_outcome, **bounds):
    return explore(worker, setup=shop, check=invariant, pauses=0, first=True, **bounds)


def remember(me, key, source):
    if me.redis.get(key) is None:
        me.redis.set(key, me.redis.get(source), ex=600)


def quota(me):
    if me.redis.incr("quota") == 1:
        me.redis.expire("quota", 86400)
    return locked(me)


def quota_beside_a_fill(me):
    remember(me, "settings", "fee")
    return quota(me)


def seat_held(me):
    remember(me, f"hold:{me.name}", f"wish:{me.name}")
    return locked(me)


def first_lock_kept(me):
    me.redis.set(own := f"lock:{me.name}", token := me.token(), nx=True, ex=600)
    if (result := locked(me)) == "done":
        me.redis.eval(COMPARE_AND_DELETE, 1, own, token)
    return result


def access_renewed(me):
    me.redis.expire(f"premium:{me.name}", 86400)
    return locked(me)


def paid_after_the_refusal(me):
    if (result := locked(me)) == "busy":
        me.redis.set(f"order:{me.name}", "paid")
    return result


@pytest.mark.slow
@pytest.mark.parametrize(
    "worker, deed",
    [
        (quota_beside_a_fill, "incremented quota"),
        (seat_held, "written hold:"),
        (first_lock_kept, "acquired and kept lock:"),
        (access_renewed, "changed the TTL of premium:"),
    ],
)
def test_the_doubt_leads_and_names_the_option(worker, deed):
    result = check(worker)
    risks = [f"leftover:{each.pattern}" for each in result.blind_spots.leftovers]
    assert result.cause.reason is Reason.LEFTOVER
    assert f"a refused worker has already {deed}" in str(result).splitlines()[0]
    assert f"accept={risks}" in str(result) and ".ignoring" not in str(result)


@pytest.mark.slow
@pytest.mark.parametrize(
    "worker, keys",
    [(seat_held, "hold:*"), (first_lock_kept, "lock:*"), (access_renewed, "premium:*")],
)
def test_a_forbidden_leftover_fails(worker, keys):
    failure = check(worker, serializable_outcome.forbidding_leftover(keys)).counterexample
    assert "was refused, but has" in failure.reason


@pytest.mark.slow
def test_an_accepted_or_ignored_leftover_passes():
    accepted = check(quota_beside_a_fill, accept="leftover:quota")
    assert accepted.verdict == HOLDS
    assert not {"quota", "settings"} & set(accepted.compared)
    assert str(check(quota, serializable_outcome.ignoring("quota"))).startswith("PASSED: ")


@pytest.mark.slow
def test_what_only_a_refusal_writes_is_a_warning_unless_it_is_forbidden():
    result = check(paid_after_the_refusal, correct_lock)
    keys = [each.pattern for each in result.blind_spots.leftovers]
    assert (result.verdict, keys) == (HOLDS, ["order:A", "order:B"])
    assert "Warning: In one schedule, a refused worker has already written order:A." in str(result)
    failure = check(paid_after_the_refusal, correct_lock.forbidding_leftover(*keys)).counterexample
    assert "was refused, but has" in failure.reason


@pytest.mark.slow
def test_undoing_the_write_passes_with_the_option():
    def given_back(me):
        if (result := quota(me)) == "busy":
            me.redis.decr("quota")
        return result

    result = check(given_back, serializable_outcome.forbidding_leftover("quota"))
    assert str(result).startswith("PASSED: ")
    assert not result.option_warnings


@pytest.mark.slow
@pytest.mark.parametrize(
    "invariant, pattern, correction",
    [(serializable_outcome, "quota:*", "shop-quota:*"), (correct_lock, "qouta", "")],
)
def test_a_pattern_that_matches_no_written_key_gets_a_warning(invariant, pattern, correction):
    forbidding = invariant.forbidding_leftover(pattern, "total")
    result = check(
        lambda me: me.redis.incr("shop-quota:1") and locked(me),
        forbidding,
        accept="leftover:shop-*",
    )
    assert (result.verdict, result.unmatched_leftovers) == (HOLDS, ((pattern, correction),))
    warning = str(result).splitlines()[1]
    assert warning.startswith("Warning: ")
    assert (f".forbidding_leftover({correction!r})" in warning) == bool(correction)


@pytest.mark.slow
def test_data_that_is_gone_by_the_end_was_still_written():
    def setup(lab):
        shop(lab)
        lab.shared.db = sqlite("CREATE TABLE holds (name TEXT PRIMARY KEY)")

    def worker(me):
        me.shared.db.execute("INSERT INTO holds VALUES (?)", me.name)
        me.redis.hset("visitors", me.name, "here")
        result = locked(me)
        me.redis.hdel("visitors", me.name)
        me.shared.db.execute("DELETE FROM holds WHERE name = ?", me.name)
        return result

    invariant = serializable_outcome.forbidding_leftover("lock", "holds", "visitors.A", "fee")
    result = explore(worker, setup=setup, check=invariant, pauses=0)
    assert result.unmatched_leftovers == (("fee", ""),)


@pytest.mark.slow
def test_a_search_that_stops_early_does_not_call_a_pattern_unmatched():
    result = check(quota, serializable_outcome.forbidding_leftover("quota", "fee"))
    assert result.stop
    assert not result.option_warnings


def test_a_shared_fresh_entry_needs_no_condition():
    result = check(lambda me: remember(me, "settings", "fee") or locked(me))
    assert (result.verdict, result.blind_spots.leftovers) == (HOLDS, ())
    assert result.compared == ("lock", "total")


@pytest.mark.parametrize("ttl, keys", [(9000, []), (2, ["session:A", "session:B"])])
def test_a_session_may_be_renewed_but_not_cut_short(ttl, keys):
    result = check(lambda me: me.redis.expire(f"session:{me.name}", ttl) and locked(me))
    assert [each.pattern for each in result.blind_spots.leftovers] == keys


@pytest.mark.slow
def test_the_replay_line_has_the_option():
    result = explore(quota, setup=shop, check=correct_lock.forbidding_leftover("quota"), pauses=0)
    assert "correct_lock.forbidding_leftover('quota')" in result.counterexample.trace.call


def test_a_crash_may_leave_its_lock_but_not_a_count():
    assert str(check(locked, faults="!")).startswith("PASSED: ")
    result = check(lambda me: me.redis.incr("quota") and me.redis.incrby("total", 10), faults="!")
    assert "a crashed worker has already incremented quota," in str(result).splitlines()[0]


@pytest.mark.parametrize("invariant, key", [(mutual_exclusion, "quota"), (correct_lock, "")])
def test_a_misplaced_option_is_explained(invariant, key):
    with pytest.raises(LabkitError, match="one pattern per key"):
        invariant.forbidding_leftover(key)
