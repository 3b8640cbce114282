"""Two workers take tasks from one table."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant, Retry


def setup(lab):
    lab.sql("INSERT INTO tasks (id, payload) VALUES (1, 'a'), (2, 'b')")


def process(worker, payload):
    task_id = 1 if payload.startswith("a") else 2
    worker.sql(f"UPDATE tasks SET payload = '{payload} processed' WHERE id = {task_id}")
    return payload


def take_task(worker):
    taken = []
    worker.lab.advance(60)  # A task that has failed is due again.
    worker.call(
        "process_next_task", worker.db, lambda payload: taken.append(process(worker, payload))
    )
    return f"task {taken[0]}" if taken else "no task"


def without_lock(worker):
    task_id, payload = worker.sql(
        "SELECT id, payload FROM tasks WHERE done = 0 ORDER BY id LIMIT 1"
    )[0]
    process(worker, payload)
    worker.sql(f"UPDATE tasks SET done = 1 WHERE id = {task_id}")
    return f"task {payload}"


def check(lab):
    assert lab.results["A"] != lab.results["B"], "Both workers processed the same task."
    tasks = lab.sql("SELECT payload, done FROM tasks ORDER BY id")
    assert tasks == [("a processed", 1), ("b processed", 1)], "A task was lost or repeated."
    return "Each task is processed once."


CASES = [
    Case("two_tasks", take_task, check, setup, naive=without_lock, symmetric=True, timeline_steps=3)
]
MUTANTS = [
    Mutant("python", " FOR UPDATE SKIP LOCKED", "", "postgresql"),
    Mutant("php", " FOR UPDATE SKIP LOCKED", "", "postgresql"),
    Mutant("laravel", "->lock('FOR UPDATE SKIP LOCKED')", "", "mysql"),
    Mutant("django", ".select_for_update(skip_locked=True)", "", "postgresql"),
]
RETRIES = [
    Retry(
        start=lambda worker, work: worker.sql("INSERT INTO tasks (payload) VALUES ('a')"),
        resume=lambda worker, work: worker.call("process_next_task", worker.db, work),
        is_kept=lambda worker: bool(worker.sql("SELECT 1 FROM tasks WHERE failures = 8")),
        run_again=lambda worker: worker.sql("UPDATE tasks SET failures = 0, retry_at = 0"),
    )
]
