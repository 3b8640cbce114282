"""Every formula, with numbers computed by hand."""

import pytest

from locklab.decision import Page, decide


@pytest.fixture
def answers():
    return lambda scenario, **more: Page(scenario).answers | more


def values(answers, id, **numbers):
    return {p.id: p.value for p in decide(answers(id, **numbers)).parameters}


def parameter(answers, name, id, **numbers):
    return next(p for p in decide(answers(id, **numbers)).parameters if p.id == name)


REPORT = {
    "work_p99_ms": 40_000,
    "work_max_ms": 70_000,
    "pause_ms": 10_000,
    "final_write_p99_ms": 2_000,
}


def test_ttl_and_deadline_for_a_report_job(answers):
    """p99 40 s, max 70 s, pause 10 s, final write 2 s: bound 80 s, TTL 92 / 0.99 = 92.93 s."""
    found = values(answers, "S01", **REPORT)
    assert found["work_bound_ms"] == 80_000
    assert found["ttl_ms"] == 92_930  # 92,929.29 rounded up
    assert found["holder_deadline_ms"] == 90_000  # 92,930 x 0.99 - 2,000 = 90,000.7
    capped = values(answers, "S01", **REPORT, hard_cap_ms=60_000)
    assert (capped["work_bound_ms"], capped["ttl_ms"]) == (60_000, 72_728)  # 72,000 / 0.99


def test_the_work_bound_is_the_maximum_if_that_exceeds_twice_p99(answers):
    assert values(answers, "S01", work_p99_ms=300, work_max_ms=700)["work_bound_ms"] == 700


def test_the_ttl_includes_the_redis_round_trip(answers):
    assert values(answers, "S01", hard_cap_ms=980, redis_p999_ms=10)["ttl_ms"] == 1_000


def test_assumed_and_missing_inputs_are_listed(answers):
    ttl = parameter(answers, "ttl_ms", "S01", hard_cap_ms=99)
    assert ttl.value == 100
    assert ttl.assumed == ("pause_ms", "final_write_p99_ms", "redis_p999_ms")
    open_ = parameter(answers, "ttl_ms", "S01")
    assert (open_.value, open_.missing, open_.shown) == (None, ("work_bound_ms",), "open")


RENEWED = {"recover_ms": 30_000, "redis_p999_ms": 500, "final_write_p99_ms": 1_000}


def test_renewal_timings(answers):
    """TTL 30 s, timeout 0.5 s, final write 1 s: renew every 10, stop at 28.7, tolerate 18.2."""
    found = values(answers, "S16", **RENEWED)
    assert found["ttl_ms"] == 30_000
    assert found["renew_every_ms"] == 10_000
    assert found["stop_after_ms"] == 28_700
    assert found["client_timeout_ms"] == 500
    assert found["tolerated_pause_ms"] == 18_200


def test_the_number_of_renewals_is_bounded(answers):
    found = values(answers, "S16", **RENEWED, hard_cap_ms=95_000)
    assert found["max_renewals"] == 10  # 95 / 10, rounded up


def test_a_tolerated_pause_that_is_too_short_is_noted(answers):
    tolerated = parameter(answers, "tolerated_pause_ms", "S16", **RENEWED, pause_ms=20_000)
    assert tolerated.notes == ("pause_too_long",)


def test_the_client_times_out_long_before_the_ttl(answers):
    found = values(answers, "S01", hard_cap_ms=990, redis_p999_ms=200)
    assert found["ttl_ms"] == 1_203  # 1,190 / 0.99 = 1,202.02
    assert found["client_timeout_ms"] == 121  # 120.3 rounded up


def test_a_ttl_that_delays_crash_recovery_is_noted(answers):
    ttl = parameter(answers, "ttl_ms", "S06", hard_cap_ms=990, recover_ms=900)
    assert ttl.notes == ("blocks_too_long",)


def test_load_and_busy_share(answers):
    """0.5/s x 2 s: load 1, so half of the attempts fail and a queue grows without bound."""
    found = values(answers, "S01", arrivals_per_s=0.5, work_mean_ms=2_000)
    assert (found["load"], found["busy_share"]) == (1, 0.5)
    assert values(answers, "S01", arrivals_per_s=0.3, work_mean_ms=1_000)[
        "busy_share"
    ] == pytest.approx(0.2308, abs=1e-4)
    wait = parameter(answers, "queue_wait_ms", "S12", arrivals_per_s=0.5, work_mean_ms=2_000)
    assert (wait.value, wait.notes) == (None, ("no_end",))


def test_mean_and_worst_queue_wait(answers):
    """Load 0.5, 100 ms each: 0.5 x 100 / 0.5 = 100 ms. Five workers, p99 300 ms: 4 x 300."""
    found = values(answers, "S12", arrivals_per_s=5, work_mean_ms=100, work_p99_ms=300, workers=5)
    assert found["queue_wait_ms"] == 100
    assert found["worst_wait_ms"] == 1_200


