"""A webhook and a returning customer both confirm one deposit."""

from lockcourse.checklist.code.scenario import Case, Mutant


def setup(lab):
    lab.sql("INSERT INTO accounts VALUES (1, 0)")
    lab.sql("INSERT INTO deposits VALUES (7, 1, 50, 'pending')")


def confirm(worker):
    result = worker.call("confirm_deposit", worker.db, 7)
    return "credited" if result["changed"] else f"already {result['status']}"


def check_then_confirm(worker):
    if worker.sql("SELECT status FROM deposits WHERE id = 7") == [("paid",)]:
        return "already paid"
    worker.sql("UPDATE deposits SET status = 'paid' WHERE id = 7")
    worker.sql("UPDATE accounts SET balance = balance + 50 WHERE id = 1")
    return "credited"


def check(lab):
    balance = lab.value("SELECT balance FROM accounts")
    assert balance == 50, f"One deposit of 50 added {balance} to the account."
    assert "already paid" in lab.results.values(), "Both requests report the transition."
    return "The account is credited once, and the other request sees that the deposit is paid."


CASES = [
    Case(
        "confirmation",
        confirm,
        check,
        setup,
        naive=check_then_confirm,
        symmetric=True,
        timeline_steps=2,
        model_check=True,
    )
]
MUTANTS = [
    Mutant("python", " AND status = 'pending'", ""),
    Mutant("php", "if ($changed)", "if (true)"),
    Mutant("laravel", "->where('status', 'pending')", ""),
]
