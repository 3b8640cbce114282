"""A payment webhook is delivered twice."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

#: One refund arrives twice, together with another one for the same payment.
DELIVERIES = {"A": [("re_1", 30)], "B": [("re_2", 20), ("re_1", 30)]}


def setup(lab):
    lab.sql("INSERT INTO wallets (id, balance) VALUES (1, 0)")


def handle(worker):
    return "credited" if worker.call("credit_wallet", worker.db, "evt_1", 1, 50) else "duplicate"


def check_then_credit(worker):
    if worker.sql("SELECT 1 FROM processed_events WHERE event_id = 'evt_1'"):
        return "duplicate"
    worker.sql("UPDATE wallets SET balance = balance + 50 WHERE id = 1")
    worker.sql("INSERT INTO processed_events (event_id) VALUES ('evt_1')")
    return "credited"


def check(lab):
    balance = lab.value("SELECT balance FROM wallets")
    assert balance == 50, f"One payment of 50 added {balance} to the wallet."
    return "The wallet is credited once, and both deliveries are acknowledged."


def add_product(lab):
    lab.sql("INSERT INTO products (id, stock) VALUES (1, 5)")


def place_order(worker):
    worker.call(
        "process_once", worker.db, "order_1", lambda: worker.call("take_stock", worker.db, 1, 1)
    )


def check_stock(lab):
    stock = lab.value("SELECT stock FROM products")
    assert stock == 4, f"An order for one item took {5 - stock} items."
    return "The order takes one item."


def add_payment(lab):
    lab.sql("INSERT INTO payments (id, refunded_cents) VALUES (1, 0)")


def book(worker):
    for refund_id, cents in DELIVERIES[worker.name]:
        worker.call("book_refund", worker.db, refund_id, 1, cents)


def check_then_book(worker):
    for refund_id, cents in DELIVERIES[worker.name]:
        if not worker.sql(f"SELECT 1 FROM refunds WHERE provider_id = '{refund_id}'"):
            worker.sql(f"UPDATE payments SET refunded_cents = refunded_cents + {cents}")
            row = f"('{refund_id}', 1, {cents})"
            worker.sql(f"INSERT INTO refunds (provider_id, payment_id, cents) VALUES {row}")


def check_refunds(lab):
    total = lab.value("SELECT refunded_cents FROM payments")
    assert total == 50, f"Refunds of 30 and 20 add up to {total}."
    assert sorted(lab.sql("SELECT cents FROM refunds")) == [(20,), (30,)], "A row is wrong."
    return "Each refund has one row, and the total is their sum."


CASES = [
    Case(
        "redelivery",
        handle,
        check,
        setup,
        naive=check_then_credit,
        naive_schema_omits=" PRIMARY KEY",
        timeline_steps=2,
        symmetric=True,
        model_check=True,
    ),
    Case(
        "with_stock",
        place_order,
        check_stock,
        add_product,
        companions=["conditional_update"],
        symmetric=True,
        wrap_in_transaction=False,
    ),
    Case(
        "partial_refunds",
        book,
        check_refunds,
        add_payment,
        naive=check_then_book,
        timeline_steps=2,
        variant="refund",
        wrap_in_transaction=False,
    ),
]
MUTANTS = [
    # Committing the ID before the credit loses the payment in a crash.
    Mutant("python", "# Only the first call", "db.commit()  #"),
    Mutant("php", "$update = ", "$db->commit(); $db->beginTransaction(); $update = ", "mysql"),
    Mutant("laravel", "->primary()", ""),
    Mutant("laravel", "refund:$refundId", "refund:$paymentId", "mysql"),
    Mutant("symfony", "return false;", "", "mysql"),
    Mutant("django", "        return False\n", "        pass\n"),
]
