"""What follows from the measurements that older answers can include. Times are milliseconds."""

import math

from lockcourse.checklist.model.schema import Answers
from lockcourse.ttl.calculation import ttl

SHORT_MS = 1_000
HIGH_LOAD = 0.3
Z99 = 2.326  # the 99th percentile of the standard normal distribution


def work_bound(given: Answers) -> float | None:
    """The enforced time limit, or else the larger of the maximum and twice the 99th percentile."""
    measured = max(given.get("work_max_ms", 0), 2 * given.get("work_p99_ms", 0))
    return given.get("hard_cap_ms", measured) or None


def ttl_ms(given: Answers) -> int | None:
    """A TTL that outlasts the work, a pause, the final write and a round trip to Redis."""
    if (bound := work_bound(given)) is None:
        return None
    return ttl({**given, "work_bound_ms": bound})


def mean_ms(given: Answers) -> float | None:
    """The measured mean, or an estimate: log-normal from two percentiles, exponential from one."""
    if "work_mean_ms" in given or "work_p50_ms" not in given:
        return given.get("work_mean_ms")
    median: float = given["work_p50_ms"]
    if "work_p99_ms" not in given:
        return median / math.log(2)
    sigma = math.log(given["work_p99_ms"] / median) / Z99
    return median * math.exp(min(sigma**2 / 2, 600))  # capped to avoid an overflow


def classes(given: Answers) -> dict[str, str]:
    """The answers to `dur` and `cont` that the measurements imply."""
    found = {}
    if bound := work_bound(given):
        recovery = given.get("recover_ms", 0 if given.get("dur") == "long" else math.inf)
        too_long = ttl_ms(given) > recovery
        found["dur"] = "short" if bound <= SHORT_MS else "long" if too_long else "bounded"
    if (mean := mean_ms(given)) and "arrivals_per_s" in given:
        found["cont"] = "high" if given["arrivals_per_s"] * mean / 1000 >= HIGH_LOAD else "low"
    return found
