"""Two editors each add their name to one document."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def setup(lab):
    lab.sql("INSERT INTO documents VALUES (1, 'draft', 1)")


def edit(worker):
    body, version = worker.sql("SELECT body, version FROM documents WHERE id = 1")[0]
    saved = worker.call("save_document", worker.db, 1, f"{body} {worker.name}", version)
    return "saved" if saved else "conflict"


def edit_with_retry(worker):
    worker.call("change_document", worker.db, 1, lambda body: f"{body} {worker.name}")
    return "saved"


def overwrite(worker):
    body = worker.sql("SELECT body FROM documents WHERE id = 1")[0][0]
    worker.sql(f"UPDATE documents SET body = '{body} {worker.name}' WHERE id = 1")
    return "saved"


def check(lab):
    edits = lab.value("SELECT body FROM documents").split()[1:]
    saved = sorted(name for name, result in lab.results.items() if result == "saved")
    assert saved, "Both edits were rejected."
    for name in saved:
        assert name in edits, f"Worker {name}'s edit was confirmed and then overwritten."
    # Known limitation: a retry after the commit applies the change again.
    assert lab.crashed or sorted(edits) == saved, "A rejected or repeated edit was stored."
    if len(saved) == 2:
        return "Both edits are saved."
    return "One edit is saved, and the other editor is told about the conflict."


CASES = [
    Case(variant, worker, check, setup, naive=overwrite, variant=variant, symmetric=True)
    for variant, worker in [("reject", edit), ("retry", edit_with_retry)]
]
MUTANTS = [
    Mutant("python", ", version = version + 1", ""),
    Mutant("php", "$update->rowCount() === 1", "true"),
    Mutant("laravel", "where('version', $loadedVersion)", "query()"),
    Mutant("laravel", "->lockForUpdate()", "", "mysql"),
    Mutant("symfony", "OPTIMISTIC, $loadedVersion", "OPTIMISTIC"),
    Mutant("django", ".select_for_update()", "", "postgresql"),
]
