"""Predictions for chapter 03, Lease expiry."""

from lockcourse.questions import Choice, Question
from locklab.engine.replay import simulate
from locklab.engine.runtime.handles import Lab, Me

_RENEW = """
if redis.call("GET", KEYS[1]) == ARGV[1] then
    return redis.call("PEXPIRE", KEYS[1], ARGV[2])
end
return 0
"""


def _import_with_hanging_batch(me: Me) -> int:
    """Return how many of its first two batches the worker writes."""
    token, written = me.token(), 0
    me.redis.set("lock:import", token, nx=True, ex=10)
    for seconds in (15, 3):
        if not me.redis.eval(_RENEW, 1, "lock:import", token, 10_000):
            break
        me.work(seconds)
        written += 1
    return written


def _batches_written() -> int:
    written = []

    def record(lab: Lab) -> None:
        written.append(lab.returned["A"])

    simulate(_import_with_hanging_batch, workers="A", check=record)
    return int(written[-1])


QUESTIONS = {
    "03-renewal": Question(
        "Now A's first batch takes 15 seconds. How many batches does A write?",
        [
            Choice(
                0,
                "None",
                "Redis deletes the key at second 10, but it cannot interrupt A, "
                "which is still in the middle of its batch.",
            ),
            Choice(
                1,
                "Only the first",
                "The lease expires at second 10, and A finishes the batch without it. "
                "The next renewal fails, so A stops.",
            ),
            Choice(
                2,
                "More than one",
                "A renewal cannot bring back an expired lease. The script no longer finds "
                "A's token and returns 0.",
            ),
        ],
        _batches_written,
    ),
}
