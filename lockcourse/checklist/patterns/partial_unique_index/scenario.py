"""Two requests create a user whose email address also appears in soft-deleted rows."""

from lockcourse.checklist.code.scenario import Case, Mutant


def setup(lab):
    for _ in range(2):
        lab.sql("INSERT INTO users (email, deleted_at) VALUES ('ana@example.com', '2020-01-01')")


def create(worker):
    user = worker.call("get_or_create_user", worker.db, "ana@example.com")
    worker.lab.state[worker.name] = user["id"]
    return "created" if user["created"] else "found"


def check_then_insert(worker):
    query = "SELECT id FROM users WHERE email = 'ana@example.com' AND deleted_at IS NULL"
    if rows := worker.sql(query):
        worker.lab.state[worker.name] = rows[0][0]
        return "found"
    worker.sql("INSERT INTO users (email) VALUES ('ana@example.com')")
    return "created"


def check(lab):
    rows = lab.sql("SELECT id FROM users WHERE deleted_at IS NULL")
    assert len(rows) == 1, f"There are {len(rows)} active users with the same email address."
    assert set(lab.state.values()) == set(rows[0]), "A request got the wrong row."
    created = list(lab.results.values()).count("created")
    assert created in ((0, 1) if lab.crashed else (1,)), f"{created} requests report a new row."
    assert lab.value("SELECT COUNT(deleted_at) FROM users") == 2, "A soft-deleted row changed."
    return "One active row is created, and both requests get its ID."


CASES = [
    Case(
        "same_key",
        create,
        check,
        setup,
        naive=check_then_insert,
        naive_schema_omits=" UNIQUE",
        symmetric=True,
    )
]
MUTANTS = [
    Mutant("python", " AND deleted_at IS NULL", ""),
    Mutant("php", " UNIQUE", "", "mysql"),
]
