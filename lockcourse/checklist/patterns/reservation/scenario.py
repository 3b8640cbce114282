"""Two customers want the last item, and a payment arrives late."""

from lockcourse.checklist.code.scenario import Case, Mutant


def setup(lab):
    lab.sql("INSERT INTO inventory VALUES (1, 1)")


def setup_expired(lab):
    lab.sql("INSERT INTO inventory VALUES (1, 0)")
    lab.sql("INSERT INTO reservations VALUES ('A', 1, 1, 'held', 0)")


def reserve(worker):
    return worker.call("reserve", worker.db, worker.name, 1, 1)


def pay_late_or_reserve(worker):
    if worker.name == "A":
        return worker.call("confirm_reservation", worker.db, "A", 1, lambda status: None)
    return reserve(worker)


def without_reservation(worker):
    if worker.sql("SELECT available FROM inventory WHERE id = 1") == [(0,)]:
        return "sold_out"
    worker.effect("The customer pays")
    worker.sql("UPDATE inventory SET available = available - 1 WHERE id = 1")
    return "confirmed"


def check(lab):
    winners = sum(status in ("held", "confirmed") for status in lab.results.values())
    assert winners == 1, f"The last item was promised to {winners} customers."
    assert lab.value("SELECT available FROM inventory") == 0, "The stock count is wrong."
    return "The last item is promised to one customer."


CASES = [
    Case(
        "last_item",
        reserve,
        check,
        setup,
        naive=without_reservation,
        symmetric=True,
        timeline_steps=2,
    ),
    Case("late_payment", pay_late_or_reserve, check, setup_expired),
]
MUTANTS = [
    Mutant("python", " FOR UPDATE", "", "postgresql"),
    Mutant("php", "$status === 'held'", "true"),
]
