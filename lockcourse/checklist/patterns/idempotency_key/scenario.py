"""The customer's browser and a webhook both capture one payment."""

from lockcourse.checklist.code.scenario import Case, Mutant

RECORD_SALE = "INSERT INTO sales VALUES (42)"


def setup(lab):
    lab.sql("CREATE TABLE IF NOT EXISTS sales (order_id BIGINT)")
    lab.sql("DELETE FROM sales")
    lab.state["charges"] = {}


def charge(worker, key, request):
    charges = worker.lab.state["charges"]
    return worker.step(
        f"{request} with key {key}" if key else request,
        lambda: charges.setdefault(key or len(charges), f"charge-{len(charges) + 1}"),
    )


def capture(worker):
    outcome = worker.call(
        "call_once",
        worker.db,
        "capture-order-42",
        "charge 50",
        lambda key, request: charge(worker, key, request),
        lambda result: worker.sql(RECORD_SALE),
    )
    return [outcome["result"], "first" if outcome["first"] else "duplicate"]


def check_then_charge(worker):
    if not worker.sql("SELECT 1 FROM sales WHERE order_id = 42"):
        charge(worker, None, "charge 50")
        worker.sql(RECORD_SALE)


def check(lab):
    charges = len(lab.state["charges"])
    assert charges == 1, f"The customer is charged {charges} times."
    sales = lab.value("SELECT COUNT(*) FROM sales")
    assert sales == 1, f"The sale is recorded {sales} times."
    results, roles = zip(*lab.results.values(), strict=True)
    assert set(results) == {"charge-1"}, "A caller got the wrong result."
    assert roles.count("first") in ((0, 1) if lab.crashed else (1,)), "One caller must be first."
    return "The customer is charged once, and the sale is recorded once."


CASES = [
    Case(
        "two_captures",
        capture,
        check,
        setup,
        naive=check_then_charge,
        timeline_steps=2,
        symmetric=True,
    )
]
MUTANTS = [
    Mutant("python", "send(operation_id, request)", "send(None, request)"),
    Mutant("php", " AND result IS NULL", ""),
    Mutant("laravel", "if ($first)", "if (true)"),
]
