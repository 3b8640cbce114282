"""Two requests each add an item to a cart after a slow price lookup."""

from functools import partial

from lockcourse.checklist.code.scenario import Case, Mutant


def setup(lab):
    lab.sql("INSERT INTO carts VALUES (1, '')")


def calculate(worker, contents):
    worker.effect("Look up prices (slow)")
    return "".join(sorted({*contents, worker.name}))


def save(worker, contents):
    worker.sql(f"UPDATE carts SET contents = '{contents}' WHERE id = 1")


def add_item(worker):
    worker.call("update_cart", worker.db, 1, partial(calculate, worker), partial(save, worker))
    return "saved"


def calculate_under_lock(worker):
    is_sqlite = worker.lab.database == "sqlite"
    worker.sql("BEGIN IMMEDIATE" if is_sqlite else "BEGIN")
    lock = "" if is_sqlite else " FOR UPDATE"
    [(contents,)] = worker.sql(f"SELECT contents FROM carts WHERE id = 1{lock}")
    save(worker, calculate(worker, contents))
    worker.sql("COMMIT")
    return "saved"


def check(lab):
    waiting = set()
    for name, kind, *_ in lab.trace:
        waiting.discard(name)
        if kind == "wait":
            waiting.add(name)
        assert not (kind == "service" and waiting), (
            "One request waited for the other's slow lookup."
        )
    assert lab.value("SELECT contents FROM carts") == "AB", "An item was lost."
    return "Both items are saved, and neither request waits for the other's lookup."


CASES = [
    Case(
        "slow_lookup",
        add_item,
        check,
        setup,
        naive=calculate_under_lock,
        symmetric=True,
        timeline_steps=1,
    )
]
MUTANTS = [
    Mutant("python", " or row[0] != contents", ""),
    Mutant("php", " FOR UPDATE", "", "postgresql"),
]
