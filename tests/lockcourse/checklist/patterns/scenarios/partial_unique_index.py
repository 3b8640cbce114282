"""Two requests create a user whose email address also appears in soft-deleted rows."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant

ORMS = ("laravel", "django")
ADDRESSES = {"A": 2, "B": 3}


def setup(lab):
    for _ in range(2):
        lab.sql("INSERT INTO users (email, deleted_at) VALUES ('ana@example.com', '2020-01-01')")


def create(worker):
    function = "get_or_create_user" if worker.lab.language in ORMS else "create_user_once"
    user = worker.call(function, worker.db, "ana@example.com")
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
    assert {lab.state["A"], lab.state["B"]} == set(rows[0]), "A request got the wrong row."
    created = list(lab.results.values()).count("created")
    assert created in ((0, 1) if lab.crashed else (1,)), f"{created} requests report a new row."
    assert lab.value("SELECT COUNT(deleted_at) FROM users") == 2, "A soft-deleted row changed."
    return "One active row is created, and both requests get its ID."


def setup_addresses(lab):
    rows = (
        "(1, 1, TRUE, NULL), (2, 1, FALSE, NULL), (3, 1, FALSE, NULL), (4, 1, TRUE, '2020-01-01')"
    )
    lab.sql(f"INSERT INTO addresses (id, user_id, is_default, deleted_at) VALUES {rows}")


def switch_default(worker):
    try:
        worker.call("make_default", worker.db, 1, ADDRESSES[worker.name])
    except CodeError as error:
        if "addresses_default" not in error.message:
            raise
        worker.call("make_default", worker.db, 1, ADDRESSES[worker.name])


def clear_then_set(worker):
    worker.sql("UPDATE addresses SET is_default = FALSE WHERE user_id = 1 AND is_default = TRUE")
    worker.sql(f"UPDATE addresses SET is_default = TRUE WHERE id = {ADDRESSES[worker.name]}")


def check_default(lab):
    defaults = lab.sql("SELECT id FROM addresses WHERE is_default = TRUE AND deleted_at IS NULL")
    assert len(defaults) == 1, f"The user has {len(defaults)} default addresses."
    assert defaults[0][0] in ADDRESSES.values(), "The default did not change."
    return "Only the later choice remains the default."


CASES = [
    Case(
        "same_key",
        create,
        check,
        setup,
        naive=check_then_insert,
        naive_schema_omits=" UNIQUE",
        symmetric=True,
    ),
    Case(
        "two_defaults",
        switch_default,
        check_default,
        setup_addresses,
        naive=clear_then_set,
        naive_schema_omits=" UNIQUE",
        symmetric=True,
        timeline_steps=3,
        variant="flag",
    ),
]
MUTANTS = [
    Mutant("python", " AND deleted_at IS NULL", ""),
    Mutant("php", " UNIQUE", "", "mysql"),
    Mutant("php", "UNIQUE INDEX addresses", "INDEX addresses", "postgresql"),
    Mutant("laravel", "ADD UNIQUE", "ADD", "mysql"),
    Mutant("django", 'fields=["email"]', 'fields=["email", "id"]', "postgresql"),
]
