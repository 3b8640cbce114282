"""Two servers start the same scheduled job."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant

PERIOD = 300


def run(worker):
    def work():
        worker.effect("Build the next report" if worker.name == "Z" else "Build the report")

    if worker.lab.language == "laravel":
        return worker.call("run_scheduler", "scheduleReport", work)
    fired_at = int(worker.lab.now) + (worker.name == "B")
    if worker.lab.language == "python":
        has_run = worker.call("run_once_per_slot", worker.redis, "report", fired_at, PERIOD, work)
    elif has_run := worker.call("claim_slot", worker.redis, "report", fired_at, PERIOD):
        work()
    return "done" if has_run else "skipped"


def run_next_slot(worker):
    worker.sleep(PERIOD)
    run(worker)


def with_ordinary_lock(worker):
    if worker.redis.set("lock:report", worker.name, nx=True, ex=60):
        worker.effect("Build the report")
        worker.redis.delete("lock:report")


def check(lab):
    runs = lab.effects.count("Build the report")
    # Known limitation: a crash skips the slot.
    assert runs in ((0, 1) if lab.crashed else (1,)), f"The job ran {runs} times in one slot."
    assert all(lab.redis.ttl(key) != -1 for key in lab.redis.keys("*")), "A key never expires."
    return "The job runs once in this slot."


def check_next_slot(lab):
    assert lab.effects.count("Build the next report") == 1, "The next slot was skipped."
    return check(lab)


def report_failure(worker):
    try:
        worker.call("run_once_per_slot", worker.redis, "report", 0, PERIOD, lambda: False)
    except CodeError:
        return "failed"


def check_failure(lab):
    assert lab.crashed or lab.results["A"] == "failed", "Failed work counted as a success."
    return "The caller gets an error."


CASES = [
    Case("one slot", run, check, naive=with_ordinary_lock, symmetric=True),
    Case("next slot", run, check_next_slot, workers="A", finish=run_next_slot),
    Case("failure", report_failure, check_failure, workers="A", languages=["python"]),
]
EXITS_AFTER_AN_ERROR = ["php"]  # A cron command, which never uses its connection again.
MUTANTS = [
    Mutant("python", ":{slot}", "", case="next slot"),
    Mutant("php", "'nx', ", ""),
    Mutant("laravel", "->onOneServer()", "->withoutOverlapping()"),
    Mutant("python", "is False", "is ...", case="failure"),
    Mutant("symfony", "autoRelease: false", "autoRelease: true"),
]
