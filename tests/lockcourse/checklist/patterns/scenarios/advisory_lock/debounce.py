"""Two workers each change an article and have it published."""

import json

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant, Retry


def name_of(request):
    return [json.loads(request.body)["name"]]


CALLBACK_ARGUMENTS = name_of


def setup(lab):
    lab.state.update(revision=0, published=0, queued=False)


def edit(worker):
    state = worker.lab.state
    worker.step("Change the article", lambda: state.update(revision=state["revision"] + 1))


def publish(worker):
    state = worker.lab.state
    revision = worker.step("Load the article", lambda: state["revision"])
    worker.step(f"Publish revision {revision}", lambda: state.update(published=revision))
    return True


def refresh(worker, name):
    return worker.call("refresh_if_requested", worker.db, name, lambda name: publish(worker))


def edit_and_refresh(worker):
    edit(worker)
    worker.call("request_refresh", worker.db, "reindex:7")
    return "published" if refresh(worker, "reindex:7") else "left to another run"


def poll(worker):
    worker.lab.advance(300)
    worker.call("run_pending_refreshes", worker.db, lambda name: publish(worker))


def drop_while_a_job_exists(worker):
    state = worker.lab.state
    edit(worker)
    if worker.step("Is there already a job?", lambda: state["queued"]):
        return "dropped"
    worker.step("Mark the job as present", lambda: state.update(queued=True))
    publish(worker)
    worker.step("Clear the mark", lambda: state.update(queued=False))
    return "published"


def check(lab):
    assert lab.state["published"] == lab.state["revision"], "The last change is never published."
    assert not lab.sql("SELECT name FROM refreshes WHERE requested > completed"), "It never ends."
    return "The last change is published."


CASES = [
    Case(
        "change_during_run",
        edit_and_refresh,
        check,
        setup,
        naive=drop_while_a_job_exists,
        symmetric=True,
        finish=poll,
        timeline_steps=5,
    )
]
MUTANTS = [
    Mutant("python", "SET completed = %s", "SET completed = requested + 0 * %s"),
    Mutant("php", "refreshes.requested + 1", "refreshes.requested"),
    Mutant("laravel", "refreshes.requested + 1", "refreshes.requested"),
]
RETRIES = [
    Retry(
        start=lambda worker, work: worker.call("request_refresh", worker.db, "reindex:7"),
        resume=lambda worker, work: worker.call("run_pending_refreshes", worker.db, work),
        is_kept=lambda worker: bool(worker.sql("SELECT 1 FROM refreshes WHERE attempts = 8")),
        run_again=lambda worker: worker.call("request_refresh", worker.db, "reindex:7"),
        outlasts_hours=24,
    )
]
