"""An importer pauses past its lease, and another takes over."""

from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant

EXPIRE = "UPDATE leases SET expires_at = 1 WHERE expires_at > 0"


class Job:
    status = "dropped"

    def requeue(self, seconds):
        self.status = "requeued"

    def acknowledge(self):
        self.status = "acknowledged"

    release, delete = requeue, acknowledge  # Laravel's names


def setup(lab):
    lab.sql("CREATE TABLE IF NOT EXISTS imported_batches (batch BIGINT)")
    lab.sql("DELETE FROM imported_batches")


def expire(lab):
    lab.sql(EXPIRE)


def insert_batch(worker):
    worker.sql("INSERT INTO imported_batches VALUES (1)")


def run(worker, *job):
    def work(token):
        if not worker.sql("SELECT batch FROM imported_batches"):
            worker.call("fenced_write", worker.db, "import", token, lambda: insert_batch(worker))

    if worker.lab.crashed:
        worker.sql(EXPIRE)  # The retry starts after the crashed holder's lease has expired.
    try:
        ran = worker.call("run_with_lease", worker.db, "import", work, *job)
    except CodeError as error:
        if worker.lab.paused and "was lost" in error.message:
            return "lease lost"
        if worker.lab.crashed and "still locked" in error.message:
            return "timed out"
        raise
    return "done" if ran else "skipped"


def consume(worker):
    job = Job()
    result = run(worker, job)
    if result == "lease lost" and job.status != "acknowledged":
        return result  # The handler raised an error, so the queue redelivers the message.
    expected = "acknowledged" if result == "done" else "requeued"
    return job.status if job.status == expected else "dropped"


def without_lease(worker):
    if not worker.sql("SELECT batch FROM imported_batches"):
        insert_batch(worker)
    return "done"


def check(lab):
    imports = lab.value("SELECT COUNT(*) FROM imported_batches")
    assert imports == 1, f"The batch was imported {imports} times."
    assert "dropped" not in lab.results.values(), "A message was dropped."
    if lab.results["A"] == "lease lost":
        return "A's token is stale, so its write is rejected and the batch is imported once."
    return "The batch is imported once."


case = partial(
    Case,
    check=check,
    setup=setup,
    naive=without_lease,
    symmetric=True,
    timeline_steps=6,
    timeline_expire=expire,
)
CASES = [
    case("requeue", consume, variant="requeue"),
    case("wait", run, variant="wait", constants={"WAIT_SECONDS": 2}),
    case("skip", run, variant="skip"),
    # Sweeping pauses is slow, so test_queues_and_leases.py covers takeovers on the servers.
    case("pause", run, variant="skip", expire=expire, naive=None, databases=["sqlite"]),
]
MUTANTS = [
    Mutant(language, "token = token + 1", "token = 1", case="pause")
    for language in ("python", "php")
]
