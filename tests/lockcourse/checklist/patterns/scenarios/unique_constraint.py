"""Two requests create the same user."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

ORMS = ("laravel", "symfony", "django")


def create(worker):
    function = "get_or_create_user" if worker.lab.language in ORMS else "create_user_once"
    user = worker.call(function, worker.db, "ana@example.com")
    worker.lab.state[worker.name] = user["id"]
    return "created" if user["created"] else "found"


def check_then_insert(worker):
    if rows := worker.sql("SELECT id FROM users WHERE email = 'ana@example.com'"):
        worker.lab.state[worker.name] = rows[0][0]
        return "found"
    worker.sql("INSERT INTO users (email) VALUES ('ana@example.com')")
    return "created"


def check(lab, condition="TRUE"):
    rows = lab.sql(f"SELECT id FROM users WHERE {condition}")
    assert len(rows) == 1, f"There are {len(rows)} users with the same email."
    assert {lab.state["A"], lab.state["B"]} == set(rows[0]), "A request got the wrong row."
    created = list(lab.results.values()).count("created")
    assert created in ((0, 1) if lab.crashed else (1,)), f"{created} requests report a new row."
    return "One row is created, and both requests get its ID."


def sign_up(worker):
    def create_with_follow_up():
        if worker.call("get_or_create_user", worker.db, "ana@example.com")["created"]:
            worker.call("add_to_outbox", worker.db, "welcome")

    worker.transaction(create_with_follow_up)


def check_follow_up(lab):
    messages = lab.value("SELECT COUNT(*) FROM outbox")
    assert messages == 1, f"The new user gets {messages} welcome emails."
    return "Only the request that created the user adds the follow-up row."


def claim(worker):
    return "created" if worker.call("create_user", worker.db, "ana@example.com") else "taken"


def check_one_owner(lab):
    rows = lab.value("SELECT COUNT(*) FROM users")
    assert rows == 1, f"There are {rows} users with the same email."
    created = list(lab.results.values()).count("created")
    assert created in ((0, 1) if lab.crashed else (1,)), f"{created} requests got the row."
    return "One request creates the row, and the other learns that the value is taken."


def in_another_account(lab):
    lab.sql("INSERT INTO users (account_id, email) VALUES (1, 'a-17')")


def create_in_account(worker):
    has_orm = worker.lab.language in ORMS
    function = "get_or_create_account_user" if has_orm else "create_account_user_once"
    user = worker.call(function, worker.db, 2, "a-17")
    worker.lab.state[worker.name] = user["id"]
    return "created" if user["created"] else "found"


def check_then_insert_in_account(worker):
    if rows := worker.sql("SELECT id FROM users WHERE account_id = 2 AND email = 'a-17'"):
        worker.lab.state[worker.name] = rows[0][0]
        return "found"
    worker.sql("INSERT INTO users (account_id, email) VALUES (2, 'a-17')")
    return "created"


CASES = [
    Case(
        "same_key",
        create,
        check,
        naive=check_then_insert,
        naive_schema_omits=" UNIQUE",
        symmetric=True,
    ),
    Case(
        "follow_up",
        sign_up,
        check_follow_up,
        companions=["transactional_outbox"],
        symmetric=True,
        wrap_in_transaction=False,
    ),
    Case(
        "taken",
        claim,
        check_one_owner,
        naive=check_then_insert,
        naive_schema_omits=" UNIQUE",
        symmetric=True,
        variant="taken",
    ),
    Case(
        "composite_key",
        create_in_account,
        lambda lab: check(lab, "account_id = 2"),
        in_another_account,
        naive=check_then_insert_in_account,
        naive_schema_omits=" UNIQUE",
        symmetric=True,
        variant="composite",
        wrap_in_transaction=False,
    ),
]
MUTANTS = [
    Mutant("python", '"created": False', '"created": True'),
    Mutant("php", " UNIQUE", "", "mysql"),
    Mutant("laravel", "->unique(", "->index(", "mysql"),
    Mutant("django", 'fields=["email"]', 'fields=["email", "id"]', "postgresql"),
    Mutant("laravel", "$taken ? null :", "$taken ?:", "mysql"),
    Mutant("symfony", "'created' => false", "'created' => true", "mysql"),
]
