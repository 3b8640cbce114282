"""The shop's invariants follow the reader's amounts, and explain what they cannot judge."""

import pytest

from labkit import explore, redis_server, replay, shop, sqlite
from locklab.engine.invariants import checks
from locklab.engine.model.errors import CheckError


def report(check, *statements, result=lambda rows: rows, credit=100, stock=1):
    def setup(lab):
        lab.shared.db = sqlite(
            "CREATE TABLE customers (id INT PRIMARY KEY, credit INT)",
            "CREATE TABLE products (id INT PRIMARY KEY, stock INT, price INT)",
            f"INSERT INTO customers VALUES (1, {credit})",
            f"INSERT INTO products VALUES (1, 99, 30), (2, {stock}, 30)",
        )

    def worker(me):
        return result([me.shared.db.execute(sql).rowcount for sql in statements][-1])

    return str(explore(worker, setup=setup, check=check))


SPEND = "UPDATE customers SET credit = credit - 40 WHERE id = 1 AND credit >= 40"
SELL = "UPDATE products SET stock = stock - 1 WHERE id = 2"
SELL_TWO = SELL.replace("- 1", "- 2")


@pytest.mark.parametrize(
    ("statements", "settings", "expected"),
    [
        ([SPEND], {}, "PASSED"),
        ([SPEND], {"credit": 50}, "PASSED"),
        (["UPDATE customers SET credit = 140"], {"credit": 200}, "spent 120 of 200, but 140 is"),
        ([SPEND, SPEND], {"credit": 200}, "spent 80 of 200, but 40 is left"),
        ([SPEND, SPEND.replace("40", "5")], {}, "UNDECIDED: The shop cannot tell the price"),
        ([SELL], {}, "spent 60 of 100, but 100 is left"),
        ([SPEND], {"result": lambda rows: False}, "spent 0 of 100"),
        ([SPEND], {"result": lambda rows: "sold"}, "UNDECIDED: The shop cannot count"),
        ([SPEND], {"result": lambda rows: None}, "returned None"),
        ([SELL, SPEND], {"credit": 10}, "UNDECIDED: Nobody can buy"),
    ],
)
def test_the_credit(statements, settings, expected):
    assert expected in report(shop.sql_credit_adds_up, *statements, **settings)


@pytest.mark.parametrize(
    ("sql", "settings", "expected"),
    [
        (SELL, {}, "sold 2 items but had only 1"),
        (SELL, {"stock": 2}, "PASSED"),
        (SELL_TWO, {"stock": 3}, "sold 4 items but had only 3"),
        (SELL_TWO, {"stock": 4}, "PASSED"),
        (f"{SELL_TWO} AND stock > 0", {}, "sold 2 items but had only 1"),
        (SPEND, {}, "not all of them reduce the stock (the invariant assumes"),
        ("UPDATE products SET stock = 4 WHERE id = 2", {"stock": 5}, "but still offers 4"),
        (SELL, {"result": lambda rows: "sold"}, "UNDECIDED: The shop cannot count"),
        (f"{SELL} AND stock > 1", {}, "UNDECIDED: Nobody can buy"),
    ],
)
def test_the_stock(sql, settings, expected):
    assert expected in report(shop.never_oversold, sql, **settings)


@pytest.mark.parametrize(
    ("check", "sql", "expected"),
    [
        (shop.paid_once, SPEND, "costs 40, but the customer paid 80"),
        (shop.paid_once, f"{SPEND} AND credit = 100", "PASSED"),
        (shop.credited_once, "UPDATE customers SET credit = credit + 7", "received 14"),
        (shop.credited_once, SELL, "returned 200, but changed the credit by 0"),
    ],
)
def test_a_repeated_request(check, sql, expected):
    assert expected in report(check, sql, result=lambda rows: 200)


