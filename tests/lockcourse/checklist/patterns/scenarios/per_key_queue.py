"""Two workers process the events of one order."""

import json
from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant, Retry


def payload_and_key(request):
    return json.loads(request.body)["payload"], request.key


CALLBACK_ARGUMENTS = payload_and_key


def setup(lab):
    lab.sql(
        "INSERT INTO queued_jobs (id, operation_id, queue_key, sequence_number, payload)"
        " VALUES (1, 'e1', 'order:7', 1, 'Create'), (2, 'e2', 'order:7', 2, 'Ship')"
    )


def process(worker, payload, operation_id):
    worker.effect(f"{payload} the order")
    return True


def poll(worker):
    ran = worker.call("run_next_job", worker.db, "order:7", partial(process, worker))
    return "processed" if ran else "nothing to run"


def poll_again(worker):
    worker.lab.advance(60)
    worker.call("run_pending_jobs", worker.db, partial(process, worker))


def in_parallel(worker):
    job_id = 1 if worker.name == "A" else 2
    [(payload,)] = worker.sql(f"SELECT payload FROM queued_jobs WHERE id = {job_id}")
    worker.effect(f"{payload} the order")
    worker.sql(f"UPDATE queued_jobs SET done = 1 WHERE id = {job_id}")
    return "processed"


def check(lab):
    assert lab.effects == sorted(lab.effects), "The order was shipped before it was created."
    assert len(set(lab.effects)) == 2, "An event was lost."
    # Known limitation: a crash can repeat an effect outside the database.
    assert len(lab.effects) <= 2 + lab.crashed, "An event was processed twice."
    return "The order is created first and shipped afterwards."


CASES = [
    Case(
        "in_order",
        poll,
        check,
        setup,
        naive=in_parallel,
        symmetric=True,
        finish=poll_again,
        timeline_steps=5,
    )
]
MUTANTS = [
    Mutant(language, "FOR UPDATE SKIP LOCKED", "", "postgresql") for language in ("python", "php")
]
MUTANTS.append(Mutant("laravel", "->lock('FOR UPDATE SKIP LOCKED')", "", "postgresql"))
RETRIES = [
    Retry(
        start=lambda worker, work: worker.call("enqueue_job", worker.db, "order:7", "e1", "Ship"),
        resume=lambda worker, work: worker.call("run_pending_jobs", worker.db, work),
        is_kept=lambda worker: bool(worker.sql("SELECT 1 FROM queued_jobs WHERE failures = 7")),
        run_again=lambda worker: worker.sql("UPDATE queued_jobs SET failures = 0, retry_at = 0"),
        outlasts_hours=1,
    )
]
