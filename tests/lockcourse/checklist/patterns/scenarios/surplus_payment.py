"""A customer pays for one order in two browser tabs."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def setup(lab):
    lab.sql("INSERT INTO orders VALUES (1, 'pending', NULL)")


def soft_delete_order(lab):
    lab.sql("INSERT INTO orders VALUES (1, 'pending', '2026-01-01 00:00:00')")


def pay(worker):
    return worker.call("record_payment", worker.db, f"pay_{worker.name}", 1, 50)


def redeliver(worker):
    return worker.call("record_payment", worker.db, "pay_A", 1, 50)


def ignore_if_paid(worker):
    if worker.sql("SELECT status FROM orders WHERE id = 1") == [("pending",)]:
        worker.sql("UPDATE orders SET status = 'paid' WHERE id = 1")
        worker.sql(f"INSERT INTO provider_payments VALUES ('pay_{worker.name}', 1, 50, 'applied')")


def statuses(lab):
    assert lab.value("SELECT status FROM orders") == "paid", "The order stays unpaid."
    return sorted(status for (status,) in lab.sql("SELECT status FROM provider_payments"))


def check(lab):
    assert statuses(lab) == ["applied", "to_refund"], "The customer pays twice and gets no refund."
    return "One payment pays the order, and the other is marked for a refund."


def check_redelivery(lab):
    assert statuses(lab) == ["applied"], "The only payment is marked for a refund."
    return "The repeated notification changes nothing."


def check_deleted_order(lab):
    status = lab.value("SELECT status FROM provider_payments")
    assert status == "to_refund", "The money is kept for an order that nobody can see."
    return "The payment is marked for a refund."


CASES = [
    Case(
        "two_payments",
        pay,
        check,
        setup,
        naive=ignore_if_paid,
        timeline_steps=2,
        symmetric=True,
        model_check=True,
    ),
    Case("redelivery", redeliver, check_redelivery, setup, symmetric=True),
    Case("deleted_order", pay, check_deleted_order, soft_delete_order, workers="A"),
]
MUTANTS = [
    Mutant("laravel", "->lockForUpdate()", "", "mysql"),
    Mutant("django", ".select_for_update()", "", "postgresql"),
    Mutant("python", " AND deleted_at IS NULL", "", case="deleted_order"),
    Mutant("php", " AND deleted_at IS NULL", "", case="deleted_order"),
    Mutant("python", " AND status = 'pending'", ""),
    Mutant("php", " AND status = 'pending'", ""),
]
