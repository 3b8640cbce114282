"""Predictions for chapter 03, Lease expiry."""

from __future__ import annotations

from lockcourse import shop
from lockcourse.questions import Choice, Question
from locklab.engine.explore import explore
from locklab.engine.replay import replay, simulate
from locklab.engine.runtime.handles import Lab, Me
from locklab.locks import COMPARE_AND_DELETE

_RENEW = """
if redis.call("GET", KEYS[1]) == ARGV[1] then
    return redis.call("PEXPIRE", KEYS[1], ARGV[2])
end
return 0
"""


def _buy(me: Me, check_first: bool = False) -> bool:
    token = me.token()
    if not me.redis.set("lock:credit", token, nx=True, ex=10):
        return False
    try:
        credit = int(me.redis.get("credit"))
        if check_first and me.redis.get("lock:credit") != token:
            return False
        me.redis.set("credit", credit - shop.PRICE)
        return True
    finally:
        me.redis.eval(COMPARE_AND_DELETE, 1, "lock:credit", token)


def _purchases_and_credit() -> tuple[int, int]:
    outcomes = []

    def record(lab: Lab) -> None:
        outcomes.append((shop.purchases(lab), int(lab.redis.get("credit"))))

    replay(_buy, "A A t B B B B A A", setup=shop.store_credit, check=record)
    return outcomes[-1]


def _check_can_lose_update() -> bool:
    result = explore(
        lambda me: _buy(me, check_first=True),
        pauses=1,
        setup=shop.store_credit,
        check=shop.credit_adds_up,
    )
    return result.counterexample is not None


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
    "03-pause": Question(
        "A reads the credit of 100 and pauses. Its lease expires, and B completes a purchase. "
        "What happens when A resumes?",
        [
            Choice(
                (2, 40),
                "A's purchase succeeds, and 40 is left",
                "That would be the correct balance, but A does not read the credit again. "
                "It subtracts 30 from the 100 that it read before the pause.",
            ),
            Choice(
                (2, 70),
                "A's purchase succeeds, and 70 is left",
                "A does not know that its lease has expired. It writes 100 - 30, "
                "which overwrites B's deduction.",
            ),
            Choice(
                (1, 70),
                "Redis rejects A's write, and 70 is left",
                "To Redis, the lock and the credit are unrelated keys. "
                "It accepts a write from any client, with or without the lock.",
            ),
        ],
        _purchases_and_credit,
    ),
    "03-check": Question(
        "Can buy_with_check still lose an update?",
        [
            Choice(
                False,
                "No, A notices the expiry and stops",
                "A notices an expiry that happens before the check, but not one just after it.",
            ),
            Choice(
                True,
                "Yes, a single pause is enough",
                "The check and the write are separate steps, so the lease can expire between them.",
            ),
        ],
        _check_can_lose_update,
    ),
}
