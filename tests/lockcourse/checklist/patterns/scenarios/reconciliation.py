"""A payout times out at a bank that has no idempotency keys."""

from contextlib import suppress
from types import SimpleNamespace

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant, Retry


class Bank:
    """Rejects the references in `lab.state["rejects"]`, and lists rejected requests too."""

    def __init__(self, worker):
        self.worker = worker
        self.lab = worker.lab
        self.requests = self.lab.state.setdefault("requests", {})

    def send(self, reference, payload):
        def pay():
            lost = self.lab.state.pop("lost", None)
            if lost in (None, "reply"):
                rejects = reference in self.lab.state.get("rejects", ())
                self.requests[reference] = "rejected" if rejects else "done"
                self.lab.effects += [] if rejects else [reference]
            if lost == "error response":
                return {"status": 500}
            if lost:
                raise self.worker.exception("TimeoutError", "The bank timed out.")
            return self.requests[reference]

        return self.worker.step(f"{payload} with reference {reference}", pay)

    def look_up(self, reference):
        return self.worker.step(
            f"look up {reference}", lambda: self.requests.get(reference, "missing")
        )


def book(worker):
    def on_result(outcome, reference, payload):
        worker.sql(f"INSERT INTO results VALUES ('{outcome}')")

    return on_result


def pay_out(worker, reference="payout-42"):
    worker.call("record_request", worker.db, reference, "pay 50")
    try:
        return worker.call("send_or_reconcile", worker.db, reference, Bank(worker), book(worker))
    except CodeError as error:
        if "timed out" not in error.message and "is unknown" not in error.message:
            raise
        return "requeue"


def pay_slowly(worker):
    """The bank has not decided yet, and later rejects the payout."""
    bank = Bank(worker)
    bank.send = bank.look_up = lambda *request: "pending"
    bank.requests["payout-42"] = "rejected"
    worker.call("record_request", worker.db, "payout-42", "pay 50")
    return worker.call("send_or_reconcile", worker.db, "payout-42", bank, book(worker))


def pay_next_attempt(worker):
    return pay_out(worker, worker.call("attempt_reference", worker.db, "payout-42"))


def retry_blindly(worker):
    with suppress(TimeoutError):
        Bank(worker).send("payout-42", "pay 50")
        return "done"
    return "requeue"


def resume(worker):
    worker.lab.state.pop("lost", None)
    worker.lab.advance(86400)
    worker.call("resume_requests", worker.db, "payout-", Bank(worker), book(worker))


def resume_and_pay_again(worker):
    resume(worker)
    pay_next_attempt(worker)


def lose(lab, what):
    lab.sql("CREATE TABLE IF NOT EXISTS results (outcome VARCHAR(10))")
    lab.sql("DELETE FROM results")
    lab.state["lost"] = what


def lose_reply(lab):
    lose(lab, "reply")


def lose_second_request(lab):
    lose(lab, "request")
    for reference in ("payout-42", "charge-7"):
        row = reference, "pay 50", "pending", 1, int(lab.now)
        lab.sql(f"INSERT INTO external_requests VALUES {row}")


def lose_rejection(lab):
    lose(lab, "reply")
    lab.state["rejects"] = ["payout-42", "payout-42-attempt-1"]


def assert_outcomes(lab, *outcomes):
    stored = lab.sql("SELECT status FROM external_requests WHERE reference LIKE 'payout-%'")
    assert sorted(status for (status,) in stored) == [*outcomes], f"The statuses are {stored}."
    booked = lab.sql("SELECT outcome FROM results ORDER BY outcome")
    assert [outcome for (outcome,) in booked] == [*outcomes], f"The bookings are {booked}."


def check(lab):
    assert lab.effects == ["payout-42"], f"The bank pays {len(lab.effects)} times."
    assert_outcomes(lab, "done")
    return "The lookup resolves the timeout, and the bank pays once."


def check_rejection(lab):
    assert "done" not in lab.results.values(), "A rejected payout is reported as done."
    assert_outcomes(lab, "rejected")
    return "The rejection is final, and is booked once."


def check_second_attempt(lab):
    assert lab.effects == ["payout-42-attempt-2"], f"The bank pays {lab.effects}."
    assert_outcomes(lab, "done", "rejected")
    return "Only the rejection starts a new attempt."


def check_one_charge(lab):
    assert len(lab.effects) == 1, f"The bank pays {len(lab.effects)} times."
    booked = lab.value("SELECT COUNT(*) FROM results WHERE outcome = 'done'")
    assert booked == 1, f"The payment is booked {booked} times."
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
    Case("no_fault", pay_out, check, lambda lab: lose(lab, None), symmetric=True, finish=resume),
    Case("rejected", pay_out, check_rejection, lose_rejection, symmetric=True, finish=resume),
    Case("undecided", pay_slowly, check_rejection, lose_rejection, workers="A", finish=resume),
    Case(
        "second_attempt",
        pay_next_attempt,
        check_second_attempt,
        lose_rejection,
        symmetric=True,
        finish=resume_and_pay_again,
    ),
    Case(
        "error_response",
        pay_out,
        check,
        lambda lab: lose(lab, "error response"),
        workers="A",
        finish=resume,
    ),
    Case(
        "checkout",
        pay_next_attempt,
        check_one_charge,
        lose_reply,
        naive=retry_blindly,
        timeline_steps=5,
        symmetric=True,
        finish=resume_and_pay_again,
        variant="checkout",
    ),
]
MUTANTS = [
    Mutant("django", '"pending", attempts=request.attempts)', '"pending")'),
    Mutant("laravel", "$settled && ", ""),
    Mutant("python", "not settled or ", ""),
    Mutant("python", "provider.look_up(reference)", '"missing"'),
    Mutant("python", "reference.startswith(prefix)", "True", case="lost_request"),
    Mutant("php", "$claim->rowCount() === 1", "true"),
    Mutant("php", "$update->execute([$outcome,", "$update->execute(['done',", case="rejected"),
    Mutant("php", "reference = ? AND status = 'pending'", "reference = ?", case="no_fault"),
    Mutant("php", "?->status === 'rejected'", " !== null", case="second_attempt"),
    Mutant(
        "php",
        "$provider->send($reference, $request->payload)",
        "$provider->send($reference, $request->payload) ? 'done' : 'rejected'",
        case="rejected",
    ),
]


def resend(worker, work):
    bank = SimpleNamespace(send=work, look_up=lambda reference: "missing")
    worker.call("resume_requests", worker.db, "payout-", bank, lambda *result: True)


def allow_resending(worker):
    in_an_hour = int(worker.lab.now) + 3600
    worker.sql(f"UPDATE external_requests SET attempts = 1, retry_at = {in_an_hour}")


RETRIES = [
    Retry(
        start=lambda worker, work: worker.call("record_request", worker.db, "payout-42", "pay 50"),
        resume=resend,
        is_kept=lambda worker: bool(worker.call("pending_requests", worker.db)),
        run_again=allow_resending,
        outlasts_hours=24,
        success="done",
    )
]
