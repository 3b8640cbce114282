"""Predictions for chapter 08, Redis failures."""

from lockcourse.questions import Choice, Question
from locklab.engine.replay import replay
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import redis_server


def _three_servers(lab: Lab) -> None:
    lab.shared.redis2, lab.shared.redis3 = redis_server(), redis_server()


def _collect_votes(me: Me) -> int:
    token = me.token()
    servers = [me.redis, me.shared.redis2, me.shared.redis3]
    return sum(bool(server.set("lock:stock", token, nx=True, ex=10)) for server in servers)


def _votes_after_pause() -> int:
    votes: dict[str, int] = {}
    replay(
        _collect_votes,
        "A A A t B B B",
        setup=_three_servers,
        check=lambda lab: votes.update(lab.returned),
    )
    return votes["B"]


QUESTIONS = {
    "08-votes": Question(
        "A gets all three votes, reads the stock, and then pauses for more than 10 seconds. "
        "B now tries to acquire the lock. How many votes does B get?",
        [
            Choice(
                3,
                "Three, so B acquires the lock",
                "All three keys have the same TTL, so they all expire during A's pause.",
            ),
            Choice(
                1,
                "One, which is not a majority",
                "That would happen if a single server lost its key. Time passes on every "
                "server, though, so all three keys expire.",
            ),
            Choice(
                0,
                "None, because A has not released the lock",
                "Each vote is an ordinary key with a TTL. It expires even if A is still working.",
            ),
        ],
        _votes_after_pause,
    ),
}
