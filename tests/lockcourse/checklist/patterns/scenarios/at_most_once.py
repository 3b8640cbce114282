"""Two workers send the same reminder."""

from contextlib import suppress
from types import SimpleNamespace

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant, Retry

#: Their listings make the call themselves, so one scheduled job sends every kind of delivery.
WITH_OWN_CALL = ("laravel", "django")


def payload_of(request):
    return (request.body,)


CALLBACK_ARGUMENTS = payload_of


def mailer(worker):
    def send(payload):
        worker.effect(payload)
        return True

    return send


def remind(worker):
    worker.call("record_delivery", worker.db, "reminder-42", "send the reminder")
    return worker.call("send_at_most_once", worker.db, "reminder-42", mailer(worker))


def remind_directly(worker):
    if worker.lab.language in WITH_OWN_CALL:
        return worker.call("claim_and_send", "reminder-42", "send the reminder", mailer(worker))
    client = SimpleNamespace(send=mailer(worker))
    return worker.call("claim_and_send", worker.db, client, "reminder-42", "send the reminder")


def send_then_record(worker):
    if not worker.sql("SELECT 1 FROM deliveries WHERE id = 'reminder-42'"):
        worker.effect("send the reminder")
        worker.sql("INSERT INTO deliveries VALUES ('reminder-42', 'reminder', 'sent', 0)")


def remind_during_outage(worker, send=lambda body: False):
    """The client returns its failure instead of throwing."""
    worker.call("record_delivery", worker.db, "reminder-42", "send the reminder")
    with suppress(CodeError):
        worker.call("send_at_most_once", worker.db, "reminder-42", send)


def record_only(worker):
    other_kinds = [] if worker.lab.language in WITH_OWN_CALL else ["charge-42"]
    for delivery in ["reminder-42", *other_kinds]:
        worker.call("record_delivery", worker.db, delivery, delivery)


def resume_with(worker, send):
    prefix = [] if worker.lab.language in WITH_OWN_CALL else ["reminder-"]
    worker.lab.state["stalled"] = worker.call("resume_deliveries", worker.db, *prefix, send)


def resume(worker):
    worker.lab.advance(600)
    resume_with(worker, mailer(worker))


def list_stalled(worker):
    worker.lab.advance(600)
    worker.lab.state["stalled"] = list(dict(worker.call("stalled_deliveries", worker.db)))


def check(lab):
    assert len(lab.effects) <= 1, "The customer gets the reminder twice."
    if lab.crashed and lab.state["stalled"] == ["reminder-42"]:
        assert "sent" not in lab.results.values(), "An unconfirmed reminder is reported as sent."
        return "The reminder is listed for a person to check."
    assert lab.effects, "The reminder is lost without a record."
    assert not lab.state["stalled"], "A confirmed reminder is listed as stalled."
    return "The customer gets one reminder."


def check_unconfirmed(lab):
    assert lab.state["stalled"] == ["reminder-42"], "A failed reminder counts as sent."
    assert not lab.effects, "An unconfirmed reminder is sent again."
    return "The reminder is listed for a person to check."


def check_resumed(lab):
    assert lab.effects == ["reminder-42"], f"The scheduled job sends {lab.effects}."
    assert not lab.state["stalled"], "A person is given a charge that a job can still send."
    return "The scheduled job sends the reminder, and only reports other kinds of delivery."


CASES = [
    Case(
        "two_senders",
        remind,
        check,
        naive=send_then_record,
        naive_schema_omits=" PRIMARY KEY",
        timeline_steps=3,
        symmetric=True,
        finish=list_stalled,
    ),
    Case(
        "error_response",
        remind_during_outage,
        check_unconfirmed,
        workers="A",
        finish=resume,
        wrap_in_transaction=False,
    ),
    Case(
        "never_sent",
        record_only,
        check_resumed,
        workers="A",
        finish=resume,
        wrap_in_transaction=False,
    ),
    Case(
        "two_direct_senders",
        remind_directly,
        check,
        naive=send_then_record,
        naive_schema_omits=" PRIMARY KEY",
        timeline_steps=1,
        symmetric=True,
        finish=list_stalled,
        variant="direct",
    ),
]
RETRIES = [
    Retry(remind_during_outage, resume_with, lambda worker: bool(worker.lab.state["stalled"])),
]
MUTANTS = [
    Mutant("django", "if not created:", 'if delivery.status == "sent":'),
    Mutant("laravel", "->insert(", "->insertOrIgnore("),
    Mutant("python", "SET status = 'sending'", "SET status = 'sent'"),
    Mutant("php", "AND status = 'pending'", "AND status <> 'sent'"),
    Mutant(
        "python",
        "call_or_raise(send",
        "(lambda f, *values: f(*values))(send",
        case="error_response",
    ),
    Mutant("php", "callOrThrow($send", "call_user_func($send", case="error_response"),
    Mutant("php", "(str_starts_with($id, $prefix))", "(true)", case="never_sent"),
    Mutant("laravel", "->where('status', 'pending')", "->where('status', '<>', 'sent')", "sqlite"),
    Mutant("laravel", "->throw();", ";", case="error_response"),
    Mutant("django", ".raise_for_status()", "", case="error_response"),
    Mutant("django", '.filter(status="pending")', ""),
]
