"""`correct_lock` passes correct locks, and names the mistake in broken ones."""

import contextlib
import time

import pytest
import redis

from locklab import correct_lock, correct_lock_fail_open, explore, replay, serializable_outcome
from locklab.command.report.terminal import Style
from locklab.command.result import render_exploration
from locklab.engine.model.verdict import Reason, Verdict
from locklab.stores import sqlite

pytestmark = pytest.mark.slow

IF_OWNER = 'if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call({}) end return 0'


def acquire(me, token):
    return me.redis.set("k", token, nx=True, ex=10)


def release(me, token):
    me.redis.eval(IF_OWNER.format('"DEL", KEYS[1]'), 1, "k", token)


def count(me, token=None):
    me.redis.set("n", int(me.redis.get("n") or 0) + 1)


def locked(acquire=acquire, work=count, release=release, token=None):
    def worker(me):
        own = token or me.token()
        if not acquire(me, own):
            return "busy"
        work(me, own)
        release(me, own)

    return worker


def waiting(seconds):
    def worker(me):
        with me.redis.lock("k", timeout=10, sleep=0.25, blocking_timeout=seconds):
            count(me)

    return worker


def renewing(sleep):
    def work(me, token):
        time.sleep(sleep)
        if me.redis.eval(IF_OWNER.format('"EXPIRE", KEYS[1], 10'), 1, "k", token):
            time.sleep(sleep)
            count(me)

    return locked(work=work)


def with_other_keys(me, token):
    me.redis.incr("fence")
    me.redis.set("progress", token)
    if not me.redis.get("prices"):
        me.redis.set("prices", "[]", ex=60)
    count(me)
    me.redis.delete("progress", "prices")


def goes_on_after_waiting(me):
    lock = me.redis.lock("k", timeout=10, sleep=0.1)
    is_held = lock.acquire(blocking_timeout=5)  # 50 polls, beyond the probe for long pauses
    count(me)
    if is_held:
        lock.release()


def acquire_or_go_on(me, token):
    for _ in range(2):
        with contextlib.suppress(redis.RedisError):
            return acquire(me, token)
    return True


def reads_first(me):
    n = int(me.redis.get("n") or 0)
    return locked(work=lambda me, token: (time.sleep(1), me.redis.set("n", n + 1)))(me)


def own_key(me):
    with me.redis.lock(f"k:{me.name}", timeout=10):
        count(me)


CORRECT = {
    "waits without a limit": waiting(None),
    "renews in time": renewing(7),
    "counter, scratch key and cache": locked(work=with_other_keys),
}
BROKEN = {
    "not atomic": locked(lambda me, t: not me.redis.exists("k") and me.redis.set("k", t, ex=10)),
    "SETNX left k without a TTL": locked(
        lambda me, token: me.redis.setnx("k", token) and me.redis.expire("k", 10)
    ),
    "DEL released k": locked(
        work=lambda me, token: (time.sleep(1), count(me)),  # The second worker must arrive late.
        release=lambda me, token: me.redis.get("k") == token and me.redis.delete("k"),
    ),
    "EVAL released k": locked(token="constant"),
    "EXPIRE renewed k": locked(work=lambda me, token: (me.redis.expire("k", 10), count(me))),
    "for 12 s without renewing k, whose TTL is 10 s": renewing(12),
    "did not get k after waiting": goes_on_after_waiting,
    "timed out": locked(acquire_or_go_on),
    "check again under the lock": reads_first,
    'B locked "k:B"': own_key,
}


def report(result, **options):
    return " ".join(render_exploration(result, **options).text(Style()).split())


@pytest.mark.parametrize("name", CORRECT)
def test_a_correct_lock_holds_and_says_what_remains(name):
    text = report(explore(CORRECT[name], check=correct_lock))
    assert text.startswith("PASSED"), text
    assert "k keeps the workers apart" in text and "duration was not measured" in text
    assert "Never released" not in text


