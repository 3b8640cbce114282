"""Predictions for chapter 00."""

from lockcourse import shop
from lockcourse.questions import Choice, Question
from locklab.engine.replay import replay
from locklab.engine.runtime.handles import Me


def buy_with_decrby(me: Me) -> bool:
    if int(me.redis.get("credit")) < shop.PRICE:
        return False
    me.redis.decrby("credit", shop.PRICE)
    return True


def _lowest_credit() -> int:
    """Let all four workers check the credit first, so that all four subtract."""
    trace = replay(buy_with_decrby, "A B C D A B C D", workers="ABCD", setup=shop.store_credit)
    return int(trace.steps[-1].transition.after["credit"].value)


QUESTIONS = {
    "00-four-workers": Question(
        "The credit starts at 100, and four workers run buy_with_decrby. How low can it go?",
        [
            Choice(
                10,
                "To 10, because the fourth worker finds too little credit",
                "That is true only if the fourth worker reads after the other three have paid.",
            ),
            Choice(
                0,
                "To 0, because DECRBY stops at zero",
                "Redis does not know that the number is a credit, so DECRBY goes below zero.",
            ),
            Choice(
                -20,
                "To -20, because all four purchases succeed",
                "A worker can pass the check, and subtract after another has spent the credit.",
            ),
        ],
        _lowest_credit,
    ),
}
