"""Unique keys of several columns, and rows that Eloquent hides."""

import re

import pytest

from lockcourse.checklist.shared_texts import shared_text
from tests.lockcourse.checklist.patterns.harness.catalogue import databases, requirements
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError

pytestmark = pytest.mark.slow


def on(*languages):
    runs = [pytest.param(one, marks=requirements(one, "mysql")) for one in languages]
    return pytest.mark.parametrize("language", runs)


def run(pattern, steps, language, edit, variant=""):
    case = Case("steps", steps, lambda lab: "", workers="A", variant=variant)
    with Lab(pattern, case, language, "mysql", edit) as lab:
        lab.run()


@on("python", "php", "laravel")
def test_a_merge_on_two_columns_keeps_the_other_accounts_row(language):
    def merge(worker):
        sql = worker.lab.sql
        sql("ALTER TABLE users ADD account_id INT")
        sql("INSERT INTO users VALUES (1, 'a', 1), (2, 'a', 2), (3, 'a', 1)")
        assert list(map(tuple, worker.call("find_duplicates", worker.db))) == [(3, 1)]
        worker.call("deduplicate", worker.db, [[3, 1], [2, 1]])
        assert sql("SELECT id FROM users ORDER BY id") == [(1,), (2,)]
        assert sql("SELECT * FROM merged_users") == [(1, 3, "a", 1)]

    key = 'KEY_COLUMNS = "' if language == "python" else "KEY_COLUMNS = '"
    run("deduplicate_then_index", merge, language, (key, f"{key}account_id, "))


@on("python", "php", "laravel", "django")
def test_a_merge_on_a_server_that_requires_primary_keys(language):
    def merge(worker):
        worker.sql("SET sql_require_primary_key = 1")
        worker.call("deduplicate", worker.db, [])

    run("deduplicate_then_index", merge, language, ("", ""))


@pytest.mark.parametrize(
    "database",
    [
        pytest.param(one, marks=requirements("python", one))
        for one in databases("deduplicate_then_index")
    ],
)
def test_the_advised_generated_column_merges_and_rejects_keys_with_null(database):
    expression, on_postgresql, elsewhere = re.findall("`(.+?)`", shared_text("null_keys"))
    kind = on_postgresql if database == "postgresql" else elsewhere
    insert = "INSERT INTO users (email, attachment) VALUES "

    def merge(worker):
        sql = worker.lab.sql
        sql("CREATE TABLE files (id INT PRIMARY KEY)")
        sql("INSERT INTO files VALUES (1)")
        key = "" if database == "sqlite" else ", ADD FOREIGN KEY (attachment)"
        sql(f"ALTER TABLE users ADD attachment INT{key} REFERENCES files (id) ON DELETE CASCADE")
        sql("CREATE UNIQUE INDEX old_key ON users (email, attachment)")
        sql(insert + "('a', NULL), ('a', 1), ('a', NULL)")
        worker.sql(f"ALTER TABLE users ADD part INT GENERATED ALWAYS AS ({expression}) {kind}")
        worker.call("deduplicate", worker.db, worker.call("find_duplicates", worker.db))
        assert sql("SELECT id, attachment FROM users ORDER BY id") == [(1, None), (2, 1)]
        with pytest.raises(CodeError, match=r"(?i)unique|duplicate"):
            worker.sql(insert + "('a', NULL)")

    case = Case("null", merge, lambda lab: "", workers="A", changes_schema=True)
    edit = 'KEY_COLUMNS = "', 'KEY_COLUMNS = "part, '
    with Lab("deduplicate_then_index", case, "python", database, edit) as lab:
        lab.run()


@on("laravel")
@pytest.mark.parametrize("variant", ["", "taken", "composite"])
def test_a_soft_deleted_row_keeps_its_key(language, variant):
    def create(worker):
        account = "2, " if variant == "composite" else ""
        worker.lab.sql(f"INSERT INTO users VALUES (1, {account}'2026-01-01', 'a')")
        if variant == "composite":
            assert worker.call("get_or_create_account_user", 2, "a") == {"id": 1, "created": False}
        elif variant == "taken":
            assert worker.call("create_user", "a") is None
        else:
            with pytest.raises(CodeError, match="was deleted"):
                worker.call("get_or_create_user", "a")

    edit = "email VARCHAR", "deleted_at TIMESTAMP NULL, email VARCHAR"
    run("unique_constraint", create, language, edit, variant)
