"""Two processes each add 10 to a balance in a JSON file."""

import json

from lockcourse.checklist.code.scenario import Case, Mutant


def balance(lab):
    path = lab.folder / "account.json"
    return json.loads(path.read_text())["balance"] if path.exists() else 0


def credit(worker):
    return worker.call("add_credit", worker.lab.folder / "account.json", f"op-{worker.name}", 10)


def without_lock(worker):
    text = json.dumps(
        {"balance": worker.step("Read the balance", lambda: balance(worker.lab)) + 10}
    )

    def write():
        (worker.lab.folder / "account.json").write_text(text)

    worker.step(f"Write {text}", write)


def check(lab):
    assert balance(lab) == 20, f"The balance is {balance(lab)} instead of 20."
    return "Both credits are saved, and the balance is 20."


CASES = [Case("credit", credit, check, naive=without_lock, symmetric=True, timeline_steps=3)]
MUTANTS = [
    Mutant("python", 'operation_id in account["operations"]', "False"),
    Mutant("php", "LOCK_EX", "LOCK_SH"),
]
