"""Two page views both find that a periodic task is due."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def setup(lab):
    lab.sql("INSERT INTO task_times VALUES ('refresh', 0)")


def claim(worker):
    return "started" if worker.call("claim_run", worker.db, "refresh") else "skipped"


def check_then_set(worker):
    if worker.sql("SELECT next_run_at FROM task_times WHERE name = 'refresh'")[0][0] > 0:
        return "skipped"
    worker.sql("UPDATE task_times SET next_run_at = 300 WHERE name = 'refresh'")
    return "started"


def check(lab):
    starts = list(lab.results.values()).count("started")
    # Known limitation: a crash after the claim skips this interval's run.
    assert starts in ((0, 1) if lab.crashed else (1,)), f"The task was started {starts} times."
    return "One request starts the task."


CASES = [Case("due_task", claim, check, setup, naive=check_then_set, symmetric=True)]
MUTANTS = [
    Mutant("python", "cursor.rowcount == 1", "True"),
    Mutant("php", "$update->rowCount() === 1", "true"),
    Mutant("laravel", "> 0", ">= 0"),
    Mutant("django", ", next_run_at__lte=now", ""),
]
