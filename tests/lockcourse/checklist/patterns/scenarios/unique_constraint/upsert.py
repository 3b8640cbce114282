"""Two imports contain the same product."""

from dataclasses import replace

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def run_import(worker):
    worker.call("import_product", worker.db, "L-1", "Lamp")
    return "done"


def import_then_rename(worker):
    worker.call("import_product", worker.db, "L-1", "Old lamp")
    return run_import(worker)


def check_then_insert(worker):
    if not worker.sql("SELECT id FROM products WHERE sku = 'L-1'"):
        worker.sql("INSERT INTO products (sku, name) VALUES ('L-1', 'Lamp')")
    return "done"


def check(lab):
    names = [name for (name,) in lab.sql("SELECT name FROM products")]
    assert len(names) == 1, f"The product exists {len(names)} times."
    assert names == ["Lamp"], "The product was not updated."
    return "The product exists once, with the imported name."


NEW_ITEM = Case("new_item", run_import, check, symmetric=True)
CASES = [
    replace(NEW_ITEM, naive=check_then_insert, naive_schema_omits=" UNIQUE"),
    replace(NEW_ITEM, name="known_item", worker=import_then_rename, workers="A"),
]
MUTANTS = [
    Mutant("python", "SET name = ?", "SET name = COALESCE(products.name, ?)", case="known_item"),
    Mutant("php", " UNIQUE", "", "mysql"),
    Mutant("laravel", "['name'],", "['sku'],", case="known_item"),
    Mutant("django", "update_or_create", "get_or_create", case="known_item"),
]