def test_a_holder_loses_its_lock_only_while_it_is_running():
    def worker(me):
        me.redis.set("lock", me.name, ex=10)
        me.redis.get("data")

    for schedule, is_lost in ("A t", True), ("A B", True), ("A A t B B", False):
        assert bool(replay(worker, schedule, check=shop.keeps_its_lock).broken) == is_lost


def test_an_earlier_holder_must_not_replace_a_later_price():
    def setup(lab):
        table = "CREATE TABLE products (id INT PRIMARY KEY, price INT)"
        lab.shared.db = sqlite(table, "INSERT INTO products VALUES (1, 0)")

    def worker(me):
        me.redis.set("lock", me.name)
        me.shared.db.execute("UPDATE products SET price = ? WHERE id = 1", ord(me.name))

    for schedule, is_stale in ("A B B A", True), ("B A B A", False):
        trace = replay(worker, schedule, setup=setup, check=shop.newest_price_stays)
        assert bool(trace.broken) == is_stale


@pytest.mark.parametrize(
    "check", [shop.credit_adds_up, shop.sql_credit_adds_up, shop.never_oversold]
)
def test_two_customers_buy_different_products(check):
    def setup(lab):
        lab.redis.mset({"credit:1": 100, "credit:2": 100, "credit:version": 0})
        lab.shared.db = sqlite(
            "CREATE TABLE customers (id INT PRIMARY KEY, credit INT)",
            "CREATE TABLE products (id INT PRIMARY KEY, stock INT)",
            "INSERT INTO customers VALUES (1, 100), (2, 100)",
            "INSERT INTO products VALUES (1, 1), (2, 1)",
        )

    def worker(me):
        own = 1 if me.name == "A" else 2
        me.redis.decrby(f"credit:{own}", 30)
        me.redis.incr("credit:version")
        me.shared.db.execute("UPDATE customers SET credit = 70 WHERE id = ?", own)
        return me.shared.db.execute("UPDATE products SET stock = 0 WHERE id = ?", own).rowcount

    assert "PASSED" in str(explore(worker, setup=setup, check=check))


def test_an_unknown_stock_is_not_invented():
    result = explore(
        lambda me: me.redis.decr("stock:1") >= 0,
        setup=lambda lab: lab.redis.set("stock:1", 5),
        check=shop.never_oversold,
    )
    assert "UNDECIDED: The shop cannot find the stock" in str(result)


@pytest.mark.parametrize("change", [-30, 30])
def test_only_a_serial_violation_states_the_assumption(change):
    def worker(me):
        return me.redis.set("credit", int(me.redis.get("credit")) + change)

    trace = replay(worker, "A B A B", setup=shop.store_credit, check=shop.credit_adds_up)
    assert ("the invariant assumes" in trace.broken) == (change > 0)


@pytest.mark.parametrize(
    ("key", "expected"),
    [("mutex:import", "lost mutex:import"), ("importing", "UNDECIDED: The shop saw no lock")],
)
def test_a_lock_with_another_name_does_not_pass(key, expected):
    def worker(me):
        if me.redis.set(key, me.token(), nx=True, ex=10):
            me.work(15)
            me.redis.incr("batches")

    assert expected in str(explore(worker, check=shop.keeps_its_lock, pauses=0))


def copy_prices(schedule, first, second, markup=0):
    """A and B each fetch and save the supplier's price, which S changes."""

    def setup(lab):
        table = "CREATE TABLE products (id INT PRIMARY KEY, price INT)"
        lab.shared.db = sqlite(table, "INSERT INTO products VALUES (1, 0)")
        lab.shared.supplier = redis_server()
        lab.shared.supplier.set("price", first)

    def sync(me):
        price = int(me.shared.supplier.get("price"))
        me.shared.db.execute("UPDATE products SET price = ?", price + markup)

    workers = {"A": sync, "B": sync, "S": lambda me: me.shared.supplier.set("price", second)}
    settings = {"setup": setup, "check": shop.price_never_goes_back}
    return replay(workers, schedule, **settings) if schedule else explore(workers, **settings)


