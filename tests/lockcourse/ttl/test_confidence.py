"""The statistics match known values and reach their stated coverage on seeded samples."""

import math
from fractions import Fraction

import numpy as np
import pytest

from lockcourse.ttl.confidence import binomial_cdf, proportion_bounds, quantile


@pytest.mark.slow
@pytest.mark.parametrize(
    ("k", "n", "p"),
    [
        (0, 1, 0.5),
        (3, 10, 0.3),
        (49, 50, 0.99),
        (7, 7, 0.2),
        (295, 300, 0.99),
        (0, 2000, 0.001),
        (1000, 2000, 0.5),
        (-1, 5, 0.5),
        (2, 5, 0),
        (4, 5, 1),
    ],
)
def test_the_binomial_distribution_is_exact(k, n, p):
    q = Fraction(p)
    exact = sum(math.comb(n, j) * q**j * (1 - q) ** (n - j) for j in range(k + 1))
    assert binomial_cdf(k, n, p) == pytest.approx(float(exact), rel=1e-9)


def test_proportion_bounds_match_clopper_pearson():
    # These one-sided 95% limits are the ends of the textbook two-sided 90% interval.
    assert proportion_bounds(5, 20) == pytest.approx((0.10408, 0.45558), abs=1e-5)
    assert proportion_bounds(0, 10) == pytest.approx((0, 0.25887), abs=1e-5)
    assert proportion_bounds(20, 20) == pytest.approx((0.05 ** (1 / 20), 1))


def test_zero_in_2000_matches_the_rule_of_three():
    low, high = proportion_bounds(0, 2_000)
    assert low == 0 and high == pytest.approx(3 / 2_000, rel=0.003)


@pytest.mark.parametrize(("q", "needed"), [(0.5, 5), (0.95, 59), (0.99, 299), (0.999, 2_995)])
def test_minimum_sample_size_for_an_upper_bound(q, needed):
    enough, fewer = np.arange(1.0, needed + 1), np.arange(1.0, needed)
    assert quantile(enough, q).high == needed
    assert quantile(fewer, q).high is None and quantile(fewer, q).needed == needed


def test_the_ranks_match_published_tables():
    found = quantile(np.arange(1.0, 101), 0.5)  # Conover, table of the binomial distribution
    assert (found.value, found.low, found.high) == (50, 42, 59)
    assert found.name == "p50" and quantile(np.arange(1.0, 101), 0.999).name == "p99.9"


@pytest.mark.slow
@pytest.mark.parametrize("q", [0.5, 0.95, 0.99])
def test_quantile_bounds_have_95_percent_coverage(q):
    random = np.random.default_rng(11)
    truth = np.exp(5 + 0.8 * {0.5: 0, 0.95: 1.6448536, 0.99: 2.3263479}[q])
    samples = [quantile(np.sort(random.lognormal(5, 0.8, 400)), q) for _ in range(800)]
    below = np.mean([found.high >= truth for found in samples])
    above = np.mean([found.low <= truth for found in samples])
    assert below > 0.935 and above > 0.935  # 0.95 minus the sampling error for n = 800
    assert below < 0.985 and above < 0.985, "limits that nearly always hold are too wide"


def test_proportion_bounds_have_95_percent_coverage():
    random = np.random.default_rng(12)
    seen = [int(hits) for hits in random.binomial(300, 0.02, 1_500)]
    known = {hits: proportion_bounds(hits, 300) for hits in set(seen)}
    limits = [known[hits] for hits in seen]
    assert np.mean([low <= 0.02 for low, _ in limits]) > 0.94
    assert np.mean([high >= 0.02 for _, high in limits]) > 0.94
