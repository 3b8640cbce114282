"""Predictions for chapters 09 and 09b, Testing and Monitoring."""

from collections.abc import Callable

from redis.exceptions import LockNotOwnedError

from lockcourse.exercises.ch09 import checkout, credit_adds_up, customer
from lockcourse.incidents import Incident, measure
from lockcourse.questions import Choice, Question
from lockcourse.stress import stress_test
from locklab.engine.runtime.handles import Me


def _stress_test_result() -> str:
    worker = checkout(check_version=False)
    failures = stress_test(
        worker, setup=customer, check=credit_adds_up, runs=5_000, mean_delay_ms=20
    )
    return "none" if failures == 0 else "few" if failures < 100 else "many"


def _with_long_ttl(me: Me, key: str, work: Callable[[], None], record: Callable[..., None]) -> None:
    try:
        with me.redis.lock(key, timeout=10, blocking=False):
            work()
    except LockNotOwnedError:
        record("lost")


def _still_losing_locks() -> tuple[int, ...]:
    # A shorter run is enough, because the slow call reaches the same duration by its end.
    runs = {number: measure(_with_long_ttl, Incident(number), duration_s=20) for number in (1, 3)}
    return tuple(number for number, metrics in runs.items() if metrics.times("lost"))


QUESTIONS = {
    "09-stress": Question(
        "We run two concurrent purchases 5,000 times, with a random delay of 20 ms on average "
        "before each command. How many runs end with the wrong credit?",
        [
            Choice(
                "none",
                "None",
                "The bug needs a worker to outlive its 10-second lease. Delays of around 20 ms "
                "never come close to that, so the lock works in every run.",
            ),
            Choice(
                "few",
                "A handful",
                "Repetition finds races that need only unlucky ordering. This one also needs a "
                "10-second pause, which is 500 times the average delay.",
            ),
            Choice(
                "many",
                "Hundreds or more",
                "That would happen without the lock. With it, a worker that arrives during the "
                "other's purchase is turned away, as long as the lease lasts.",
            ),
        ],
        _stress_test_result,
    ),
    "09-incidents": Question(
        "First write down the cause of each incident. Incidents 1 and 3 both lose locks, so a "
        "colleague raises the TTL from 2 to 10 seconds. Which of them still loses locks "
        "during this minute?",
        [
            Choice(
                (),
                "Neither",
                "A longer TTL saves only locks that expire. In incident 1, no hold time comes "
                "close to the TTL.",
            ),
            Choice(
                (1,),
                "Only incident 1",
                "Its locks are deleted with the cache, whatever their TTL. The slow call in "
                "incident 3 now fits into the lease, but it is still getting slower. "
                "Check your four causes against the answer below.",
            ),
            Choice(
                (3,),
                "Only incident 3",
                "Its slowest purchases take under 4 seconds, so they now finish in time.",
            ),
            Choice(
                (1, 3),
                "Both",
                "Compare their hold times. Incident 3 loses only the locks that are held for "
                "longer than the TTL, and none is held for 10 seconds.",
            ),
        ],
        _still_losing_locks,
    ),
}
