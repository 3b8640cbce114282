"""The contention model, checked against the simulator and queueing theory, and its report."""

import random

import pytest

from labkit.contention import contend
from lockcourse.bugs.contention import Job, Pool, load
from lockcourse.locks import Acquired, CompareAndDelete
from lockcourse.locks.retries import tries
from locklab import LabkitError, simulate

pytestmark = pytest.mark.slow

# -- the simulator ---------------------------------------------------------------------------------

#: Each job's arrival time and duration, in ms. No two events coincide, because the simulator
#: would break the tie by worker name.
JOBS = {
    "far apart": [(0, 50), (70, 50), (200, 10)],
    "a rush": [(0, 130), (11, 20), (23, 45), (37, 60), (59, 8), (401, 30)],
    "longer than the lease": [(0, 350), (10, 90), (150, 40), (333, 250)],
}


def mean_wait_ms(arrivals_per_s: float, hold_ms: float, spread: float = 1.0) -> float | None:
    """Return the mean wait in an M/G/1 queue, or None if the queue grows without bound.

    Args:
        hold_ms: the mean hold time.
        spread: its coefficient of variation: 0 for constant, 1 for exponential hold times.
    """
    utilization = load(arrivals_per_s, hold_ms)
    return (
        None
        if utilization >= 1
        else utilization * hold_ms * (1 + spread**2) / (2 * (1 - utilization))
    )


def refused_share(arrivals_per_s: float, hold_ms: float) -> float:
    """Return the fraction of fail-fast requests that find the lock busy (Erlang B)."""
    utilization = load(arrivals_per_s, hold_ms)
    return utilization / (1 + utilization)


def modelled(jobs, *, ttl_ms, **policy):
    """When each job gets the lock, in the model; None if it goes away."""
    all_jobs = [Job(comes, work) for comes, work in jobs]
    own = {id(job): random.Random(letter) for letter, job in zip("ABCDEF", all_jobs, strict=False)}
    pool = Pool(
        slots=99,
        ttl_ms=ttl_ms,
        jitter=lambda job: own[id(job)].random(),
        **{"budget_ms": 0, "queue": False} | policy,
    )
    pool.run(all_jobs)
    return [job.started_ms for job in all_jobs]


def asks(comes, work, *, ttl_ms, budget_ms):
    def worker(me):
        me.redis.ping()  # a new connection draws random numbers, too
        me.sleep(comes / 1000)
        random.seed(me.name)  # the worker's own generator, as the model's for this job
        lock = CompareAndDelete(me.redis, "lock", ttl_ms=ttl_ms, token=me.token)
        for _ in tries(budget_ms=budget_ms) if budget_ms else (1,):
            got = lock.acquire()
            if isinstance(got, Acquired):
                me.event("began")
                me.work(work / 1000)
                lock.release(got.grant)
                return

    return worker


def began(trace, letters):
    at = {
        turn.worker: step.at_ms
        for step in trace.steps
        for turn in step.transition.turns
        if any(event.name == "began" for event in turn.events)
    }
    return [at.get(letter) for letter in letters]


@pytest.mark.parametrize("jobs", JOBS.values(), ids=JOBS)
@pytest.mark.parametrize(("budget_ms", "ttl_ms"), [(0, 100), (150, 1_000), (1_000, 100)])
def test_start_times_match_the_simulator(jobs, budget_ms, ttl_ms):
    workers = {
        letter: asks(*job, ttl_ms=ttl_ms, budget_ms=budget_ms)
        for letter, job in zip("ABCDEF", jobs, strict=False)
    }
    on_the_machine = began(simulate(workers), workers)
    assert modelled(jobs, ttl_ms=ttl_ms, budget_ms=budget_ms) == on_the_machine


@pytest.mark.parametrize("jobs", JOBS.values(), ids=JOBS)
def test_a_queue_matches_a_single_simulated_consumer(jobs):
    def comes(at, work):
        def request(me):
            me.sleep(at / 1000)
            me.redis.rpush("jobs", work)

        return request

    def one_after_the_other(me):
        for number in range(len(jobs)):
            _, work = me.redis.blpop("jobs", timeout=10)
            me.note(f"begins {number}")
            me.work(int(work) / 1000)

    workers = {letter: comes(*job) for letter, job in zip("ABCDEF", jobs, strict=False)}
    trace = simulate(workers | {"Q": one_after_the_other})
    starts = [step.at_ms for step in trace.steps for note in step.notes if "begins" in note]
    assert modelled(jobs, ttl_ms=10_000, queue=True) == starts


