"""Two price changes are pushed to a marketplace."""

import json
from contextlib import suppress
from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant, Retry

PRICES = {"A": "price 10", "B": "price 12"}
USES_QUEUE = True


def pushed_state(request):
    body = json.loads(request.body)
    return body["id"], body["state"], body["version"]


CALLBACK_ARGUMENTS = pushed_state


def marketplace(worker):
    def send(item_id, state, version):
        worker.step(f"set {item_id} to {state}", lambda: worker.lab.state.update(copy=state))
        return True

    return send


def change_price(worker):
    worker.call("set_desired_state", worker.db, "item-1", PRICES[worker.name])
    if worker.lab.language == "laravel":  # This runs the job's handle() without a queue.
        return worker.call("push_all_states", marketplace(worker))
    return worker.call("push_state", worker.db, "item-1", marketplace(worker))


def send_own_price(worker):
    worker.call("set_desired_state", worker.db, "item-1", PRICES[worker.name])
    marketplace(worker)("item-1", PRICES[worker.name], None)


def commit_without_pushing(worker):
    for item_id in ("a", "b", "c"):
        store = partial(worker.call, "set_desired_state", worker.db, item_id, "price 10")
        worker.transaction(store)


def run_schedule_twice(worker):
    """During the first run, the marketplace refuses one item, without raising an error."""

    def send(item_id, state, version):
        if item_id == "a" and worker.lab.state["outage"]:
            return False
        worker.effect(item_id)
        return True

    for outage in (True, False):
        worker.lab.state["outage"] = outage
        with suppress(CodeError):
            worker.call("push_all_states", worker.db, send)
            if not outage or worker.lab.language not in ("laravel", "django"):  # Those log it.
                worker.effect("complete")


def check_schedule(lab):
    assert "complete" not in lab.effects[:3], "A refused push counted as a success."
    assert lab.effects == ["b", "c", "a", "b", "c", "complete"], "An item stays outdated."
    return "A failed item is reported, holds up no other, and is pushed by the next run."


def check(lab):
    ours, theirs = lab.value("SELECT state FROM desired_states"), lab.state["copy"]
    assert ours == theirs, f"The database has {ours}, but the marketplace keeps {theirs}."
    return "The marketplace ends with the same price as the database."


CASES = [
    Case("two_pushes", change_price, check, naive=send_own_price, timeline_steps=2, symmetric=True),
    Case(
        "scheduled_push",
        commit_without_pushing,
        check_schedule,
        workers="A",
        finish=run_schedule_twice,
        wrap_in_transaction=False,
    ),
]
MUTANTS = [
    Mutant("django", 'F("version") + 1', "1"),
    Mutant("laravel", "version + 1", "version"),
    Mutant(
        "python",
        "call_or_raise(send",
        "(lambda f, *values: f(*values))(send",
        case="scheduled_push",
    ),
    Mutant("php", "callOrThrow($send", "call_user_func($send", case="scheduled_push"),
    Mutant("python", "version == sent_version", "True"),
    Mutant("php", "version + 1", "version"),
]


def dispatch(worker, work):
    worker.call("set_desired_state", "item-1", "price 10")
    worker.call("dispatch_job", "PushState", "item-1")


RETRIES = [
    Retry(
        start=dispatch,
        resume=lambda worker, work: worker.call("work_queue", work),
        is_kept=lambda worker: bool(worker.sql("SELECT id FROM failed_jobs")),
        run_again=lambda worker: worker.call("retry_failed_jobs"),
        outlasts_hours=24,
        languages=["laravel"],
    )
]
