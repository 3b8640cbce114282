"""Paying an order must also send a receipt, or tell the warehouse to ship it.

Laravel's listing is a job. There, the harness dispatches it and runs the queue's worker in place of
`add_to_outbox` and `relay_outbox`, and gives the queue's table the name `outbox`.
"""

import json
from dataclasses import replace
from functools import partial
from urllib.parse import unquote

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant, Retry

MARK_PAID = "UPDATE orders SET status = 'paid' WHERE id = 1 AND status = 'pending'"
USES_QUEUE = True


def key_and_payload(request):
    if not request.key:
        return "", unquote(request.to.removesuffix("@example.test"))
    return request.key, json.loads(request.body)[0] if request.body[0] == "[" else request.body


CALLBACK_ARGUMENTS = key_and_payload


def setup(lab):
    lab.sql("CREATE TABLE IF NOT EXISTS orders (id BIGINT PRIMARY KEY, status VARCHAR(20))")
    lab.sql("DELETE FROM orders")
    lab.sql("INSERT INTO orders VALUES (1, 'pending')")
    lab.state["keys"] = []


def receiver(worker):
    def send(key, payload):
        worker.step(
            f"send '{payload}' with key {key}", partial(worker.lab.state["keys"].append, key)
        )
        return True

    return send


def is_pending(worker):
    return worker.sql("SELECT status FROM orders WHERE id = 1") == [("pending",)]


def pay(worker):
    if is_pending(worker):
        worker.sql(MARK_PAID)
        worker.call("add_to_outbox", worker.db, "order 1 is paid")


def commit_then_send(worker):
    if is_pending(worker):
        worker.sql(MARK_PAID)
        receiver(worker)("order-1", "order 1 is paid")


def relay(worker, send=None):
    worker.call("relay_outbox", worker.db, send or receiver(worker))


def pay_and_relay(worker, send=None):
    worker.transaction(lambda: pay(worker))
    relay(worker, send)


def relay_later(worker):
    for _ in range(2):  # A crash can use up a second attempt.
        worker.lab.advance(300)
        relay(worker)


def check(lab):
    keys = lab.state["keys"]
    assert keys, "The order is paid, but the message is never sent."
    assert len(set(keys)) == 1, "The message is repeated with another key."
    assert lab.crashed or len(keys) == 1, "Two relays sent the same message."
    assert not lab.sql("SELECT id FROM outbox"), "A delivered message stays in the outbox."
    return "The message survives the crash, and is sent."


def first_pays(worker):
    return pay_and_relay(worker) if worker.name == "A" else relay(worker)


def is_kept(worker):
    table = "failed_jobs" if worker.lab.language == "laravel" else "outbox"
    return bool(worker.sql(f"SELECT id FROM {table}"))


def run_again(worker):
    if worker.lab.language == "laravel":
        worker.call("retry_failed_jobs")
    else:
        worker.sql("UPDATE outbox SET attempts = 0, due_at = 0")


def run_again_with_key(worker):
    if worker.lab.language == "laravel":
        worker.sql("DELETE FROM sent_keys")
    run_again(worker)


def relay_next_day(worker):
    """A key that has never been sent cannot have expired."""
    worker.lab.advance(86400)
    relay(worker)


def pay_and_retry_next_day(worker):
    pay_and_relay(worker, lambda key, payload: receiver(worker)(key, payload) and False)
    worker.lab.advance(86400)
    relay(worker)
    if worker.lab.language == "laravel":  # A person retries it.
        worker.call("retry_failed_jobs")
    else:
        worker.sql("UPDATE outbox SET due_at = 0")
    relay(worker)
    worker.lab.state["is_kept"] = is_kept(worker)


def check_expired(lab):
    assert lab.crashed or len(lab.state["keys"]) == 1, "A key is sent after it may have expired."
    assert lab.crashed or lab.state["is_kept"], "The call is discarded."
    return "The call is kept for a person."


AFTER_COMMIT = Case(
    "crash_after_commit",
    pay,
    check,
    setup,
    naive=commit_then_send,
    timeline_steps=7,
    workers="A",
    finish=relay,
)
TWO_RELAYS = Case(
    "two_relays", first_pays, check, setup, finish=relay_later, wrap_in_transaction=False
)
OUTAGE = Case(
    "error_response",
    partial(pay_and_relay, send=lambda key, payload: False),
    check,
    setup,
    workers="A",
    finish=relay_later,
    wrap_in_transaction=False,
)
CASES = [
    AFTER_COMMIT,
    TWO_RELAYS,
    OUTAGE,
    replace(AFTER_COMMIT, name="keyed_crash_after_commit", variant="keyed", finish=relay_next_day),
    replace(TWO_RELAYS, name="keyed_relays", variant="keyed"),
    replace(OUTAGE, name="keyed_error_response", variant="keyed"),
    Case(
        "expired_key",
        pay_and_retry_next_day,
        check_expired,
        setup,
        workers="A",
        variant="keyed",
        wrap_in_transaction=False,
    ),
]
RETRIES = [
    Retry(pay_and_relay, relay, is_kept, run_again, outlasts_hours=24, setup=setup),
    Retry(pay_and_relay, relay, is_kept, run_again_with_key, 1, setup, variant="keyed"),
]
MUTANTS = [
    Mutant("python", "send, message_id,", "send, secrets.token_hex(16),", case="two_relays"),
    Mutant("php", "$claim->rowCount() === 0", "false", case="two_relays"),
    Mutant("laravel", "->beforeCommit()", ""),
    Mutant(
        "python",
        "call_or_raise(send",
        "(lambda f, *values: f(*values))(send",
        case="error_response",
    ),
    Mutant("php", "callOrThrow($send", "call_user_func($send", case="error_response"),
    Mutant("laravel", "->throw();", ";", case="keyed_error_response"),
    Mutant("laravel", "$this->job->uuid()", "random_int(1, PHP_INT_MAX)", case="keyed_relays"),
    Mutant("laravel", "KEY_HOURS * 3600", "6e9", "sqlite", case="expired_key"),
    Mutant("django", "if not claimed:", "if False:", case="two_relays"),
    Mutant("django", ".raise_for_status()", "", case="keyed_error_response"),
    Mutant("django", "message.due_at + 600", "message.due_at + 6e9", case="expired_key"),
    Mutant("python", "due_at + 600", "due_at + 6e9", case="expired_key"),
    Mutant("php", "$dueAt + 600", "$dueAt + 6e9", case="expired_key"),
]
