"""Two orders get the first invoices of a new series."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

ORDERS = {"A": 71, "B": 72}
INSERT = "INSERT INTO invoices (order_id, series, number) VALUES"


def issue(worker):
    return worker.call("issue_invoice", worker.db, "INV", ORDERS[worker.name])


def max_plus_one(worker):
    number = worker.sql("SELECT COALESCE(MAX(number), 0) + 1 FROM invoices")[0][0]
    worker.sql(f"{INSERT} ({ORDERS[worker.name]}, 'INV', {number})")
    return number


def check(lab):
    invoices = dict(lab.sql("SELECT order_id, number FROM invoices"))
    numbers = sorted(invoices.values())
    assert numbers == [1, 2], f"The invoices have the numbers {' and '.join(map(str, numbers))}."
    for name, number in lab.results.items():
        assert invoices[ORDERS[name]] == number, f"Worker {name} got the wrong number."
    assert not lab.sql("SELECT 1 FROM number_series WHERE last_number <> 2"), "A number is skipped."
    return "The invoices have the numbers 1 and 2."


def issue_for_the_same_order(worker):
    return worker.call("issue_invoice", worker.db, "INV", ORDERS["A"])


def check_one_invoice(lab):
    assert lab.results == {"A": 1, "B": 1}, "The attempts got different numbers."
    assert lab.value("SELECT last_number FROM number_series") == 1, "A number is skipped."
    return "Both attempts get the number 1."


def take_number(worker):
    return worker.call("next_number", worker.db, "FORM")


def show_max_plus_one(worker):
    return worker.sql("SELECT COALESCE(MAX(number), 0) + 1 FROM invoices")[0][0]


def check_different_numbers(lab):
    assert lab.results["A"] != lab.results["B"], "Two forms got the same number."
    return "Each form gets a number of its own."


CASES = [
    Case(
        "new_series",
        issue,
        check,
        naive=max_plus_one,
        naive_schema_omits=" UNIQUE",
        symmetric=True,
        timeline_steps=5,
    ),
    Case("overlapping_retry", issue_for_the_same_order, check_one_invoice, symmetric=True),
    Case(
        "number_first",
        take_number,
        check_different_numbers,
        naive=show_max_plus_one,
        symmetric=True,
        variant="in_advance",
    ),
]
MUTANTS = [
    Mutant(
        "python",
        "return existing[0]",
        "return number",
    ),
    Mutant("php", "last_number - 1", "last_number"),
    Mutant("laravel", "$invoice->wasRecentlyCreated", "true"),
    Mutant("django", "if created:", "if True:"),
    Mutant("symfony", "SELECT number FROM", "SELECT number + 1 FROM", "mysql"),
    Mutant("symfony", "last_number = last_number + 1", "name = name", "mysql"),
]
