"""A lock that stays busy although no holder is at work."""

import time

import pytest

from locklab import correct_lock, explore
from locklab.command.report.terminal import Style
from locklab.command.result import render_exploration
from locklab.engine.invariants.locks.findings import Flaw
from locklab.engine.model.verdict import Reason, Verdict
from tests.locklab.engine.invariants.locks.workers import (
    acquire,
    correct,
    count,
    fill,
    release,
    unless_cached,
    wait,
)

pytestmark = pytest.mark.slow


def returns_early(me):
    if wait(me) and not me.redis.exists("report"):
        fill(me)
        release(me)


def fill_or_throw(me):
    if me.redis.exists("report"):
        raise ValueError("built")
    fill(me)


@pytest.mark.parametrize(
    "worker, ending",
    [
        (returns_early, "finished"),
        (unless_cached(returns_early), "finished"),
        (correct(fill_or_throw), "failed (ValueError"),
    ],
    ids=["early return", "only in a race", "exception"],
)
def test_a_path_without_the_release_is_shown(worker, ending):
    result = explore(worker, check=correct_lock, pauses=0)
    text = " ".join(str(result).split())
    assert result.cause.reason is Reason.LOCK_NOT_RELEASED, result
    assert f"still held it when it {ending}" in text and "accept=['kept-lock:k']" in text
    assert "EXISTS report" in str(result.cause.trace) and "To see it again" in text


@pytest.mark.parametrize(
    "refused, verdict",
    [(lambda me: None, Verdict.UNDECIDED), (fill, Verdict.VIOLATED), (len, Verdict.UNDECIDED)],
)
def test_every_report_mentions_it_once(refused, verdict):
    result = explore(correct(fill_or_throw, refused), check=correct_lock, pauses=0)
    assert result.verdict is verdict
    for text in str(result), render_exploration(result).text(Style(), all_steps=True):
        assert " ".join(text.split()).count("can keep every worker out") == 1


def test_a_failure_names_a_lock_that_no_serial_run_releases():
    def worker(me):
        count(me)
        if acquire(me):
            fill(me)

    result = explore(worker, check=correct_lock, pauses=0)
    assert result.verdict is Verdict.VIOLATED and "k is never released" in str(result)


def releases_in_finally(me):
    if wait(me):
        try:
            fill_or_throw(me)
        finally:
            release(me)


def releases_unless_late(me):
    start = time.time()
    if wait(me):
        count(me)
        if time.time() < start + 59:
            release(me)


@pytest.mark.parametrize(
    "worker, faults",
    [
        (releases_in_finally, ""),
        (releases_unless_late, ""),
        (correct(unless_cached(fill)), "!?~"),
        (lambda me: fill(me) if acquire(me) else None, ""),
    ],
    ids=["finally", "stall", "faults", "cooldown"],
)
def test_no_warning_unless_the_code_skips_its_release(worker, faults):
    result = explore(worker, check=correct_lock, faults=faults, pauses=0)
    assert result.locks[0].is_complete and not result.locks[0].left_behind


UNLESS_BUSY = """local free = not redis.call("GET", KEYS[1])
    if free then redis.call("SET", KEYS[1], "token " .. ARGV[1]) end
    redis.call("PEXPIRE", KEYS[1], 5000) return free"""


@pytest.mark.parametrize(
    "take, flaw",
    [
        (lambda me: me.redis.eval(UNLESS_BUSY, 1, "k", me.name), Flaw.RENEWED_BY_WAITER),
        (
            lambda me: me.redis.pipeline().setnx("k", 1).expire("k", 5).execute()[0],
            Flaw.RENEWED_BY_WAITER,
        ),
        (
            lambda me: (
                not me.redis.exists("k")
                and me.redis.pipeline().set("k", 1).expire("k", 5).execute()
            ),
            Flaw.NOT_ATOMIC,
        ),
    ],
    ids=["script", "transaction", "overwritten with the same value"],
)
def test_a_refused_attempt_that_sets_the_ttl_is_a_renewal(take, flaw):
    def worker(me):
        if take(me):
            count(me)
            me.redis.delete("k")

    assert explore(worker, check=correct_lock).counterexample.trace.broken.flaw is flaw
