"""Two workers poll a table that holds one slow task."""

import json

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant, Retry

#: These call the converter over HTTP, and save its response in the task's row.
FRAMEWORK_LISTINGS = ("laravel", "django")


def key_and_payload(request):
    return request.key, json.loads(request.body)["payload"]


CALLBACK_ARGUMENTS = key_and_payload


def setup(lab):
    lab.sql("INSERT INTO tasks (id, payload) VALUES (1, 'video')")
    lab.sql("CREATE TABLE IF NOT EXISTS results (file TEXT)")
    lab.sql("DELETE FROM results")


def take_task(worker):
    def convert(task_id, payload):
        worker.effect(f"Convert the {payload}")
        return f"{worker.name}.mp4"

    def save(task_id, file):
        worker.sql(f"INSERT INTO results VALUES ('{file}')")

    worked = worker.call("run_next_task", worker.db, convert, save)
    if worker.lab.language in FRAMEWORK_LISTINGS:
        worker.lab.state.setdefault("saved", set()).update(saved_files(worker.lab))
    return "worked" if worked else "no task"


def saved_files(lab):
    if lab.language in FRAMEWORK_LISTINGS:
        return lab.sql("SELECT result FROM tasks WHERE result IS NOT NULL")
    return lab.sql("SELECT file FROM results")


def select_then_mark(worker):
    if not worker.sql("SELECT id FROM tasks WHERE attempts = 0"):
        return "no task"
    worker.sql("UPDATE tasks SET attempts = 1 WHERE id = 1")
    worker.effect("Convert the video")
    worker.sql(f"INSERT INTO results VALUES ('{worker.name}.mp4')")
    return "worked"


def expire(lab):
    if lab.value("SELECT claimed_until FROM tasks"):
        lab.sql("UPDATE tasks SET claimed_until = 0")


def check(lab):
    # Known limitation: the work repeats after a crash or a pause beyond the deadline.
    allowed = (1, 2) if lab.crashed or lab.paused else (1,)
    assert len(lab.effects) in allowed, f"The video was converted {len(lab.effects)} times."
    assert len(saved_files(lab)) == 1, "The result was lost or saved twice."
    assert len(lab.state.get("saved", ())) <= 1, "A late worker overwrote the result."
    return "One worker converts the video and saves the result."


CASES = [
    Case(
        "one_task",
        take_task,
        check,
        setup,
        naive=select_then_mark,
        symmetric=True,
        expire=expire,
        timeline_steps=2,
    )
]
MUTANTS = [
    Mutant("python", " FOR UPDATE SKIP LOCKED", "", "postgresql"),
    Mutant("php", "attempts = ? AND claim_token = ?", "? IS NOT NULL AND ? IS NOT NULL"),
    Mutant("laravel", "->lock('FOR UPDATE SKIP LOCKED')", "", "mysql"),
    Mutant("laravel", "->where($task->only('attempts', 'claim_token'))", "", "postgresql"),
    Mutant("django", "attempts=task.attempts, claim_token=task.claim_token", ""),
]


def elapse(lab, seconds):
    if lab.language not in FRAMEWORK_LISTINGS:  # The others use the database's clock.
        lab.sql(f"UPDATE tasks SET claimed_until = claimed_until - {seconds}")


RETRIES = [
    Retry(
        start=lambda worker, work: setup(worker.lab),
        resume=lambda worker, work: worker.call("run_next_task", worker.db, work, lambda *_: True),
        is_kept=lambda worker: worker.sql("SELECT done, attempts FROM tasks") == [(0, 5)],
        run_again=lambda worker: worker.sql("UPDATE tasks SET attempts = 0, claimed_until = 0"),
        outlasts_hours=1,
        elapse=elapse,
    )
]