@pytest.mark.parametrize("mistake", BROKEN)
def test_a_mistake_is_named_even_without_pauses_and_can_be_replayed(mistake):
    result = explore(BROKEN[mistake], check=correct_lock, pauses=0, counting_s=0)
    assert mistake in report(result)
    found = result.counterexample
    assert replay(BROKEN[mistake], found.schedule, check=correct_lock).broken == found.reason


def test_a_write_after_the_release_is_named():
    def setup(lab):
        lab.shared.db = sqlite("CREATE TABLE t (n INT)")

    def worker(me):
        db = me.shared.db
        with me.redis.lock("k", timeout=10, sleep=1, blocking_timeout=1):
            rows = db.execute("SELECT n FROM t").rows
        if not rows:
            db.execute("INSERT INTO t VALUES (1)")

    result = explore(worker, setup=setup, check=correct_lock)
    assert "k was released before the work: a row of db.t" in report(result)
    whole = render_exploration(result).text(Style(), all_steps=True)
    assert "FAILED No work without the lock" in " ".join(whole.split())


def test_a_team_may_carry_on_after_a_timeout_but_not_after_a_refusal():
    assert (
        explore(BROKEN["timed out"], check=correct_lock_fail_open, pauses=0).verdict
        is Verdict.HOLDS
    )
    assert explore(goes_on_after_waiting, check=correct_lock_fail_open).counterexample


def test_without_a_lock_it_is_undecided_until_a_pattern_names_one():
    cooldown = locked(
        lambda me, token: not me.redis.exists("k") and me.redis.set("k", token, ex=10),
        release=lambda me, token: None,
    )
    for check in correct_lock, correct_lock.on("other*"):
        assert explore(cooldown, check=check).cause.reason is Reason.NO_LOCK
    assert "not atomic" in explore(cooldown, check=correct_lock.on("k")).counterexample.reason


def test_a_lock_that_keeps_nobody_out_does_not_pass():
    def worker(me):
        with me.redis.lock(f"k:{me.name}", timeout=10):
            me.redis.incr("n")

    assert explore(worker, check=correct_lock).cause.reason is Reason.LOCK_NOT_CONTENDED


def test_a_wait_for_a_second_lock_must_fit_in_the_first_one():
    def worker(me):
        with (
            me.redis.lock(f"outer:{me.name}", timeout=2),
            me.redis.lock("k", timeout=10, sleep=1, blocking_timeout=3),
        ):
            count(me)

    doubts = explore(worker, check=correct_lock, pauses=0).doubts
    [outlasted] = [doubt for doubt in doubts if doubt.reason is Reason.LEASE_OUTLASTED]
    assert any("outer:A expires" in step.notes for step in outlasted.trace.steps)


def test_other_invariants_keep_their_own_bounds_and_verdict():
    both = [correct_lock, serializable_outcome]
    assert explore(locked(), check=both, pauses=0).verdict is Verdict.HOLDS
    assert explore(count, check=both).verdict is Verdict.VIOLATED


def test_a_throttle_beside_the_lock_may_expire():
    def work(me, token):
        if me.redis.set("throttle", 1, nx=True, ex=1):
            me.redis.incr("alerts")
        time.sleep(2)
        count(me)

    assert explore(locked(work=work), check=correct_lock, pauses=0).verdict is Verdict.HOLDS


def test_a_sleep_after_the_last_command_must_fit_in_the_ttl():
    def check(seconds):
        worker = locked(release=lambda me, token: time.sleep(seconds))
        return explore(worker, check=correct_lock, pauses=0)

    assert check(12).cause.reason is Reason.LEASE_OUTLASTED
    assert check(8).verdict is Verdict.HOLDS


