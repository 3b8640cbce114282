"""Payouts from a balance of 100 compete, are repeated, or fail."""

from contextlib import suppress

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant, Retry


def setup(lab):
    lab.sql("INSERT INTO wallets VALUES (1, 100)")
    lab.state["transfers"] = {}


def transfer(worker, key):
    transfers = worker.lab.state["transfers"]
    return worker.step(
        f"Transfer 60 with key {key}" if key else "Transfer 60",
        lambda: transfers.setdefault(key or len(transfers), "paid"),
    )


def withdraw(worker):
    def send(key, wallet_id, cents):
        return transfer(worker, key)

    return worker.call("pay_out", worker.db, f"payout-{worker.name}", 1, 60, send)


def withdraw_to_closed_account(worker):
    def send(key, wallet_id, cents):
        return worker.step("Transfer 60", lambda: "rejected")

    return worker.call("pay_out", worker.db, "payout-1", 1, 60, send)


def refund_from_reloaded_form(worker):
    """Each copy of the form has its own token, and both show that 100 can be refunded."""

    def send(key, wallet_id, cents):
        return transfer(worker, key)

    return worker.call("pay_out", worker.db, f"refund-{worker.name}", 1, 30, send, 100)


def refund_again_from_new_form(worker):
    """A resubmitted form is a repeat. A new form has a new ID, and shows that 70 is left."""

    def send(key, wallet_id, cents):
        return transfer(worker, key)

    forms = [("refund-1", 100), ("refund-1", 100), ("refund-2", 70)]
    return [worker.call("pay_out", worker.db, key, 1, 30, send, seen) for key, seen in forms]


def fail_after_submission(worker):
    """The provider's webhooks are repeated, and the failure can overtake the success."""
    worker.call("pay_out", worker.db, "payout-1", 1, 60, lambda *_: "submitted")
    worker.call("settle_payout", worker.db, "payout-1", "paid")
    return worker.call("settle_payout", worker.db, "payout-1", "rejected")


def lose_reply(worker):
    def send(key, wallet_id, cents):
        transfer(worker, key)
        return {"status": 500}

    with suppress(CodeError):
        worker.call("pay_out", worker.db, "payout-1", 1, 60, send)


def resume_after(seconds):
    def resume(worker):
        def send(key, wallet_id, cents):  # The provider forgets keys after 3 hours.
            return transfer(worker, key if seconds < 10800 else None)

        worker.lab.advance(seconds)
        for payout_id in worker.call("resume_payouts", worker.db, send):
            assert seconds >= 10800, "A payout that can be retried is left to a person."
            worker.call("settle_payout", worker.db, payout_id, "paid")

    return resume


def pay_then_debit(worker):
    if worker.sql("SELECT balance FROM wallets WHERE id = 1")[0][0] < 60:
        return "refused"
    transfer(worker, None)
    worker.sql("UPDATE wallets SET balance = balance - 60 WHERE id = 1")
    return "paid"


def check(lab):
    paid = 60 * len(lab.state["transfers"])
    assert paid == 60, f"{paid} is paid out of a balance of 100."
    assert lab.value("SELECT balance FROM wallets") == 40, "The balance does not match the payout."
    assert sorted(lab.results.values()) == ["paid", "refused"], "A response is wrong."
    return "One withdrawal is debited and paid, and the other is refused."


def check_second_refund(lab):
    assert lab.results["A"] == ["paid"] * 3, "An intended refund or its repeat is refused."
    assert len(lab.state["transfers"]) == 2, "The number of refunds is wrong."
    assert lab.value("SELECT balance FROM wallets") == 40, "The refundable amount is wrong."
    return "Both intended refunds are paid, once each."


def check_rejection(lab):
    balance = lab.value("SELECT balance FROM wallets")
    assert balance == 100, f"The balance is {balance} after a rejected payout."
    assert set(lab.results.values()) == {"rejected"}, "A response is wrong."
    return "The money is returned once."


def check_refund(lab):
    assert len(lab.state["transfers"]) == 1, "The reloaded form refunds again."
    assert lab.value("SELECT balance FROM wallets") == 70, "The balance does not match the refund."
    assert sorted(lab.results.values()) == ["paid", "refused"], "A response is wrong."
    return "The outdated form is refused."


def check_resumed(lab):
    assert len(lab.state["transfers"]) == 1, "The scheduled job pays again."
    assert lab.value("SELECT balance FROM wallets") == 40, "The balance does not match the payout."
    assert lab.value("SELECT status FROM payouts") == "paid", "The payout stays pending."
    return "The payout is paid once."


RETRIES = [
    Retry(
        lambda worker, send: worker.call("pay_out", worker.db, "payout-1", 1, 60, send),
        lambda worker, send: worker.call("resume_payouts", worker.db, send),
        lambda worker: worker.call("resume_payouts", worker.db, print) == ["payout-1"],
        outlasts_hours=1.5,
        setup=setup,
        success="paid",
    )
]
CASES = [
    Case(
        "two_withdrawals",
        withdraw,
        check,
        setup,
        naive=pay_then_debit,
        symmetric=True,
        timeline_steps=5,
    ),
    Case("rejected", withdraw_to_closed_account, check_rejection, setup, symmetric=True),
    Case("reloaded_form", refund_from_reloaded_form, check_refund, setup, symmetric=True),
    Case("second_refund", refund_again_from_new_form, check_second_refund, setup, workers="A"),
    Case("late_failure", fail_after_submission, check_rejection, setup, symmetric=True),
    *(
        Case(
            name,
            lose_reply,
            check_resumed,
            setup,
            workers="A",
            finish=resume_after(seconds),
            wrap_in_transaction=False,
        )
        for name, seconds in [("resumed", 301), ("forgotten_key", 10800)]
    ),
]
MUTANTS = [
    Mutant("django", ", balance__gte=cents", ""),
    Mutant("django", "if created and not", "if not"),
    Mutant("python", "send(payout_id, wallet_id", "send(None, wallet_id"),
    Mutant("python", "AND balance >= ?", "AND ? > 0"),
    Mutant("php", "!changeStatus($db, $payout->id, $old, $outcome)", "false"),
    Mutant("laravel", "->where('status', $old)", ""),
    Mutant("python", "cents, seen_balance),", "cents, None),", case="reloaded_form"),
    Mutant("php", "$cents, $seenBalance]", "$cents, null]", case="reloaded_form"),
    Mutant("laravel", "$seenBalance !== null", "false", case="reloaded_form"),
    Mutant("laravel", "['pending', 'submitted', 'paid']", "['pending']", case="late_failure"),
    Mutant("laravel", "7200", "18000", case="forgotten_key"),
]
