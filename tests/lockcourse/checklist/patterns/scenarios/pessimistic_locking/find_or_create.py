"""Two messages arrive from a contact whose earlier conversations are closed or deleted."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

OPEN = (
    "SELECT id FROM conversations WHERE contact_id = 1 AND status = 'open' AND deleted_at IS NULL"
)


def setup(lab):
    lab.sql("INSERT INTO contacts (id) VALUES (1)")
    lab.sql("INSERT INTO conversations (contact_id, status) VALUES (1, 'closed'), (1, 'open')")
    lab.sql("UPDATE conversations SET deleted_at = '2020-01-01' WHERE status = 'open'")


def receive(worker):
    worker.lab.state[worker.name] = worker.call("find_or_create_conversation", worker.db, 1)
    return "done"


def check_then_insert(worker):
    if not worker.sql(OPEN):
        worker.sql("INSERT INTO conversations (contact_id, status) VALUES (1, 'open')")
    return "done"


def check(lab):
    rows = lab.sql(OPEN)
    assert len(rows) == 1, f"The contact has {len(rows)} open conversations."
    assert set(lab.state.values()) <= set(rows[0]), "A message got the wrong conversation."
    return "Both messages go to one new conversation."


CASES = [
    Case(
        "two_messages",
        receive,
        check,
        setup,
        naive=check_then_insert,
        symmetric=True,
        timeline_steps=4,
    )
]
MUTANTS = [
    Mutant("python", " FOR UPDATE", "", "postgresql"),
    Mutant("php", " FOR UPDATE", "", "mysql"),
    Mutant("laravel", "::lockForUpdate()", "::query()", "mysql"),
    Mutant("laravel", "::where($open)", "::withTrashed()->where($open)"),
    Mutant("django", ".select_for_update()", "", "postgresql"),
]
