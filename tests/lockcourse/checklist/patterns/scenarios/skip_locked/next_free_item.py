"""Two orders each need a key from a pool of three."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

ORDERS = {"A": 1, "B": 2}


def setup(lab):
    lab.sql("INSERT INTO licence_keys (id, code) VALUES (1, 'K1'), (2, 'K2'), (3, 'K3')")


def assign(worker):
    return worker.call("assign_key", worker.db, ORDERS[worker.name])


def find_then_assign(worker):
    code = worker.sql("SELECT MIN(code) FROM licence_keys WHERE order_id IS NULL")[0][0]
    worker.sql(f"UPDATE licence_keys SET order_id = {ORDERS[worker.name]} WHERE code = '{code}'")
    return code


def check(lab):
    assert len(set(lab.results.values())) == 2, "Both orders got the same key."
    stored = dict(lab.sql("SELECT order_id, code FROM licence_keys WHERE order_id IS NOT NULL"))
    returned = {ORDERS[name]: code for name, code in lab.results.items()}
    assert stored == returned, "An order was not given the key that is stored for it."
    return "Each order gets a key of its own."


CASES = [
    Case(
        "two_orders", assign, check, setup, naive=find_then_assign, symmetric=True, timeline_steps=4
    )
]
MUTANTS = [
    Mutant("python", " FOR UPDATE SKIP LOCKED", "", "postgresql"),
    Mutant("php", " FOR UPDATE SKIP LOCKED", "", "mysql"),
    Mutant("laravel", "->lock('FOR UPDATE SKIP LOCKED')", "", "mysql"),
    Mutant("django", ".select_for_update(skip_locked=True)", "", "postgresql"),
]