@pytest.mark.parametrize(("first", "second"), [(30, 35), (35, 30)])
def test_the_age_of_a_price_depends_only_on_when_it_was_fetched(first, second):
    for stale in "A S B B A", "B S A A B":
        broken = copy_prices(stale, first, second).broken
        assert broken == f"the old price {first} replaced {second}"
    for in_order in "A S B A B", "A B S B A", "S A B B A":
        assert not copy_prices(in_order, first, second).broken


def test_a_price_that_the_supplier_never_offered_is_undecided():
    assert "cannot tell which price is newer" in str(copy_prices("", 30, 35, markup=1))


def test_a_price_that_is_never_saved_mentions_the_clock():
    assert "stands still" in report(shop.newest_price_stays, "UPDATE products SET price = 35")


def test_a_serial_run_is_never_cut_short_silently(monkeypatch):
    def count_alone(steps):
        return replay(
            lambda me: [me.redis.incr("n") for _ in range(steps)],
            "A " * steps,
            workers="A",
            check=lambda lab: lab.serial("A").redis.get("n"),
        ).broken

    monkeypatch.setattr(checks, "_SERIAL_STEPS_MAX", 5)
    assert count_alone(5) == "5"
    with pytest.raises(CheckError, match="worker A has not finished after 5 steps"):
        count_alone(6)


def two_customers(lab):
    lab.shared.db = sqlite(
        "CREATE TABLE customers (id INT PRIMARY KEY, credit INT)",
        "INSERT INTO customers VALUES (1, 100), (2, 100)",
    )


@pytest.mark.parametrize("check", [shop.sql_credit_adds_up, shop.paid_once])
@pytest.mark.parametrize(("refunded", "expected"), [(1, "PASSED"), (2, "FAILED")])
def test_a_refund_must_reach_the_customer_who_paid(check, refunded, expected):
    def worker(me):
        me.shared.db.execute(SPEND)
        if me.redis.set("order", me.name, nx=True):
            return True
        me.shared.db.execute("UPDATE customers SET credit = credit + 40 WHERE id = ?", refunded)
        return False

    assert expected in str(explore(worker, setup=two_customers, check=check))


@pytest.mark.parametrize("check", [shop.sql_credit_adds_up, shop.paid_once, shop.credited_once])
def test_a_payment_may_go_to_another_customer(check):
    transfer = "UPDATE customers SET credit = credit + CASE id WHEN 1 THEN -40 ELSE 40 END"

    def worker(me):
        if not me.redis.set("order", me.name, nx=True):
            return False
        return me.shared.db.execute(transfer).rowcount == 2

    assert "PASSED" in str(explore(worker, setup=two_customers, check=check))


def test_one_customer_must_not_pay_for_another():
    def setup(lab):
        lab.redis.mset({"credit:A": 100, "credit:B": 100})

    def worker(me):
        me.redis.set("customer", me.name)
        me.redis.decrby(f"credit:{me.redis.get('customer')}", 80)
        return True

    assert "spent 80 of 100" in str(explore(worker, setup=setup, check=shop.credit_adds_up))


@pytest.mark.parametrize(("charged", "expected"), [("credit", "PASSED"), ("credit:1", "FAILED")])
def test_a_key_that_a_worker_adds_is_not_a_customer(charged, expected):
    def worker(me):
        me.redis.decrby(charged, 30)
        return me.redis.set("credit:42", "paid")

    assert expected in str(explore(worker, setup=shop.store_credit, check=shop.credit_adds_up))


def test_the_right_amount_from_the_wrong_customer_is_not_a_payment():
    def worker(me):
        if me.redis.incr("requests") == 1:
            customer = int(me.redis.get("requests"))
            me.shared.db.execute(SPEND.replace("id = 1", "id = ?"), customer)

    assert "wrong customer" in str(explore(worker, setup=two_customers, check=shop.paid_once))
