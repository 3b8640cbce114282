"""A customer double-clicks the order button."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def place_order(worker):
    worker.sql("INSERT INTO submitted_orders (item) VALUES ('book')")
    return f"order placed by {worker.name}"


def submit(worker):
    return worker.call(
        "submit_once", worker.db, 1, "5f2c9a41d07be386", "buy book", lambda: place_order(worker)
    )


def check(lab):
    orders = lab.value("SELECT COUNT(*) FROM submitted_orders")
    assert orders == 1, f"One double click created {orders} orders."
    assert lab.results["A"] == lab.results["B"], "The requests got different responses."
    return "One order is created, and both requests get the same response."


CASES = [Case("double_click", submit, check, naive=place_order, symmetric=True, timeline_steps=2)]
MUTANTS = [
    Mutant("python", "json.dumps(work())", "json.dumps(work()); db.commit()"),
    Mutant("php", "$result === null", "true"),
    Mutant("laravel", "['token']);", "['result']);"),
    Mutant("django", "if created:", "if True:"),
    Mutant("symfony", "$row['result'] === null", "true"),
]
