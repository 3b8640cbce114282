"""Right and wrong answers to chapter 06b's scheduled job."""

import time

import pytest

from lockcourse.exercises.ch06b import hourly_summary
from tests.lockcourse.exercises.test_php_answers import assert_graded

HOUR, DAY = 3_600, 86_400


def claiming(key=lambda shop, at: (shop, at), ttl=DAY):
    def job(me, shop, at, send):
        if me.redis.set(str(key(shop, at)), 1, nx=True, ex=ttl):
            send()

    return job


def marking_under_a_lock(ttl):
    def job(me, shop, at, send):
        lock = me.redis.lock(f"lock:{shop}:{at}", timeout=ttl)
        if lock.acquire(blocking=False):
            if not me.redis.get(f"{shop}:{at}"):
                send()
                me.redis.set(f"{shop}:{at}", 1, ex=DAY)
            lock.release()

    return job


def adding_to_a_set(key):
    def job(me, shop, at, send):
        name = str(key(shop, at))
        if me.redis.pipeline().sadd(name, at).expire(name, DAY).execute()[0]:
            send()

    return job


def checking_then_claiming(me, shop, at, send):
    if not me.redis.get(f"{shop}:{at}"):
        me.redis.set(f"{shop}:{at}", 1, ex=DAY)
        send()


def with_separate_expiry(me, shop, at, send):
    if me.redis.setnx(f"{shop}:{at}", 1):
        me.redis.expire(f"{shop}:{at}", DAY)
        send()


def skipping_when_the_shop_is_busy(me, shop, at, send):
    if me.redis.set(f"lock:{shop}", 1, nx=True, ex=60):
        claiming()(me, shop, at, send)
        me.redis.delete(f"lock:{shop}")


def dropping_late_jobs(me, shop, at, send):
    if time.time() - at < 2 * HOUR:
        claiming()(me, shop, at, send)


@pytest.mark.slow
@pytest.mark.parametrize(
    "job",
    [
        claiming(ttl=3 * HOUR),
        claiming(ttl=7 * DAY),
        adding_to_a_set(lambda shop, at: (shop, at // DAY)),
    ],
)
def test_a_correct_answer_passes(job):
    assert_graded(hourly_summary(job), "")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("job", "scenario", "feedback"),
    [
        (marking_under_a_lock(60), "pauses", "pauses or crashes"),
        (adding_to_a_set(lambda shop, at: shop), "scheduled time", "job renews 1"),
        (lambda *_: None, "runs alone", "never sent"),
        (checking_then_claiming, "together", "start together"),
        (claiming(lambda shop, at: at), "Worker S", "another shop"),
        (claiming(lambda shop, at: shop), "24 hours", "must not block"),
        (
            claiming(lambda shop, at: (shop, at % DAY), 2 * DAY),
            "24 hours",
            "day 2, 00:00 was never",
        ),
        (claiming(lambda shop, at: (shop, time.time() // HOUR)), "Worker L", "almost three hours"),
        (claiming(ttl=2 * HOUR), "Worker L", "almost three hours"),
        (skipping_when_the_shop_is_busy, "Worker O", "its own summary"),
        (dropping_late_jobs, "Worker L", "no other copy"),
        (with_separate_expiry, "within a week", "never expires"),
        (claiming(ttl=8 * DAY), "within a week", "691,200 seconds"),
    ],
)
def test_a_wrong_answer_gets_the_right_feedback(job, scenario, feedback, only_scenario):
    only_scenario(scenario)
    assert_graded(hourly_summary(job), feedback)


@pytest.mark.slow
def test_the_feedback_names_redis_pys_release():
    def job(me, shop, at, send):
        with me.redis.lock("lock", timeout=60):
            send()

    assert "EVAL <release> lock" in repr(hourly_summary(job))
