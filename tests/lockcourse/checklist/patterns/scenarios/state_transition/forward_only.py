"""Worker A reports that an order is pending, and worker B that it is paid."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

REPORTED = {"A": "pending", "B": "paid"}


def setup(lab):
    lab.sql("INSERT INTO orders VALUES (7, 'new')")
    lab.sql("CREATE TABLE IF NOT EXISTS history (status TEXT)")
    lab.sql("DELETE FROM history")


def report(worker, status=None):
    status = status or REPORTED[worker.name]

    def record():
        worker.sql(f"INSERT INTO history VALUES ('{status}')")

    return worker.call("advance_status", worker.db, 7, status, record)


def expire_or_pay(worker):
    """The expiry job selects the unpaid orders, which can be paid before it cancels them."""
    if worker.name == "B":
        return report(worker)
    unpaid = worker.sql("SELECT id FROM orders WHERE status = 'new'")
    return report(worker, "cancelled") if unpaid else None


def check_one_outcome(lab):
    status = lab.value("SELECT status FROM orders")
    assert lab.sql("SELECT status FROM history") == [(status,)], "Both actions took effect."
    assert lab.results["B"] == status, "The payment does not learn that it came too late."
    return "The order is either paid or cancelled."


def check_then_save(worker):
    status = REPORTED[worker.name]
    if worker.sql("SELECT status FROM orders WHERE id = 7") != [("paid",)]:
        worker.sql(f"UPDATE orders SET status = '{status}' WHERE id = 7")
        worker.sql(f"INSERT INTO history VALUES ('{status}')")
    return status


def check(lab):
    status = lab.value("SELECT status FROM orders")
    assert status == "paid", f"The paid order went back to {status}."
    payments = lab.value("SELECT COUNT(*) FROM history WHERE status = 'paid'")
    assert payments == 1, f"The payment was recorded {payments} times."
    return "The order stays paid."


CASES = [
    Case("late_status", report, check, setup, naive=check_then_save, timeline_steps=1),
    Case("expiry_job", expire_or_pay, check_one_outcome, setup),
]
MUTANTS = [
    Mutant(
        "laravel", "'cancelled' => ['new',", "'cancelled' => ['paid', 'new',", case="expiry_job"
    ),
    Mutant("python", "AND status IN", "OR status IN"),
    Mutant("php", "'pending' => ['new']", "'pending' => ['new', 'paid']"),
    Mutant("laravel", "->whereIn('status', $earlier)", ""),
    Mutant("django", ".select_for_update()", "", "postgresql"),
    Mutant("symfony", "AND status IN", "OR status IN"),
]