# -- queueing theory -------------------------------------------------------------------------------

LONG = {"seconds": 2_000, "workers": 1_000, "others_per_s": 0, "ttl_ms": 1_000_000}


@pytest.mark.parametrize(("hold_ms", "spread"), [(50, 1), (75, 0)])
def test_mean_queue_wait_matches_the_formula(hold_ms, spread):
    found = contend(hold_ms=hold_ms, spread=spread, queue=True, **LONG)
    assert found.waits.mean == pytest.approx(mean_wait_ms(8, hold_ms, spread), rel=0.05)
    assert found.gave_up == 0


def test_fail_fast_rejection_rate_matches_the_formula():
    found = contend(hold_ms=100, budget_ms=0, **LONG)
    assert found.gave_up / found.arrivals == pytest.approx(refused_share(8, 100), rel=0.02)


@pytest.mark.parametrize(("load", "spread"), [(0.1, 0), (0.9, 1)])
@pytest.mark.parametrize(("hold_ms", "least", "most"), [(50, 2, 14), (1_000, 1, 2)])
def test_retrying_waits_longer_than_queueing(hold_ms, least, most, load, spread):
    """Backoff leaves the lock idle, which matters most when hold times are short."""
    setting = LONG | {
        "hold_ms": hold_ms,
        "arrivals_per_s": load * 1_000 / hold_ms,
        "seconds": 8 * hold_ms / load,
        "spread": spread,
    }
    asking = contend(budget_ms=600_000, **setting).waits.mean
    assert least < asking / contend(queue=True, **setting).waits.mean < most


def test_the_queue_formula_does_not_cover_saturation_or_retries():
    assert mean_wait_ms(8, 125) is None, "at a load of 1 the line only grows"
    line, retries = (
        contend(hold_ms=75, **LONG, **policy)
        for policy in ({"queue": True}, {"budget_ms": 600_000})
    )
    assert retries.waits.mean > 1.5 * line.waits.mean, "the lock is free, and they are all asleep"


# -- the report ------------------------------------------------------------------------------------


def test_a_longer_retry_budget_starves_unrelated_requests():
    runs = [contend(hold_ms=110, budget_ms=budget) for budget in (0, 500, 2_000, 10_000)]
    assert [run.gave_up for run in runs] == sorted((run.gave_up for run in runs), reverse=True)
    assert [run.waiting for run in runs] == sorted(run.waiting for run in runs)
    assert runs[0].other_waits.p95 == 0 and runs[-1].other_waits.p95 > 1_000
    assert contend(hold_ms=110, queue=True).other_waits.p95 == 0


def test_the_result_is_deterministic_and_summarized():
    found = contend(hold_ms=110, budget_ms=10_000)
    contend.__globals__["_run"].cache_clear()
    again = contend(hold_ms=110, budget_ms=10_000)
    assert found == again and found is not again
    assert str(found).startswith("Utilization: 88%. Of 480 requests for the lock, 478 completed")
    assert "6.0 of 8 workers were waiting" in str(found)
    assert "The lock is overloaded." in str(contend(hold_ms=150))
    assert "The lease expired during" in str(contend(hold_ms=300))
    assert "lock never waited" in str(contend(budget_ms=0))


def test_every_request_is_accounted_for_and_the_pool_size_is_respected():
    for policy in ({"budget_ms": 0}, {"budget_ms": 3_000}, {"queue": True}):
        found = contend(hold_ms=140, workers=4, **policy)
        assert found.arrivals == found.done + found.gave_up == 480
        assert max(map(sum, found.busy)) <= 4
        assert all(min(both) >= 0 for both in found.busy)


@pytest.mark.parametrize(
    ("setting", "part"),
    [
        ({"budget_ms": None}, "budget_ms=None: the retry budget must be a number"),
        ({"budget_ms": float("inf")}, "the retry budget must be a number from 0 to 600,000"),
        ({"budget_ms": -1}, "0 means fail fast"),
        ({"arrivals_per_s": 0}, "the arrival rate must be a number from 0.01 to 100 per second."),
        ({"hold_ms": "100"}, "hold_ms='100': the mean hold time must be a number"),
        ({"workers": True}, "the pool size must be a number from 1"),
        ({"retries": 5}, "no setting 'retries'. Use: arrivals_per_s, hold_ms, budget_ms, "),
    ],
)
def test_an_invalid_setting_gives_a_clear_error(setting, part):
    with pytest.raises(LabkitError) as error:
        contend(**setting)
    assert part in str(error.value)
