"""A webhook and a returning customer both confirm one deposit."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def setup(lab):
    lab.sql("INSERT INTO accounts VALUES (1, 0)")
    lab.sql("INSERT INTO deposits (id, account_id, cents, status) VALUES (7, 1, 50, 'pending')")


def confirm(worker):
    result = worker.call("confirm_deposit", worker.db, 7)
    return "credited" if result["changed"] else f"already {result['status']}"


def confirm_and_notify(worker):
    def record():
        worker.call("add_to_outbox", worker.db, "receipt")
        worker.call("record_delivery", worker.db, "deposit-7", "parcel")

    worker.call("mark_paid", worker.db, 7, record)


def check_notified(lab):
    for table in ("outbox", "deliveries"):
        assert len(lab.sql(f"SELECT * FROM {table}")) == 1, f"{table} must have exactly one row."
    return "Each outgoing action is recorded once."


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
    ),
    Case(
        "outgoing_actions",
        confirm_and_notify,
        check_notified,
        setup,
        symmetric=True,
        companions=["transactional_outbox", "at_most_once"],
    ),
]
MUTANTS = [
    Mutant("python", " AND status = 'pending'", ""),
    Mutant("php", "$update->rowCount() === 1", "true"),
    Mutant("laravel", "->where('status', 'pending')", "", "sqlite"),
    Mutant("django", ".select_for_update()", "", "postgresql"),
    Mutant("symfony", ", 'status' => 'pending'", ""),
]
