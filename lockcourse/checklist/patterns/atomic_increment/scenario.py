"""Two requests count a page view."""

from lockcourse.checklist.code.scenario import Case, Mutant


def count(worker):
    return worker.call("increment", worker.db, 1, 1)


def read_then_write(worker):
    total = worker.sql("SELECT total FROM counters WHERE id = 1")[0][0] + 1
    worker.sql(f"UPDATE counters SET total = {total} WHERE id = 1")
    return total


def setup(lab):
    lab.sql("INSERT INTO counters VALUES (1, 0)")


def check(lab):
    total = lab.value("SELECT total FROM counters")
    # Known limitation: a retry after the commit counts again.
    assert total in ((2, 3) if lab.crashed else (2,)), f"Two views were counted as {total}."
    assert lab.results["A"] != lab.results["B"], "Both requests got the same total."
    return "Both views are counted."


CASES = [
    Case("missing_row", count, check, symmetric=True),
    Case(
        "existing_row",
        count,
        check,
        setup,
        naive=read_then_write,
        symmetric=True,
        timeline_steps=2,
        languages=["python"],
        model_check=True,
    ),
]
MUTANTS = [
    Mutant("python", "if not in_transaction(db)", "if False"),
    Mutant("php", "!$db->inTransaction()", "false"),
    Mutant("laravel", "counters.total + ", ""),
]
