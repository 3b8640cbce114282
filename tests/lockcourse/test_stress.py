"""The stress test finds the bugs that its delays can reach, and only those."""

import math

import pytest

from labkit import LabkitError
from lockcourse import shop
from lockcourse.exercises.ch09 import checkout, credit_adds_up, customer
from lockcourse.stress import stress_test


def failures(worker, delay_ms):
    return stress_test(
        worker, setup=customer, check=credit_adds_up, runs=500, mean_delay_ms=delay_ms
    )


@pytest.mark.slow
def test_a_stale_write_needs_long_delays():
    assert failures(checkout(check_version=False), 20) == 0
    assert failures(checkout(check_version=False), 5_000) > 0
    assert failures(checkout(), 5_000) == 0


def test_an_unlocked_update_is_lost_in_half_of_the_runs():
    def buy(me):
        return me.redis.set("credit", int(me.redis.get("credit")) - 30)

    failed = stress_test(
        buy, setup=shop.store_credit, check=shop.credit_adds_up, runs=1_000, mean_delay_ms=1
    )
    assert 450 < failed < 550


@pytest.mark.parametrize("delay_ms", [0, -1, math.nan])
def test_rejects_an_invalid_delay(delay_ms):
    with pytest.raises(LabkitError, match="greater than 0"):
        failures(checkout(), delay_ms)
