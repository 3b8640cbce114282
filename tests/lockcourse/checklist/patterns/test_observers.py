"""An existing observer that sends mail, and fails, must not undo the work that a listing saves."""

import re
from types import SimpleNamespace

import pytest

from lockcourse.checklist.pull_requests import pull_requests
from lockcourse.checklist.view.result import pattern_view
from tests.lockcourse.checklist.patterns.callbacks.running import on
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError

as_advised = pytest.mark.parametrize("is_wrapped", [False, True], ids=["as before", "as advised"])
OBSERVER = r"""<?php
function observeOrders(): void
{
    \Illuminate\Database\Eloquent\Model::setEventDispatcher(app('events'));
    Models\Order::saved(fn () => WRAPPER(fn () => throw new \RuntimeException('Mail is down.')));
}
"""


def wrapper(pattern, framework, database):
    """The function that the first screen names."""
    caption = pattern_view(pattern, {"stack_framework": framework, "stack_database": database})
    return re.search(r"wrap that in `(.*?)\(\)`", caption["caption"])[1]


def open_lab(pattern, steps, *stack, variant=""):
    options = {"workers": "A", "variant": variant, "wrap_in_transaction": False}
    return Lab(pattern, Case("observer", steps, lambda lab: "", **options), *stack)


@pytest.mark.slow
@as_advised
@on(["laravel"], ["mysql", "postgresql"])
def test_a_charged_order_stays_paid(framework, database, is_wrapped):
    def steps(worker):
        worker.lab.sql("INSERT INTO orders VALUES (1, 'pending', 50)")
        worker.call("observe_orders")
        with pytest.raises(CodeError, match="Mail is down"):
            worker.call("charge_order", SimpleNamespace(charge=lambda *_: "paid"), 1, "card", "7")

    name = wrapper("idempotency_key", framework, database) if is_wrapped else "value"
    with open_lab("idempotency_key", steps, framework, database, variant="charge") as lab:
        name = name.replace("DB", r"\Illuminate\Support\Facades\DB")
        lab.sources.append(OBSERVER.replace("WRAPPER", name))
        lab.run()
        assert lab.value("SELECT status FROM orders") == ("paid" if is_wrapped else "pending")


@pytest.mark.slow
@as_advised
@on(["django"], ["mysql", "postgresql"])
def test_a_finished_task_stays_done(framework, database, is_wrapped):
    from django.db import transaction
    from django.db.models.signals import post_save

    pattern = "skip_locked/claim_with_deadline"
    defer = getattr(transaction, wrapper(pattern, framework, database).removeprefix("transaction."))

    def send_mail():
        raise ConnectionError("Mail is down.")

    def receiver(instance, **_):
        if instance.done:
            defer(send_mail) if is_wrapped else send_mail()

    def steps(worker):
        worker.lab.sql("INSERT INTO tasks (id, payload) VALUES (1, 'video')")
        with pytest.raises(CodeError, match="Mail is down"):
            worker.call("run_next_task", lambda *_: True)

    with open_lab(pattern, steps, framework, database) as lab:
        post_save.connect(receiver)
        lab.callback(post_save.disconnect, receiver)
        lab.run()
        assert lab.value("SELECT done FROM tasks") == is_wrapped


@pytest.mark.parametrize("change", pull_requests().values(), ids=lambda one: one.id)
def test_a_pull_request_that_saves_in_a_new_transaction_says_so(change):
    adds_transaction = re.search(r"(?m)^\+.*DB::transaction\(", change.diff)
    has_events = "saveQuietly" not in change.diff
    is_stated = any("observer" in step and "DB::afterCommit()" in step for step in change.steps)
    assert is_stated == bool(adds_transaction and has_events)
