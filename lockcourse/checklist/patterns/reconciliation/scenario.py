"""A payout times out at a bank that has no idempotency keys."""

from contextlib import suppress

from lockcourse.checklist.code.scenario import Case, CodeError, Mutant


class Bank:
    def __init__(self, worker):
        self.worker = worker
        self.lab = worker.lab

    def send(self, reference, payload):
        def pay():
            lost = self.lab.state.pop("lost", None)
            if lost != "request":
                self.lab.effects.append(reference)
            if lost:
                raise self.worker.exception("TimeoutError", "The bank timed out.")
            return "paid"

        self.worker.step(f"{payload} with reference {reference}", pay)

    def exists(self, reference):
        return self.worker.step(f"look up {reference}", lambda: reference in self.lab.effects)


def pay_out(worker):
    worker.call("record_request", worker.db, "payout-42", "pay 50")
    try:
        return worker.call("send_or_reconcile", worker.db, "payout-42", Bank(worker))
    except CodeError as error:
        if "timed out" not in error.message:
            raise
        return "requeue"


def retry_blindly(worker):
    with suppress(TimeoutError):
        Bank(worker).send("payout-42", "pay 50")
        return "done"
    return "requeue"


def resume(worker):
    worker.lab.state.pop("lost", None)
    worker.lab.advance(3600)
    for reference in worker.call("pending_requests", worker.db):
        worker.call("send_or_reconcile", worker.db, reference, Bank(worker))


def lose_reply(lab):
    lab.state["lost"] = "reply"


def lose_second_request(lab):
    lab.sql("INSERT INTO external_requests VALUES ('payout-42', 'pay 50', 'pending', 1, 0)")
    lab.state["lost"] = "request"


def check(lab):
    assert lab.effects == ["payout-42"], f"The bank pays {len(lab.effects)} times."
    assert lab.value("SELECT status FROM external_requests") == "done", "The payout stays pending."
    return "The lookup resolves the timeout, and the bank pays once."


CASES = [
    Case(
        "lost_reply",
        pay_out,
        check,
        lose_reply,
        naive=retry_blindly,
        timeline_steps=4,
        symmetric=True,
        finish=resume,
    ),
    Case("lost_request", pay_out, check, lose_second_request, symmetric=True, finish=resume),
]
MUTANTS = [
    Mutant("python", "if not settled:", "if False:"),
    Mutant("python", "not provider.exists(reference)", "True"),
    Mutant("php", "$claim->rowCount() === 0", "false"),
]