def test_the_wait_limit(answers):
    """2,000 - 300 - 50 = 1,650; with a pool of 20 and 5 x 0.5 conflicts: 2 / 2.5 = 0.8 s."""
    numbers = {"caller_deadline_ms": 2_000, "work_p99_ms": 300, "final_write_p99_ms": 50}
    assert values(answers, "S03", **numbers)["wait_limit_ms"] == 1_650
    crowd = {"arrivals_per_s": 5, "work_mean_ms": 100, "pool": 20}
    assert values(answers, "S03", **numbers, **crowd)["wait_limit_ms"] == 800


def test_no_time_to_wait_is_noted(answers):
    limit = parameter(answers, "wait_limit_ms", "S03", caller_deadline_ms=200, work_p99_ms=300)
    assert (limit.value, limit.notes) == (0, ("no_time_to_wait",))


def test_retries_with_full_jitter(answers):
    """50 ms doubling up to 1 s, half of each on average: six sleeps take 1,275 ms."""
    six = {"caller_deadline_ms": 1_285, "work_p99_ms": 10}
    found = values(answers, "S03", **six)
    assert found["wait_limit_ms"] == 1_275
    assert (found["retry_base_ms"], found["retry_cap_ms"], found["retry_attempts"]) == (
        50,
        1_000,
        6,
    )
    five = values(answers, "S03", caller_deadline_ms=1_284, work_p99_ms=10)
    assert five["retry_attempts"] == 5


@pytest.mark.parametrize(
    ("rate", "tries", "notes"),
    [(0.2, 1.25, ()), (0.5, 2, ("too_many_tries",)), (2, None, ("no_end",))],
)
def test_optimistic_attempts(answers, rate, tries, notes):
    """A concurrent write forces a retry, so the expected attempts are 1 / (1 - load)."""
    answers = answers("S19", arrivals_per_s=rate, work_mean_ms=1_000)
    found = {p.id: p for p in decide(answers).instead("D04").parameters}["optimistic_attempts"]
    assert (found.value, found.notes) == (tries, notes)


def test_retries_end_before_the_idempotency_key_expires(answers):
    """A key that is retained for 15 minutes allows retries for 13.5 minutes."""
    found = values(answers, "S02", key_retention_ms=900_000)
    assert found["retry_horizon_ms"] == 810_000
    assert found["own_key_retention_ms"] == 72 * 3_600_000
    month = values(answers, "S02", key_retention_ms=30 * 86_400_000, pause_ms=5_000)
    assert month["own_key_retention_ms"] == 27 * 86_400_000 + 5_000


def test_the_visibility_timeout_exceeds_the_work(answers):
    assert values(answers, "S12", hard_cap_ms=960, pause_ms=30)["visibility_ms"] == 1_000


def test_transactions_are_short(answers):
    assert values(answers, "S13")["transaction_limit_ms"] == 1_000


@pytest.mark.parametrize(
    ("numbers", "dur"),
    [
        ({"hard_cap_ms": 1_000}, "short"),
        ({"hard_cap_ms": 1_001}, "bounded"),
        ({"work_p99_ms": 500}, "short"),
        ({"work_p99_ms": 501}, "bounded"),
        ({"hard_cap_ms": 9_900, "recover_ms": 10_000}, "bounded"),
        ({"hard_cap_ms": 9_901, "recover_ms": 10_000}, "long"),
    ],
)
def test_duration_categories(numbers, dur):
    assert decide(numbers).used.values["dur"] == dur


@pytest.mark.parametrize(("rate", "cont"), [(0.29, "low"), (0.3, "high")])
def test_contention_categories(rate, cont):
    used = decide({"arrivals_per_s": rate, "work_mean_ms": 1_000}).used
    assert used.values["cont"] == cont


@pytest.mark.parametrize(("rate", "saturated"), [(0.79, False), (0.8, True)])
def test_a_saturated_key_gets_a_warning(rate, saturated):
    warnings = decide({"arrivals_per_s": rate, "work_mean_ms": 1_000}).warnings
    assert ("W09_SATURATED_KEY" in warnings) == saturated


def test_a_parameter_is_shown_with_its_formula(answers):
    decision = decide(answers("S01", hard_cap_ms=99, pause_ms=0, redis_p999_ms=1))
    line = decision.explanation.parameter(decision.parameters[1])
    assert line == (
        "ttl_ms: 102 ms = (work_bound_ms + pause_ms + final_write_p99_ms + redis_p999_ms) "
        "/ (1 - 0.01) (assumed 0: final_write_p99_ms)"
    )
