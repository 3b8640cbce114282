"""Two requests count a page view."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def count(worker):
    worker.call("increment", worker.db, 1, 1)


def count_event(worker):
    worker.call("process_once", worker.db, "event_1", lambda: count(worker))


def check_event(lab):
    assert lab.value("SELECT total FROM counters") == 1, "One event was not counted exactly once."
    return "The event is counted once."


def read_then_write(worker):
    total = worker.sql("SELECT total FROM counters WHERE id = 1")[0][0] + 1
    worker.sql(f"UPDATE counters SET total = {total} WHERE id = 1")


def setup(lab):
    lab.sql("INSERT INTO counters VALUES (1, 0)")


def check(lab):
    total = lab.value("SELECT total FROM counters")
    # Known limitation: a retry after the commit counts again.
    assert total in ((2, 3) if lab.crashed else (2,)), f"Two views were counted as {total}."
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
        languages=["python"],
        model_check=True,
    ),
    Case(
        "redelivery",
        count_event,
        check_event,
        symmetric=True,
        companions=["idempotent_consumer"],
        wrap_in_transaction=False,
    ),
]
MUTANTS = [
    Mutant("python", "counters.total + ", ""),
    Mutant("php", "counters.total + ", ""),
    Mutant("django", "if created:", "if True:"),
    Mutant("laravel", "counters.total + ", ""),
]
