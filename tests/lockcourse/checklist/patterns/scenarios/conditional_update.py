"""Two customers buy the last item."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant

CARTS = {"A": [3, 1], "B": [2, 3]}


def setup(lab):
    lab.sql("INSERT INTO products (id, stock) VALUES (1, 1)")


def buy(worker):
    return "sold" if worker.call("take_stock", worker.db, 1, 1) else "sold out"


def check_then_buy(worker):
    if worker.sql("SELECT stock FROM products WHERE id = 1")[0][0] < 1:
        return "sold out"
    worker.sql("UPDATE products SET stock = stock - 1 WHERE id = 1")
    return "sold"


def check(lab):
    stock = lab.value("SELECT stock FROM products")
    sales = list(lab.results.values()).count("sold")
    assert stock == 0, f"The last item was sold {1 - stock} times. The stock is {stock}."
    # Known limitation: a retry cannot tell that its first attempt took the item.
    assert sales in ((0, 1) if lab.crashed else (1,)), f"{sales} sales were confirmed."
    return "One customer gets the last item, and the other is told that it is sold out."


def setup_carts(lab):
    lab.sql("INSERT INTO products (id, stock) VALUES (1, 1), (2, 1), (3, 1)")


def buy_cart(worker):
    def take_all():
        for product in sorted(CARTS[worker.name]):
            if not worker.call("take_stock", worker.db, product, 1):
                raise CodeError("SoldOut")

    try:
        worker.transaction(take_all)
    except CodeError as error:
        if error.name != "SoldOut":
            raise


def check_carts(lab):
    left = lab.sql("SELECT id, stock FROM products WHERE stock <> 0")
    assert left in ([(1, 1)], [(2, 1)]), f"The remaining products and stocks are {left}."
    return "One cart is sold, and the other takes nothing."


def take_allowance(worker):
    admitted = worker.call("take_allowance", worker.db, 1, "2026-03", 2, 3)
    return "admitted" if admitted else "refused"


def read_then_count(worker):
    conflict = "ON DUPLICATE KEY UPDATE used = used"
    if worker.lab.database in ("postgresql", "sqlite"):
        conflict = "ON CONFLICT DO NOTHING"
    worker.sql(f"INSERT INTO usage_counts VALUES (1, '2026-03', 0) {conflict}")
    if worker.sql("SELECT used FROM usage_counts WHERE user_id = 1")[0][0] + 2 > 3:
        return "refused"
    worker.sql("UPDATE usage_counts SET used = used + 2 WHERE user_id = 1")
    return "admitted"


def check_allowance(lab):
    used = lab.value("SELECT SUM(used) FROM usage_counts")
    assert used == 2, f"The user has used {used} of an allowance of 3."
    admitted = list(lab.results.values()).count("admitted")
    assert admitted in ((0, 1) if lab.crashed else (1,)), f"{admitted} requests were admitted."
    return "The period gets one row, and only one request fits its allowance."


def setup_coupon(lab):
    lab.sql("INSERT INTO coupons (id, used, max_uses) VALUES (1, 0, 100)")


def use_coupon(worker):
    return "discount" if worker.call("use_coupon", worker.db, 1, 60) else "refused"


def check_then_use(worker):
    if worker.sql("SELECT max_uses - used FROM coupons WHERE id = 1")[0][0] < 60:
        return "refused"
    worker.sql("UPDATE coupons SET used = used + 60 WHERE id = 1")
    return "discount"


def check_coupon(lab):
    used = lab.value("SELECT used FROM coupons")
    assert used == 60, f"The orders have used {used} of the coupon's budget of 100."
    discounts = list(lab.results.values()).count("discount")
    assert discounts in ((0, 1) if lab.crashed else (1,)), f"{discounts} discounts were given."
    return "Only one discount fits the coupon's budget, and the other is refused."


CASES = [
    Case("last_item", buy, check, setup, naive=check_then_buy, symmetric=True, model_check=True),
    Case("carts", buy_cart, check_carts, setup_carts, symmetric=True, wrap_in_transaction=False),
    Case(
        "last_item_model",
        buy,
        check,
        setup,
        naive=check_then_buy,
        symmetric=True,
        timeline_steps=2,
        timeline_language="django",
        variant="locked_model",
    ),
    Case(
        "carts_of_models",
        buy_cart,
        check_carts,
        setup_carts,
        symmetric=True,
        variant="locked_model",
        wrap_in_transaction=False,
        languages=["laravel", "django"],
    ),
    Case(
        "new_period",
        take_allowance,
        check_allowance,
        naive=read_then_count,
        symmetric=True,
        timeline_steps=2,
        variant="quota",
        wrap_in_transaction=False,
    ),
    Case(
        "coupon_budget",
        use_coupon,
        check_coupon,
        setup_coupon,
        naive=check_then_use,
        symmetric=True,
        variant="coupon",
    ),
]
MUTANTS = [
    Mutant("python", "cursor.rowcount == 1", "True"),
    Mutant("php", "$update->rowCount() === 1", "true"),
    Mutant("laravel", "->where('stock', '>=', $quantity)", ""),
    Mutant("laravel", "$allowance - $amount", "$allowance"),
    Mutant("django", ", stock__gte=quantity", ""),
    Mutant("django", "allowance - amount", "allowance"),
    Mutant("laravel", "Product::lockForUpdate()->", "Product::", "mysql"),
    Mutant("django", ".select_for_update()", "", "postgresql"),
    Mutant("symfony", "$updated === 0", "false"),
    Mutant("laravel", "used + ? <= max_uses", "used + 0 * ? < max_uses"),
    Mutant("django", 'max_uses__gte=F("used") + amount', 'max_uses__gt=F("used")'),
]
