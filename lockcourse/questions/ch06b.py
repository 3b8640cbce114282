"""Predictions for chapter 06b, When a lock is right."""

from lockcourse.crowd.run import Status, send_requests
from lockcourse.questions import Choice, Question
from locklab.engine.runtime.handles import Me


def _with_lock(me: Me) -> None:
    if not me.redis.get("report"):
        with me.redis.lock("lock:report", timeout=3, blocking_timeout=5, sleep=0.25):
            me.work(2)
            me.redis.set("report", "new report", ex=300)


def _effect_of_the_lock() -> str:
    requests = send_requests(_with_lock, count=20, per_second=8, setup=None).requests
    if sum(request.status is Status.FAILED for request in requests) > len(requests) / 2:
        return "timeouts"
    return "one build" if sum(len(request.work) for request in requests) == 1 else "in turn"


QUESTIONS = {
    "06b-lock": Question(
        "The same 20 requests arrive, but now the build is under a lock. What happens?",
        [
            Choice(
                "one build",
                "One request builds the report, and all the others get it",
                "That is what we want. But a waiting request has already missed the cache, "
                "so it builds the report as soon as it gets the lock.",
            ),
            Choice(
                "in turn",
                "There are still 16 builds, one after another",
                "There would be, if requests waited forever. "
                "But 16 builds take 32 seconds, and a request gives up after five.",
            ),
            Choice(
                "timeouts",
                "There are a few builds, and most requests fail",
                "Each request that gets the lock builds the report again, "
                "and the others run out of time while they wait.",
            ),
        ],
        _effect_of_the_lock,
    ),
}
