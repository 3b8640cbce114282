"""Two purchases each cost 70, and the wallet holds 100."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def setup(lab):
    lab.sql("INSERT INTO wallets VALUES (1, 100)")


def debit(worker, operation_id, amount, *seen_balance):
    """In Laravel and Django, the reader's other changes go into the function itself."""
    save = [] if worker.lab.language in ("laravel", "django") else [lambda: None]
    return worker.call("debit", worker.db, 1, operation_id, amount, *save, *seen_balance)


def buy(worker):
    paid = debit(worker, f"order-{worker.name}", 70)
    return "paid" if paid else "refused"


def refund_from_reloaded_form(worker):
    """Each copy of the form has its own token, and both show that 100 can be refunded."""
    paid = debit(worker, f"refund-{worker.name}", 30, 100)
    return "paid" if paid else "refused"


def setup_debit(lab):
    lab.sql("INSERT INTO wallets VALUES (1, 30)")
    lab.sql("INSERT INTO ledger (wallet_id, operation_id, amount) VALUES (1, 'order-1', -70)")


def reverse(worker):
    worker.call("reverse_debit", worker.db, 1, "order-1")
    return debit(worker, "order-1", 70)


def credit_back(worker):
    worker.sql("UPDATE wallets SET balance = balance + 70 WHERE id = 1")


def check_then_buy(worker):
    if worker.sql("SELECT balance FROM wallets WHERE id = 1")[0][0] < 70:
        return "refused"
    worker.sql("UPDATE wallets SET balance = balance - 70 WHERE id = 1")
    return "paid"


def check(lab, price=70):
    balance = lab.value("SELECT balance FROM wallets")
    assert balance == 100 - price, f"The balance is {balance}."
    assert lab.value("SELECT SUM(amount) FROM ledger") == -price, "The ledger does not match."
    assert sorted(lab.results.values()) == ["paid", "refused"], "A response is wrong."
    return "One purchase is paid, and the other is refused."


def check_reversal(lab):
    balance = lab.value("SELECT balance FROM wallets")
    assert balance == 100, f"The balance is {balance}."
    assert lab.value("SELECT SUM(amount) FROM ledger") == 0, "The ledger does not match."
    assert not any(lab.results.values()), "A retry of the reversed purchase is free."
    return "The money is returned once."


CASES = [
    Case(
        "two_purchases", buy, check, setup, naive=check_then_buy, symmetric=True, timeline_steps=4
    ),
    Case(
        "reloaded_form",
        refund_from_reloaded_form,
        lambda lab: check(lab, 30),
        setup,
        symmetric=True,
    ),
    Case(
        "reversal",
        reverse,
        check_reversal,
        setup_debit,
        naive=credit_back,
        variant="reversal",
        symmetric=True,
        wrap_in_transaction=False,
    ),
]
MUTANTS = [
    Mutant("python", "if recorded is not None:", "if False:"),
    Mutant("php", "$update->rowCount() === 0", "false"),
    Mutant("laravel", "$balance < $amount", "false"),
    Mutant("laravel", "Wallet::lockForUpdate()->", "Wallet::", "mysql"),
    Mutant("python", "seen_balance != balance", "False", case="reloaded_form"),
    Mutant("php", "$seenBalance !== $balance", "false", case="reloaded_form"),
    Mutant("laravel", "$seenBalance !== $balance", "false", case="reloaded_form"),
    Mutant(
        "laravel",
        "return DB::table('ledger')->where($reversal)->doesntExist()",
        "return true",
        case="reversal",
    ),
    Mutant("django", ".select_for_update()", "", "postgresql"),
    Mutant("symfony", " FOR UPDATE", "", "mysql"),
]
