"""Two workers send the same reminder."""

from lockcourse.checklist.code.scenario import Case, Mutant


def remind(worker):
    worker.call("record_delivery", worker.db, "reminder-42", "send the reminder")
    return worker.call("send_at_most_once", worker.db, "reminder-42", worker.effect)


def send_then_record(worker):
    if not worker.sql("SELECT 1 FROM deliveries WHERE id = 'reminder-42'"):
        worker.effect("send the reminder")
        worker.sql("INSERT INTO deliveries VALUES ('reminder-42', 'reminder', 'sent', 0)")


def list_stalled(worker):
    worker.lab.advance(600)
    rows = worker.call("stalled_deliveries", worker.db)
    worker.lab.state["stalled"] = dict(rows)


def check(lab):
    assert len(lab.effects) <= 1, "The customer gets the reminder twice."
    if lab.crashed and lab.state["stalled"] == {"reminder-42": "sending"}:
        assert "sent" not in lab.results.values(), "An unconfirmed reminder is reported as sent."
        return "The reminder is listed for a person to check."
    assert lab.effects, "The reminder is lost without a record."
    assert not lab.state["stalled"], "A confirmed reminder is listed as stalled."
    return "The customer gets one reminder."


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
    )
]
MUTANTS = [
    Mutant("python", "SET status = 'sending'", "SET status = 'sent'"),
    Mutant("php", "AND status = 'pending'", "AND status <> 'sent'"),
]
