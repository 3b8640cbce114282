"""Predictions for chapter 02."""

from lockcourse import shop
from lockcourse.questions import Choice, Question
from locklab.engine.replay import replay
from locklab.engine.runtime.handles import Me


def buy(me: Me) -> bool:
    if not me.redis.set("lock:credit", "locked", nx=True, ex=10):
        return False
    try:
        credit = int(me.redis.get("credit"))
        me.redis.set("credit", credit - shop.PRICE)
        return True
    finally:
        me.redis.delete("lock:credit")


def _third_worker() -> str:
    trace = replay(buy, "A A A t B B A C", workers="ABC", setup=shop.store_credit, partial=True)
    return "acquires" if trace.steps[-1].reply == "OK" else "busy"


QUESTIONS = {
    "02-third-worker": Question(
        "While B is working, A resumes and finishes. Then worker C arrives. What happens?",
        [
            Choice(
                "busy",
                "C finds the lock busy, because B holds it",
                "B still believes that it holds the lock, but A's finally block deleted the key.",
            ),
            Choice(
                "acquires",
                "C acquires the lock while B is still working",
                "A's DEL removes the key that B set, so C finds the lock free.",
            ),
            Choice(
                "error",
                "A gets an error from Redis, and C finds the lock busy",
                "Redis does not record which client set a key, so A's DEL succeeds and removes "
                "B's lock.",
            ),
        ],
        _third_worker,
    ),
}
