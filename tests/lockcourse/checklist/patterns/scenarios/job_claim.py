"""Two workers receive the same slow job."""

from contextlib import suppress

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant, Retry


def setup(lab):
    lab.sql("CREATE TABLE IF NOT EXISTS videos (file TEXT)")
    lab.sql("DELETE FROM videos")


def convert(worker):
    worker.effect("Convert the video")
    return worker.name


def handle(worker, key="video:7"):
    def save(result):
        worker.sql(f"INSERT INTO videos VALUES ('{result}.mp4')")

    status = worker.call("run_claimed", worker.db, key, lambda: convert(worker), save)
    if status == "done" and not worker.sql("SELECT file FROM videos"):
        worker.lab.state["acknowledged early"] = True
    return status


def fail(worker):
    """One worker's conversion fails, and the other's save."""
    result = worker.name == "A"
    with suppress(CodeError):
        worker.call("run_claimed", worker.db, "video:7", lambda: result, lambda _: not result)


def resume(worker):
    expire(worker.lab)
    assert not worker.call("failed_claims", worker.db)
    for key in worker.call("abandoned_claims", worker.db):
        handle(worker, key)


def without_claim(worker):
    if not worker.step("Is the video converted?", lambda: bool(worker.lab.effects)):
        convert(worker)
    return "done"


def expire(lab):
    lab.sql("UPDATE job_claims SET expires_at = 0")


def check(lab):
    allowed = (1, 2) if lab.crashed or lab.paused else (1,)
    assert len(lab.effects) in allowed, f"The video was converted {len(lab.effects)} times."
    assert lab.value("SELECT COUNT(*) FROM videos") == 1, "The result was lost or saved twice."
    assert "acknowledged early" not in lab.state, "An unfinished job was acknowledged."
    return "One worker converts the video and saves the result."


CASES = [
    Case(
        "same_job",
        handle,
        check,
        setup,
        naive=without_claim,
        symmetric=True,
        expire=expire,
        timeline_steps=2,
    ),
    Case("failed_job", fail, check, setup, finish=resume, wrap_in_transaction=False),
]
MUTANTS = [
    Mutant("django", ".filter(token=token)", ""),
    Mutant("laravel", "->where('token', $token)", "", "sqlite"),
    Mutant("python", "AND token = ?", "AND ? IS NOT NULL"),
    Mutant("php", "? 'done' : 'busy'", "? 'done' : 'done'"),
    Mutant("python", "if result is False:", "if False:", case="failed_job"),
    Mutant("php", "$save() === false", "$save() === 0", case="failed_job"),
]


def run_job(worker, work):
    worker.lab.state["work"] = work
    worker.call("run_claimed", worker.db, "video:7", work, lambda result: True)


def run_abandoned(worker, work):
    if worker.call("abandoned_claims", worker.db):
        run_job(worker, work)


def elapse(lab, seconds):
    lab.sql(f"UPDATE job_claims SET expires_at = expires_at - {seconds}")


RETRIES = [
    Retry(
        start=run_job,
        resume=run_abandoned,
        is_kept=lambda worker: bool(worker.call("failed_claims", worker.db)),
        run_again=lambda worker: run_job(worker, worker.lab.state["work"]),
        outlasts_hours=1,
        elapse=elapse,
    )
]
