"""Two requests find a stale cache entry, or none. Z reads it afterwards."""

from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant


def setup(lab):
    is_serialized = lab.language in ("laravel", "symfony")
    lab.redis.set("ranking", 's:3:"old";' if is_serialized else "old")


def compute(worker, *symfony_arguments):
    worker.effect("Compute the value")
    return "new"


def fetch(worker):
    return worker.call("get_or_refresh", worker.redis, "ranking", partial(compute, worker))


def without_lock(worker):
    if not worker.redis.get("fresh:ranking"):
        worker.redis.set("ranking", compute(worker))
        worker.redis.set("fresh:ranking", 1, ex=300)
    return "new"


def check(previous, lab):
    count = len(lab.effects)
    assert count in ((1, 2) if lab.crashed else (1,)), f"The value was computed {count} times."
    assert set(lab.results.values()) <= {previous, "new"}, "A request got no value."
    assert lab.results["Z"] == "new", "A later request still gets the old value."
    assert all(kind != "sleep" for _, kind, *_ in lab.trace), "A request waited."
    return "The value is computed once, and no request waits."


def read_later(worker):
    worker.lab.advance(61)  # A crashed worker's lock has expired by then.
    return fetch(worker)


def report_failure(worker):
    try:
        failure = None if worker.lab.language == "laravel" else False
        worker.call("get_or_refresh", worker.redis, "ranking", lambda: failure)
    except CodeError:
        return "failed"


def check_failure(lab):
    assert "old" in lab.redis.get("ranking"), "A failure replaced the old value."
    return "The caller gets an error."


CASES = [
    Case(
        "stale",
        fetch,
        partial(check, "old"),
        setup,
        naive=without_lock,
        symmetric=True,
        timeline_steps=3,
        finish=read_later,
    ),
    Case("missing", fetch, partial(check, None), symmetric=True, finish=read_later),
    Case(
        "failure",
        report_failure,
        check_failure,
        workers="A",
        setup=setup,
        languages=["python", "php", "laravel"],
    ),
]
FALSE_IS_VALID = ["get_or_refresh"]  # Laravel and Symfony can cache false.
MUTANTS = [
    Mutant("python", "if value is None or not is_fresh:", "if True:"),
    Mutant("php", "'nx', ", ""),
    Mutant("laravel", "$lock->get()", "true"),
    Mutant("php", "!is_string($value)", "false", case="failure"),
    Mutant("laravel", "$compute() ?? throw", "$compute();", case="failure"),
    Mutant("symfony", "!$marker->isHit()", "true"),
]
