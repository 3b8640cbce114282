"""A migration merges two users while a request inserts a third copy."""

from contextlib import suppress

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant

ADD_INDEX = "CREATE UNIQUE INDEX users_one_per_email ON users (email)"


def drop_constraint(lab):
    """Django's tables come from its models, which already have the constraint."""
    if lab.database == "sqlite":
        lab.sql("DROP TABLE users")
        lab.sql("CREATE TABLE users (id INTEGER PRIMARY KEY AUTOINCREMENT, email TEXT NOT NULL)")
    else:
        lab.sql("ALTER TABLE users DROP CONSTRAINT users_one_per_email")


def run_django_migration(worker):
    try:
        worker.sql(ADD_INDEX)
    except CodeError as error:  # Django skips a migration that it has already applied.
        if "already exists" not in error.message and "Duplicate key name" not in error.message:
            raise


def setup(lab):
    if lab.language == "django":
        drop_constraint(lab)
    lab.sql("INSERT INTO users (email) VALUES ('ana@example.com'), ('ana@example.com')")
    lab.sql("INSERT INTO orders (id, user_id) VALUES (1, 1), (2, 2)")


def insert_copy(worker):
    try:
        worker.sql("INSERT INTO users (email) VALUES ('ana@example.com')")
    except CodeError:
        return "rejected"
    return "created"


def migrate(worker):
    worker.call("deduplicate", worker.db, worker.call("find_duplicates", worker.db))
    if worker.lab.language == "django":
        run_django_migration(worker)
    return "migrated"


def migrate_or_insert(worker):
    if worker.name == "B":
        return insert_copy(worker)
    with suppress(CodeError):  # A new duplicate makes the first run fail.
        return migrate(worker)
    return migrate(worker)


def merge_without_index(worker):
    if worker.name == "B":
        return insert_copy(worker)
    worker.sql("UPDATE orders SET user_id = 1 WHERE user_id = 2")
    worker.sql("DELETE FROM users WHERE id = 2")
    return "migrated"


def check(lab):
    users = lab.value("SELECT COUNT(*) FROM users")
    assert users == 1, f"After the clean-up, {users} users still share one email address."
    assert lab.sql("SELECT user_id FROM orders") == [(1,), (1,)], "An order lost its user."
    assert (2, 1) in lab.sql("SELECT id, merged_into FROM merged_users"), "A row was not archived."
    return "One user remains with both orders, and the index rejects new duplicates."


def with_deleted_first_account(lab):
    setup(lab)
    lab.sql("ALTER TABLE users ADD password VARCHAR(60)")
    lab.sql("ALTER TABLE users ADD deleted_at TIMESTAMP NULL")
    lab.sql("UPDATE users SET password = 'old', deleted_at = '2026-01-01 00:00:00' WHERE id = 1")
    lab.sql("UPDATE users SET password = 'current' WHERE id = 2")


def review_and_migrate(worker):
    with suppress(CodeError):  # The suggested pair would keep the deleted account.
        migrate(worker)
    worker.call("deduplicate", worker.db, [[1, 2]])
    if worker.lab.language != "django":
        worker.call("add_unique_index", worker.db)  # As the later migration does.


def check_accounts(lab):
    assert lab.sql("SELECT password FROM users") == [("current",)], "The live account was deleted."
    archived = lab.sql("SELECT id, merged_into, password FROM merged_users")
    assert archived == [(1, 2, "old")], "The archive does not have the whole row."
    assert lab.sql("SELECT user_id FROM orders") == [(2,), (2,)], "An order lost its user."
    return "The live account remains, and the deleted one is archived with all its columns."


def with_index(lab):
    lab.sql(ADD_INDEX)


def sign_up(worker):
    return worker.call("create_user_once", worker.db, "ana@example.com")["id"]


def check_sign_up(lab):
    ids = {(key,) for key in lab.results.values()}
    assert list(ids) == lab.sql("SELECT id FROM users"), "The requests got different users."
    return "Both requests get the same user."


CASES = [
    # B has only one write, so interrupting the migration covers its positions.
    Case(
        "migration",
        migrate_or_insert,
        check,
        setup,
        naive=merge_without_index,
        changes_schema=True,
        symmetric=True,
        timeline_steps=12,
    ),
    Case(
        "soft_deleted",
        review_and_migrate,
        check_accounts,
        with_deleted_first_account,
        workers="A",
        changes_schema=True,
    ),
    Case(
        "after_migration",
        sign_up,
        check_sign_up,
        with_index,
        symmetric=True,
        changes_schema=True,
        wrap_in_transaction=False,
        languages=["python", "php", "symfony"],  # The other frameworks keep their own lookup.
    ),
]
MUTANTS = [
    Mutant("laravel", "UNIQUE INDEX", "INDEX"),
    Mutant("laravel", "isset($rows[$keepId]->deleted_at)", "false", case="soft_deleted"),
    Mutant(
        "python", "UPDATE orders SET user_id = ? WHERE", "DELETE FROM orders WHERE user_id = ? OR"
    ),
    Mutant("php", "UNIQUE INDEX", "INDEX"),
    Mutant("python", 'user.get("deleted_at") is not None', "False", case="soft_deleted"),
    Mutant("php", "isSoftDeleted($db, $keepId)", "false", "mysql", case="soft_deleted"),
    Mutant(
        "php",
        "merged_users SELECT k.id, d.*",
        "merged_users (merged_into, id) SELECT k.id, d.id",
        case="soft_deleted",
    ),
    Mutant("django", 'user.get("deleted_at") is not None', "False", case="soft_deleted"),
]
