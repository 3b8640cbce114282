"""Two customers buy the last item."""

from lockcourse.checklist.code.scenario import Case, Mutant


def setup(lab):
    lab.sql("INSERT INTO products VALUES (1, 1)")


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


CASES = [
    Case("last_item", buy, check, setup, naive=check_then_buy, symmetric=True, model_check=True)
]
MUTANTS = [
    Mutant("python", "cursor.rowcount == 1", "True"),
    Mutant("php", "$update->rowCount() === 1", "true"),
    Mutant("laravel", "->where('stock', '>=', $quantity)", ""),
]
