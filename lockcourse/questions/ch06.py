"""Predictions for chapter 06, Contention."""

from lockcourse.bugs.contention import Contention, contend
from lockcourse.questions import Choice, Question


def _sale(budget_ms: int) -> Contention:
    return contend(arrivals_per_s=8, hold_ms=110, workers=8, ttl_ms=10_000, budget_ms=budget_ms)


def _percent_lost() -> int:
    sale = _sale(0)
    return round(10 * sale.gave_up / sale.arrivals) * 10


def _effect_of_retries() -> str:
    before, after = _sale(0), _sale(10_000)
    if after.gave_up > before.gave_up / 10:
        return "no help"
    return "slower" if after.other_waits.p95 > before.other_waits.p95 else "free"


QUESTIONS = {
    "06-sale": Question(
        "Eight checkouts arrive per second, and the lock can serve nine. How many find it busy?",
        [
            Choice(
                0,
                "Almost none",
                "That would require evenly spaced arrivals. "
                "Customers arrive at random, often close together.",
            ),
            Choice(
                50,
                "About half",
                "Even though the lock has enough capacity, a checkout is "
                "lost whenever it happens to arrive during another one.",
            ),
            Choice(
                90,
                "About nine in ten",
                "The lock would be busy that often if every checkout "
                "ran. Rejected checkouts never hold it, which leaves room for others.",
            ),
        ],
        _percent_lost,
    ),
    "06-retry": Question(
        "Each checkout now retries for up to 10 seconds. What happens?",
        [
            Choice(
                "free",
                "Almost all checkouts succeed, and other pages are unaffected",
                "Page views need no lock, but they do need a worker, and most workers "
                "are now asleep between retries.",
            ),
            Choice(
                "no help",
                "About as many checkouts fail as before",
                "Without retries, the lock was free about half the time. "
                "Retries put that time to use.",
            ),
            Choice(
                "slower",
                "Almost all checkouts succeed, but other pages slow down",
                "Retries use the gaps between checkouts. However, each sleeping request "
                "occupies a worker, so page views have to wait for a free one.",
            ),
        ],
        _effect_of_retries,
    ),
}
