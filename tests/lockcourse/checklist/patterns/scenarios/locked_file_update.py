"""Two processes each add 10 to a balance in a JSON file."""

import json

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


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


def sign_up(worker):
    def change(text):
        names = (text or "").split()
        return None if worker.name in names else " ".join([*names, worker.name])

    return worker.call("update_file", worker.lab.folder / "names.txt", change)


def check_names(lab):
    names = sorted((lab.folder / "names.txt").read_text().split())
    assert names == ["A", "B"], f"The file lists {names}."
    return "Both names are listed once."


CASES = [
    Case("credit", credit, check, naive=without_lock, symmetric=True, timeline_steps=3),
    Case("own_callback", sign_up, check_names, symmetric=True),
]
MUTANTS = [
    Mutant("python", 'known = account["operations"]', "known = []"),
    Mutant("php", "LOCK_EX", "LOCK_SH"),
]
