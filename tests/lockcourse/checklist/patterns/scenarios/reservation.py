"""Two customers want the last item, and a payment arrives late."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def table(lab):
    """An ORM derives the table's name from its model's."""
    return "products" if lab.language in ("laravel", "django") else "inventory"


def setup(lab):
    lab.sql(f"INSERT INTO {table(lab)} (id, available) VALUES (1, 1)")


def setup_expired(lab):
    lab.sql(f"INSERT INTO {table(lab)} (id, available) VALUES (1, 0)")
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
    assert lab.value(f"SELECT available FROM {table(lab)}") == 0, "The stock count is wrong."
    return "The last item is promised to one customer."


def setup_two_products(lab):
    lab.sql(f"INSERT INTO {table(lab)} (id, available) VALUES (1, 0), (2, 0)")
    lab.sql("INSERT INTO reservations VALUES ('left', 1, 1, 'held', 0), ('paid', 2, 1, 'held', 0)")
    lab.sql("INSERT INTO reservations VALUES ('product deleted', 0, 1, 'held', 0)")


def expire_or_buy(worker):
    if worker.name == "A":
        return worker.call("expire_reservations", worker.db)
    return [
        worker.call("confirm_reservation", worker.db, "paid", 2, lambda status: None),
        worker.call("reserve", worker.db, "next", 2, 1),
    ]


def check_expiry(lab):
    assert lab.results["B"] == ["confirmed", "sold_out"], "The item was promised twice."
    statuses = dict(lab.sql("SELECT product_id, status FROM reservations"))
    assert (statuses[1], statuses[2]) == ("expired", "confirmed"), "A status is wrong."
    stock = lab.sql(f"SELECT available FROM {table(lab)} ORDER BY id")
    assert stock == [(1,), (0,)], "The stock count is wrong."
    return "The abandoned item goes back on sale, and the paid one does not."


def setup_held(lab):
    lab.sql(f"INSERT INTO {table(lab)} (id, available) VALUES (1, 0)")
    for name, amount in (("failed", 10), ("paid", 5)):
        lab.sql(f"INSERT INTO reservations VALUES ('{name}', 1, {amount}, 'held', 9999999999)")


def release_or_confirm(worker):
    def return_unused_part(status):
        if status == "confirmed":
            worker.sql(f"UPDATE {table(worker.lab)} SET available = available + 2 WHERE id = 1")

    if worker.name == "A":
        for name in ("failed", "paid"):
            worker.call("release_reservation", worker.db, name, 1)
        return None
    return worker.call("confirm_reservation", worker.db, "paid", 1, return_unused_part)


def check_release(lab):
    statuses = lab.sql("SELECT status FROM reservations ORDER BY id")
    assert statuses == [("expired",), ("confirmed",)], "A status is wrong."
    assert lab.value(f"SELECT available FROM {table(lab)}") == 12, "The stock count is wrong."
    return "The failed hold and the unused part of the paid one come back once."


def setup_orders(lab):
    lab.sql(f"INSERT INTO {table(lab)} (id, available) VALUES (1, 1), (2, 4)")


def reserve_order(worker):
    lines = {1: 1, 2: 2} if worker.name == "A" else {2: 2, 1: 1}
    return worker.call("reserve_order", worker.db, worker.name, lines)


def check_orders(lab):
    winners = sum(status in ("held", "confirmed") for status in lab.results.values())
    assert winners == 1, f"The last item was promised to {winners} customers."
    left = lab.sql(f"SELECT available FROM {table(lab)} ORDER BY id")
    assert left == [(0,), (2,)], "An order holds only some of its lines."
    return "One order gets all its lines, and the other gets none."


def setup_overdue_order(lab):
    lab.sql(f"INSERT INTO {table(lab)} (id, available) VALUES (1, 0), (2, 2)")
    lines = "[[1, 1], [2, 2]]" if lab.language in ("python", "django") else '{"1":1,"2":2}'
    lab.sql(f"INSERT INTO order_holds VALUES ('A', '{lines}', 'held', 0)")


def pay_late_or_expire(worker):
    if worker.name == "A":
        return worker.call("confirm_order", worker.db, "A", lambda status: None)
    worker.call("expire_holds", worker.db)
    return reserve_order(worker)


def release_again(worker):
    worker.call("release_order", worker.db, "A")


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
    Case("scheduled_expiry", expire_or_buy, check_expiry, setup_two_products),
    Case("early_release", release_or_confirm, check_release, setup_held),
    Case(
        "two_orders",
        reserve_order,
        check_orders,
        setup_orders,
        naive=without_reservation,
        symmetric=True,
        timeline_steps=3,
        variant="order",
    ),
    Case(
        "late_order",
        pay_late_or_expire,
        check_orders,
        setup_overdue_order,
        finish=release_again,
        variant="order",
    ),
]
MUTANTS = [
    Mutant("django", ", available__gte=quantity", ""),
    Mutant("python", " FOR UPDATE", "", "postgresql", case="early_release"),
    Mutant("php", "$status === 'held'", "true", case="late_payment"),
    Mutant("python", "WHERE id = ? AND status = 'held'", "WHERE id = ?", case="early_release"),
    Mutant("laravel", "->orderBy('id')->lockForUpdate()", "", "mysql"),
    Mutant("php", "($update->rowCount() === 1)", "(true)", case="early_release"),
    Mutant("laravel", "$hold->id, 'status' => 'held'", "$hold->id", "mysql", case="early_release"),
    Mutant("python", 'status == "expired" and enough', "False", case="late_order"),
]
