"""Compute distribution-free confidence bounds for quantiles and proportions.

All bounds are one-sided at the 95% level and assume independent, identically distributed runs.
Quantiles use order statistics, and proportions use the Clopper-Pearson method. Both are exact, so
they remain valid for small samples.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass

CONFIDENCE = 0.95


@dataclass(frozen=True)
class Quantile:
    """A sample quantile with its confidence bounds.

    Attributes:
        low, high: the bounds, or None if the sample is too small to give one.
        needed: the minimum sample size for an upper bound.
    """

    q: float
    value: float
    low: float | None
    high: float | None
    needed: int

    @property
    def name(self) -> str:
        return f"p{100 * self.q:g}"


def quantile(ordered: Sequence[float], q: float) -> Quantile:
    """Return the nearest-rank `q` quantile of a sorted sample, with its bounds.

    The value of rank r is an upper bound unless at least r values fall below the true quantile.
    That count is binomial, whatever the distribution of the values.
    """
    n = len(ordered)
    value = float(ordered[max(0, math.ceil(round(q * n, 9)) - 1)])
    high = _first_rank(n, lambda rank: binomial_cdf(rank - 1, n, q) >= CONFIDENCE)
    above_low = _first_rank(n, lambda rank: binomial_cdf(rank - 1, n, q) > 1 - CONFIDENCE)
    # The lower bound has the rank just below `above_low`. Ranks are 1-based.
    return Quantile(
        q,
        value,
        float(ordered[above_low - 2]) if above_low >= 2 else None,
        float(ordered[high - 1]) if high <= n else None,
        math.ceil(math.log(1 - CONFIDENCE) / math.log(q)),
    )


def proportion_bounds(hits: int, n: int) -> tuple[float, float]:
    """Return the Clopper-Pearson bounds of a proportion, given `hits` in `n` trials."""
    return 1 - _upper_bound(n - hits, n), _upper_bound(hits, n)


def binomial_cdf(k: int, n: int, p: float) -> float:
    """Return the probability of at most `k` successes in `n` trials with probability `p` each."""
    if k < 0 or k >= n or p in (0, 1):
        return float(k >= n or (k >= 0 and p == 0))
    if k > n * p:  # add up the shorter tail
        return 1 - binomial_cdf(n - k - 1, n, 1 - p)
    log_pmf = (
        math.lgamma(n + 1)
        - math.lgamma(k + 1)
        - math.lgamma(n - k + 1)
        + k * math.log(p)
        + (n - k) * math.log1p(-p)
    )
    term = total = 1.0  # relative to the probability of exactly k
    for j in range(k, 0, -1):
        term *= j / (n - j + 1) * ((1 - p) / p)
        total += term
        if term < 1e-17 * total:  # the remaining terms are negligible
            break
    return math.exp(log_pmf) * total


def _upper_bound(hits: int, n: int) -> float:
    """Find the upper Clopper-Pearson bound by bisection."""
    if hits == n:
        return 1.0
    low, high = hits / n, 1.0
    for _ in range(50):
        middle = (low + high) / 2
        if binomial_cdf(hits, n, middle) > 1 - CONFIDENCE:
            low = middle
        else:
            high = middle
    return high


def _first_rank(n: int, predicate: Callable[[int], bool]) -> int:
    """Find the smallest rank that satisfies a monotonic predicate, or n + 1 if none does."""
    low, high = 1, n + 1
    while low < high:
        middle = (low + high) // 2
        low, high = (low, middle) if predicate(middle) else (middle + 1, high)
    return low
