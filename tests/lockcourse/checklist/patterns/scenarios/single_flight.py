"""Two requests miss the same cache entry."""

from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant


def compute(worker, *symfony_arguments):
    worker.effect("Compute the value")
    return "top ten"


def fetch(worker):
    return worker.call("get_or_compute", worker.redis, "ranking", partial(compute, worker))


def fetch_or_time_out(worker):
    try:
        return fetch(worker)
    except CodeError as error:
        if "Timed out" not in error.message and error.name != "LockTimeoutException":
            raise
        return "timed out"


def without_lock(worker):
    if (value := worker.redis.get("ranking")) is None:
        value = compute(worker)
        worker.redis.set("ranking", value, ex=300)
    return value


def check(lab):
    count = len(lab.effects)
    allowed = (1, 2) if lab.crashed or lab.paused else (1,)
    assert count in allowed, f"The value was computed {count} times."
    assert set(lab.results.values()) == {"top ten"}, "A request did not get the value."
    assert not lab.redis.exists("lock:ranking"), "The lock was never released."
    return "The value is computed once, and both requests receive it."


def check_timeout(lab):
    assert lab.results == {"A": "timed out"} and not lab.effects
    return "The request stops waiting at its deadline."


def report_failure(worker):
    try:
        worker.call("get_or_compute", worker.redis, "ranking", lambda: False)
    except CodeError:
        return "failed"


def check_failure(lab):
    assert not lab.redis.exists("ranking"), "A failure was cached as an empty value."
    return "The caller gets an error."


CASES = [
    Case(
        "miss",
        fetch,
        check,
        naive=without_lock,
        symmetric=True,
        timeline_steps=3,
        constants={"TTL_SECONDS": 60, "WAIT_SECONDS": 90},
        expire=lambda lab: lab.advance(61),
    ),
    Case(
        "deadline",
        fetch_or_time_out,
        check_timeout,
        workers="A",
        constants={"WAIT_SECONDS": 0},
        setup=lambda lab: lab.redis.set("lock:ranking", "other"),
    ),
    Case(
        "failure",
        report_failure,
        check_failure,
        workers="A",
        languages=["python", "php"],
    ),
]
FALSE_IS_VALID = ["get_or_compute"]  # Laravel and Symfony can cache false.
MUTANTS = [
    Mutant("python", "if value is None:", "if True:"),
    Mutant("php", "'nx', ", ""),
    Mutant("laravel", '"lock:$key"', "bin2hex(random_bytes(16))"),
    Mutant("php", "!is_string($value)", "false", case="failure"),
    Mutant("symfony", "return $cache->get($key, $compute, beta: 0)", "return $compute()"),
    Mutant("symfony", "$lock->acquire()", "true"),
]
