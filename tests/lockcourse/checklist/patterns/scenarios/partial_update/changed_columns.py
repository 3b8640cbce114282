"""Two forms were opened before a sale. Each changes a different column."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

ORIGINAL = {"name": "Mug", "description": "White", "stock": 2}
EDITED = {"A": ORIGINAL | {"name": "Cup"}, "B": ORIGINAL | {"description": "Blue"}}


def setup(lab):
    lab.sql("INSERT INTO products (id, name, description, stock) VALUES (1, 'Mug', 'White', 1)")


def save_changes(worker):
    worker.call("save_changes", worker.db, 1, ORIGINAL, EDITED[worker.name])


def save_everything(worker):
    assignments = ", ".join(f"{key} = {value!r}" for key, value in EDITED[worker.name].items())
    worker.sql(f"UPDATE products SET {assignments} WHERE id = 1")


def check(lab):
    [(name, description, stock)] = lab.sql("SELECT name, description, stock FROM products")
    assert (name, description) == ("Cup", "Blue"), "One of the two edits was undone."
    assert stock == 1, "The sold item is in stock again."
    return "Both edits are saved, and the stock is untouched."


CASES = [Case("two forms", save_changes, check, setup, naive=save_everything, symmetric=True)]
MUTANTS = [
    Mutant("python", " and edited[column] != original[column]", ""),
    Mutant("django", "update_fields=changed", ""),
    Mutant("php", " && $edited[$column] !== $original[$column]", ""),
    Mutant("laravel", " && $edited[$column] !== $original[$column]", ""),
]
