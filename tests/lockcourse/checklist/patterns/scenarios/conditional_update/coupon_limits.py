"""Two orders use a coupon: from two tabs of one customer, or for its last use."""

from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

ORDERS = {"A": 1, "B": 2}
REDEEMED = "SELECT order_id FROM redemptions"


def setup(lab, max_uses):
    columns = "id, used, max_uses, max_per_customer"
    lab.sql(f"INSERT INTO coupons ({columns}) VALUES (1, 0, {max_uses}, 1)")
    lab.state["saved"] = set()


def redeem(worker, customer=None):
    order = ORDERS[worker.name]

    def save():
        worker.lab.state["saved"].add(worker.name)

    return worker.call("redeem_coupon", worker.db, 1, customer or order, order, save)


def count_then_redeem(worker):
    if worker.sql("SELECT COUNT(*) FROM redemptions WHERE customer_id = 7")[0][0] >= 1:
        return "customer_limit"
    worker.sql("UPDATE coupons SET used = used + 1 WHERE id = 1")
    worker.sql(f"INSERT INTO redemptions VALUES (1, 7, {ORDERS[worker.name]})")
    return "redeemed"


def check(lab, refusal):
    discounts = lab.value("SELECT COUNT(*) FROM redemptions")
    assert discounts == 1, f"{discounts} orders got a discount that only one may have."
    assert lab.value("SELECT used FROM coupons") == 1, "The coupon's counter is wrong."
    (winner,) = (name for name in ORDERS if (ORDERS[name],) in lab.sql(REDEEMED))
    for name, result in lab.results.items():
        success = ["redeemed", "already_redeemed"] if lab.crashed else ["redeemed"]
        assert result in (success if name == winner else [refusal]), "A response is wrong."
    assert winner in lab.state["saved"], "The discounted order was not saved."
    return "One order gets the discount, and the other is refused."


def redeem_under_one_id(worker):
    return worker.call("redeem_coupon", worker.db, 1, 7, 1, lambda: None)


def check_one_id(lab):
    assert lab.value("SELECT used FROM coupons") == 1, "The coupon's counter is wrong."
    assert list(lab.results.values()).count("redeemed") <= 1, "One use paid for two checkouts."
    assert "already_redeemed" in lab.results.values(), "The repeated ID was not reported."
    return "The second checkout is told that its ID already has an order."


def setup_redeemed(lab):
    setup(lab, max_uses=2)
    lab.sql("UPDATE coupons SET used = 2")
    columns = "coupon_id, customer_id, order_id"
    lab.sql(f"INSERT INTO redemptions ({columns}) VALUES (1, 7, 1), (1, 8, 2)")


def cancel(worker):
    worker.call("cancel_redemption", worker.db, 1, 7, 1, lambda: True)


def check_cancelled(lab):
    assert lab.sql(REDEEMED) == [(2,)], "The wrong redemptions remain."
    assert lab.value("SELECT used FROM coupons") == 1, "The use did not come back exactly once."
    return "The use comes back once."


CASES = [
    Case(
        "two_tabs",
        partial(redeem, customer=7),
        partial(check, refusal="customer_limit"),
        partial(setup, max_uses="NULL"),
        naive=count_then_redeem,
        symmetric=True,
        timeline_steps=4,
    ),
    Case(
        "last_use",
        redeem,
        partial(check, refusal="used_up"),
        partial(setup, max_uses=1),
        symmetric=True,
        databases=["sqlite"],
    ),
    Case(
        "repeated_id",
        redeem_under_one_id,
        check_one_id,
        partial(setup, max_uses=1),
        symmetric=True,
        databases=["sqlite"],
    ),
    Case("cancelled_twice", cancel, check_cancelled, setup_redeemed, symmetric=True),
]
MUTANTS = [
    Mutant("python", " FOR UPDATE", "", "postgresql"),
    Mutant("php", " FOR UPDATE", "", "mysql"),
    Mutant("laravel", "::lockForUpdate()", "::query()", "mysql"),
    Mutant("php", "used < max_uses", "TRUE", case="last_use"),
    Mutant("laravel", "'already_redeemed'", "'redeemed'", case="repeated_id"),
    Mutant("php", "$delete->rowCount() === 0", "false", case="cancelled_twice"),
    Mutant("django", ".select_for_update()", "", "postgresql"),
]
