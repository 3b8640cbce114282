"""Two transfers move money between the same accounts in opposite directions."""

from lockcourse.checklist.code.scenario import Case, Mutant

TRANSFERS = {"A": (1, 2, 30), "B": (2, 1, 5)}


def setup(lab):
    lab.sql("INSERT INTO accounts VALUES (1, 100), (2, 100)")


def transfer(worker):
    worker.call("transfer", worker.db, *TRANSFERS[worker.name])
    return "transferred"


def debit_then_credit(worker):
    from_id, to_id, cents = TRANSFERS[worker.name]
    worker.sql(f"UPDATE accounts SET balance = balance - {cents} WHERE id = {from_id}")
    worker.sql(f"UPDATE accounts SET balance = balance + {cents} WHERE id = {to_id}")
    return "transferred"


def check(lab):
    (first,), (second,) = lab.sql("SELECT balance FROM accounts ORDER BY id")
    assert first + second == 200, f"The accounts held 200 in total, and now hold {first + second}."
    # Known limitation: a retry after the commit transfers again.
    assert first in ((75, 45, 80) if lab.crashed else (75,)), "A transfer was lost or repeated."
    return "Both transfers complete, and the accounts still hold 200 in total."


CASES = [
    Case(
        "transfers",
        transfer,
        check,
        setup,
        naive=debit_then_credit,
        symmetric=True,
        timeline_steps=2,
    ),
]
MUTANTS = [
    Mutant("python", "with transaction(db):", "if True:"),
    Mutant("php", "return transaction($db, $work)", "return $work()"),
    Mutant("laravel", "DB::transaction(fn () => $work(), TRANSACTION_ATTEMPTS)", "$work()"),
]
