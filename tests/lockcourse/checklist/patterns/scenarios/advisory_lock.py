"""Two workers create the same report."""

from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


class Job:
    status = "dropped"

    def requeue(self, seconds):
        self.status = "requeued"

    def acknowledge(self):
        self.status = "acknowledged"

    release, delete = requeue, acknowledge  # Laravel's names


def build(worker):
    if not worker.sql("SELECT name FROM reports"):
        worker.sql("INSERT INTO reports VALUES ('daily')")
    return "done"


def run(worker, *job):
    ran = worker.call("run_locked", worker.db, "report", lambda: build(worker), *job)
    return "done" if ran else "skipped"


def consume(worker):
    job = Job()
    expected = "acknowledged" if run(worker, job) == "done" else "requeued"
    return job.status if job.status == expected else "dropped"


def check(lab):
    reports = lab.value("SELECT COUNT(*) FROM reports")
    assert reports == 1, f"The report was created {reports} times."
    assert "dropped" not in lab.results.values(), "A message was dropped."
    return "The report is created once."


case = partial(Case, check=check, naive=build, symmetric=True)
CASES = [
    case("skip", run, variant="skip"),
    case("wait", run, variant="wait"),
    case("requeue", consume, variant="requeue"),
]
MUTANTS = [
    Mutant("python", "pg_try_advisory_lock(", "pg_try_advisory_xact_lock("),
    Mutant("php", "$job->requeue(RETRY_SECONDS)", "$job->acknowledge()"),
]
