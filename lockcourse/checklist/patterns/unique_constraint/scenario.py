"""Two requests create the same user."""

from lockcourse.checklist.code.scenario import Case, Mutant


def create(worker):
    user = worker.call("get_or_create_user", worker.db, "ana@example.com")
    worker.lab.state[worker.name] = user["id"]
    return "created" if user["created"] else "found"


def check_then_insert(worker):
    if rows := worker.sql("SELECT id FROM users WHERE email = 'ana@example.com'"):
        worker.lab.state[worker.name] = rows[0][0]
        return "found"
    worker.sql("INSERT INTO users (email) VALUES ('ana@example.com')")
    return "created"


def check(lab):
    rows = lab.sql("SELECT id FROM users")
    assert len(rows) == 1, f"There are {len(rows)} users with the same email address."
    assert set(lab.state.values()) == set(rows[0]), "A request got the wrong row."
    created = list(lab.results.values()).count("created")
    assert created in ((0, 1) if lab.crashed else (1,)), f"{created} requests report a new row."
    return "One row is created, and both requests get its ID."


CASES = [
    Case(
        "same_key",
        create,
        check,
        naive=check_then_insert,
        naive_schema_omits=" UNIQUE",
        symmetric=True,
    )
]
MUTANTS = [
    Mutant("python", "cursor.rowcount == 1", "True"),
    Mutant("php", " UNIQUE", "", "mysql"),
    Mutant("laravel", " UNIQUE", ""),
]