def test_skipping_a_busy_item_is_undecided_but_working_on_it_fails():
    def check(items, skips=True):
        def worker(me):
            for item in items:
                lock = me.redis.lock(f"k:{item}", timeout=10)
                is_held = lock.acquire(blocking=False)
                if is_held or not skips:
                    me.redis.set(item, int(me.redis.get(item) or 0) + 1)
                if is_held:
                    lock.release()

        return explore(worker, check=correct_lock, pauses=0)

    assert check("xy").cause.reason is Reason.ITEM_SKIPPED
    assert check("x").verdict is Verdict.HOLDS
    assert "worked without it" in report(check("xy", skips=False))


def test_a_throttle_before_the_lock_is_undecided_until_the_setup_sets_it():
    def worker(me):
        if me.redis.set("throttle", 1, nx=True, ex=1):
            me.redis.incr("alerts")
        return locked(work=lambda me, token: (time.sleep(2), count(me)))(me)

    def setup(lab):
        lab.redis.set("throttle", 1)

    assert explore(worker, check=correct_lock, pauses=0).cause.reason is Reason.OTHER_LEASE
    assert explore(worker, setup=setup, check=correct_lock, pauses=0).verdict is Verdict.HOLDS


def test_the_expiry_of_a_lock_outside_the_pattern_is_undecided():
    def worker(me):
        with me.redis.lock("k:outer", timeout=5, blocking=False):
            return locked()(me)

    assert explore(worker, check=correct_lock.on("k")).cause.reason is Reason.OTHER_LEASE
    assert explore(worker, check=correct_lock.on("k*"), pauses=0).verdict is Verdict.HOLDS


def test_a_watchdogs_plain_expire_is_called_a_renewal():
    def watchdog(me):
        time.sleep(1)
        me.redis.expire("k", 10)

    threads = locked(work=lambda me, token: (time.sleep(2), count(me))), watchdog
    result = explore({"A": threads, "B": threads}, check=correct_lock)
    assert "EXPIRE renewed k" in result.counterexample.reason


def test_a_queues_reserved_jobs_are_not_a_lock():
    reserve = 'return redis.call("ZADD", KEYS[2], 1, redis.call("LPOP", KEYS[1]))'

    def worker(me):
        me.redis.eval(reserve, 2, "pending", f"reserved:{me.name}")
        waiting(0.25)(me)
        me.redis.delete(f"reserved:{me.name}")

    def setup(lab):
        lab.redis.rpush("pending", 1, 2)

    result = explore(worker, setup=setup, check=correct_lock, pauses=0)
    assert result.locks[0].keys == {"k"}


def test_an_unfinished_search_does_not_pass():
    assert explore(locked(), check=correct_lock, pauses=0, states_max=30).verdict is Verdict.GAVE_UP


@pytest.mark.parametrize(
    "worker, limit, expected",
    [
        (locked(), None, "Lock: No mistake was found in the lock."),
        (locked(), 0, "The lock itself was not checked"),
        (BROKEN["EVAL released k"], None, "EVAL released k"),
    ],
)
def test_a_failure_by_expiry_says_whether_the_lock_has_a_mistake(worker, limit, expected):
    text = report(
        explore(worker, check=serializable_outcome, counting_s=0),
        check_lock=lambda: explore(worker, check=correct_lock, seconds_max=limit),
    )
    assert text.startswith("FAILED") and expected in text.partition("Expired lease")[2]
    assert "--check correct-lock --pauses 0" in text


def test_a_lock_that_is_left_to_expire_is_named():
    cooldown = locked(release=lambda me, token: None)
    text = report(explore(cooldown, check=correct_lock))
    assert text.startswith("PASSED") and "Never released: k is left to expire" in text


def test_the_data_is_said_to_match_only_while_a_lease_lasts():
    same_data = "Same data and results as when the workers run one at a time"
    leased = explore(locked(), check=correct_lock, pauses=0)
    assert f"  ok  {same_data}, while the lease lasts" in str(leased).splitlines()
    assert str(leased).count("while the lease lasts") == 1

    without_ttl = locked(acquire=lambda me, token: me.redis.set("k", token, nx=True))
    assert f"{same_data}\n" in str(explore(without_ttl, check=correct_lock, pauses=0))
