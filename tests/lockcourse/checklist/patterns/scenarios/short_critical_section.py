"""Two requests each add an item to a cart after a slow price lookup."""

from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def setup(lab):
    lab.sql("INSERT INTO carts (id, contents) VALUES (1, '')")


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


def edit_and_calculate(worker):
    def look_up(contents):
        worker.effect("Look up prices (slow)")
        return f"price of {contents}"

    save(worker, worker.name)
    worker.call("update_cart", worker.db, 1, look_up)


def check_result(lab):
    [(contents, result)] = lab.sql("SELECT contents, result FROM carts")
    assert result == f"price of {contents}", "The result belongs to an older input."
    return "The result belongs to the latest input."


def edit_during_the_lookup(worker):
    def look_up(contents):
        # This other connection would time out if the row were locked.
        worker.lab.sql("UPDATE carts SET contents = 'edited'")
        return f"price of {contents}"

    worker.call("update_cart", worker.db, 1, look_up)


#: These listings save the result themselves, instead of taking a second callback.
ORMS = ["laravel", "django"]
CASES = [
    Case(
        "slow_lookup",
        add_item,
        check,
        setup,
        naive=calculate_under_lock,
        symmetric=True,
        timeline_steps=1,
        languages=["python", "php", "symfony"],
    ),
    Case("two_edits", edit_and_calculate, check_result, setup, symmetric=True, languages=ORMS),
    Case("recalculates", edit_during_the_lookup, check_result, setup, workers="A", languages=ORMS),
]
MUTANTS = [
    Mutant("python", " or row[0] != contents", ""),
    Mutant("php", " FOR UPDATE", "", "postgresql"),
    Mutant("laravel", "lockForUpdate()->", "", "mysql"),
    Mutant("laravel", "if ($saved)", "if (true)", case="recalculates"),
    Mutant("django", "!= before.contents", "is None"),
    Mutant("django", ".select_for_update()", "", "postgresql"),
]
