"""Two transfers move money between the same accounts in opposite directions."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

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


def give_up_halfway(worker):
    def work():
        worker.sql("UPDATE accounts SET balance = balance - 30 WHERE id = 1")
        return False

    return worker.call("retry_transaction", worker.db, work)


def check_rolled_back(lab):
    assert lab.value("SELECT MIN(balance) FROM accounts") == 100, "Half the work was committed."
    assert lab.results["A"] is False, "The caller is not told about the failure."
    return "Nothing is committed."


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
    Case("gives_up", give_up_halfway, check_rolled_back, setup, workers="A"),
]
MUTANTS = [
    Mutant("python", "result is False", "False", case="gives_up"),
    Mutant("php", "$result === false", "false", case="gives_up"),
    Mutant("laravel", "$result === false", "false", case="gives_up"),
    Mutant("python", ", transaction(db):", ":"),
    Mutant("php", "return transaction($db, ", "return call_user_func("),
    Mutant("laravel", "DB::transaction(", "(fn ($work, $attempts) => $work())("),
    Mutant("django", "result is False", "False", case="gives_up"),
]
