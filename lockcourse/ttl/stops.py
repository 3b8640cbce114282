"""The TTLs that a slider under the histogram offers, and what each of them costs."""

from lockcourse.locks import SHORTEST_TTL_MS
from lockcourse.ttl.calculation import Row, TtlChoice, ttl
from lockcourse.ttl.histogram import Histogram, format_time, recommendation


class Stops:
    """The slider's positions, one for each edge of the histogram's bars.

    Attributes:
        ttls_ms: the TTL at each position. The recommended one is among them.
        initial_ms: the TTL nearest to the p99, which is a tempting but poor choice.
        shortest_ms: the TTL to use for any position below it, which leaves no time for work.
    """

    def __init__(self, choice: TtlChoice) -> None:
        self.ttls_ms = list(Histogram(choice).edges)
        self.ttls_ms[self.ttls_ms.index(self._nearest(choice.ttl_ms))] = choice.ttl_ms
        self.initial_ms = self._nearest(choice.numbers["work_p99_ms"])
        self.shortest_ms = max(SHORTEST_TTL_MS, ttl({**choice.numbers, "work_bound_ms": 1}))

    def _nearest(self, ms: float) -> int:
        return min(self.ttls_ms, key=lambda stop: abs(stop - ms))


def describe_costs(row: Row, choice: TtlChoice) -> str:
    """Describe both costs of a TTL, in HTML."""

    def per_day(count: float) -> str:
        return f"{count:,.0f}" if count >= 10 else f"{count:.2g}"

    sample, wait = f"{len(choice.durations):,} measured runs", format_time(row.ttl_ms)
    if row.expired_runs:
        expiries = (
            f"<b>Leases that expire too early: about {per_day(row.expiries_per_day)} a day</b> "
            f"({row.expired_runs:,} of the {sample})."
        )
    else:
        expiries = (
            f"<b>Leases that expire too early: none in the {sample}</b>, "
            f"but up to {per_day(row.expiries_per_day_high)} a day could go unseen."
        )
    limit = choice.numbers["recover_ms"]
    comparison = "more than" if row.ttl_ms > limit else "within"
    return (
        f"{expiries}<br>"
        f"<b>Wait after a crash: up to {wait}</b>, {comparison} the limit of {format_time(limit)}."
        f"<br>Recommended TTL: {recommendation(choice)}."
    )
