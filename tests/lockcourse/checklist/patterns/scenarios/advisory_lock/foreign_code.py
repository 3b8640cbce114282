"""A webhook and a return page both ask a shop framework to complete one order."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


class Orders:
    """The framework, which has loaded the order before our code runs."""

    def __init__(self, worker):
        self.worker = worker
        self.status = "pending"

    def reload(self, order_id):
        self.status = self.worker.sql("SELECT status FROM orders WHERE id = 7")[0][0]

    def is_completed(self, order_id):
        return self.status == "paid"

    def complete(self, order_id):
        self.worker.effect("Reduce the stock and send the email")
        self.worker.sql("UPDATE orders SET status = 'paid' WHERE id = 7")


def setup(lab):
    lab.sql("INSERT INTO orders (id, status) VALUES (7, 'pending')")


def complete(worker):
    completed = worker.call("complete_once", worker.db, Orders(worker), 7)
    return "completed" if completed else "already completed"


def without_lock(worker):
    orders = Orders(worker)
    orders.reload(7)
    if orders.is_completed(7):
        return "already completed"
    orders.complete(7)
    return "completed"


def check(lab):
    # Known limitation: a crash inside the framework's code repeats a part of it.
    allowed = (1, 2) if lab.crashed else (1,)
    assert len(lab.effects) in allowed, f"The order was completed {len(lab.effects)} times."
    assert lab.value("SELECT status FROM orders") == "paid", "The order stayed pending."
    return "The order is completed once."


FALSE_IS_VALID = ["is_completed"]
CASES = [Case("two_paths", complete, check, setup, naive=without_lock, symmetric=True)]
MUTANTS = [
    Mutant("python", "pg_try_advisory_lock(", "pg_try_advisory_xact_lock("),
    Mutant("php", "$orders->reload($orderId)", "null"),
]
