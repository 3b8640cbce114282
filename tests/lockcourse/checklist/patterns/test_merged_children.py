"""`deduplicate()` refuses to delete a user to whom a foreign key still refers."""

import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

import pytest

from lockcourse.checklist.code.folders import DATABASES, LANGUAGES
from tests.lockcourse.checklist.patterns.harness.catalogue import in_laravel_and_another
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError
from tests.lockcourse.checklist.patterns.harness.scheduler import sweep

PATTERN = "deduplicate_then_index"
SERVERS = ("mysql", "mariadb", "postgresql")
USERS = """CREATE TABLE users (
    id BIGINT PRIMARY KEY, email VARCHAR(99), uuid VARCHAR(36) UNIQUE, team INT, referred_by BIGINT,
    UNIQUE (team, id), FOREIGN KEY (referred_by) REFERENCES users (id) ON DELETE SET NULL)"""
ORDERS = "CREATE TABLE orders (id INT, user_id BIGINT, FOREIGN KEY (user_id) REFERENCES users (id))"
USE_PREFIX = """<?php use Illuminate\\Support\\Facades\\DB;
    function usePrefix() { DB::setTablePrefix('app_'); }"""
REFUSAL = "Move or delete user 2's rows in .*"


@dataclass(frozen=True)
class Child:
    """A table that the reader has left out of the merge."""

    table: str
    column: str = "owner"
    kind: str = "BIGINT"
    key: str = "(owner) REFERENCES users (id) ON DELETE CASCADE"
    #: What `column` holds for the duplicate, and for the user who stays.
    duplicate: str = "2"
    kept: str = "1"

    def create(self, lab: Lab) -> None:
        columns = f"team INT DEFAULT 7, {self.column} {self.kind}"
        lab.sql(f"CREATE TABLE {self.table} ({columns}, FOREIGN KEY {self.key})")

    @property
    def insert(self) -> str:
        return f"INSERT INTO {self.table} ({self.column}) VALUES ({self.duplicate})"


SUBSCRIPTIONS = Child("subscriptions")
DEVICES = Child(
    "devices",
    kind="VARCHAR(36)",
    key="(owner) REFERENCES users (uuid) ON DELETE CASCADE",
    duplicate="'u2'",
    kept="'u1'",
)


def children(database: str) -> list[Child]:
    table, column = (
        ("`Group`", "`Order`") if database in ("mysql", "mariadb") else ('"Group"', '"Order"')
    )
    primary_key = "USERS" if database == "sqlite" else "users (id)"
    return [
        SUBSCRIPTIONS,
        DEVICES,
        Child("invoices", key="(owner) REFERENCES users (id) ON DELETE SET NULL"),
        Child("seats", key="(team, owner) REFERENCES users (team, id) ON DELETE CASCADE"),
        Child("reviews", key="(owner) REFERENCES users (id)"),  # What Django's CASCADE creates.
        Child(table, column, key=f"({column}) REFERENCES {primary_key} ON DELETE CASCADE"),
    ]


def on(languages: tuple[str, ...], databases: tuple[str, ...]) -> Any:
    stacks = [(language, database) for language in languages for database in databases]
    runs = [pytest.param(*one, marks=in_laravel_and_another(*one)) for one in stacks]
    return pytest.mark.parametrize("language, database", runs)


def create_users(lab: Lab) -> None:
    for statement in "DROP TABLE orders", "DROP TABLE users", USERS, ORDERS:
        lab.sql(statement)
    lab.sql("INSERT INTO users VALUES (1, 'a', 'u1', 7, NULL), (2, 'a', 'u2', 7, NULL)")
    lab.sql("INSERT INTO orders VALUES (1, 2)")


def merge(worker: Any) -> None:
    worker.call("deduplicate", worker.db, [[2, 1]])


def run(language: str, database: str, work: Callable[[Any], None]) -> None:
    case = Case("merge", work, lambda lab: "", create_users, workers="A")
    with Lab(PATTERN, case, language, database) as lab:
        lab.run()


def refuses_until_moved(worker: Any, child: Child) -> None:
    sql, rows = worker.lab.sql, f"{child.table} WHERE {child.column} = {child.duplicate}"
    with pytest.raises(CodeError, match=REFUSAL + child.table.split(".")[-1].strip('`"')):
        merge(worker)
    assert sql(f"SELECT COUNT(*) FROM {rows}") == [(1,)]
    assert sql("SELECT user_id FROM orders") == [(2,)] and not sql("SELECT * FROM merged_users")
    sql(f"UPDATE {rows.replace('WHERE', f'SET {child.column} = {child.kept} WHERE')}")


@on(LANGUAGES, DATABASES)
def test_the_merge_stops_at_each_table_that_was_left_out(language: str, database: str) -> None:
    def work(worker: Any) -> None:
        sql, tables = worker.lab.sql, children(database)
        sql("INSERT INTO users VALUES (3, 'b', 'u3', 7, 2)")
        refuses_until_moved(worker, Child("users", "referred_by"))
        for child in tables:
            child.create(worker.lab)
            sql(child.insert)
            refuses_until_moved(worker, child)
        merge(worker)
        assert sql("SELECT id, referred_by FROM users ORDER BY id") == [(1, None), (3, 1)]
        assert sql("SELECT user_id FROM orders") == [(1,)]
        assert all(sql(f"SELECT COUNT({one.column}) FROM {one.table}") == [(1,)] for one in tables)

    run(language, database, work)


@on(LANGUAGES, SERVERS)
def test_another_schema_counts_only_if_it_refers_to_our_users(language: str, database: str) -> None:
    def work(worker: Any) -> None:
        sql, own = worker.lab.sql, worker.lab.db.name
        other = f"{own}_billing"
        ours = Child(f"{other}.plans", key=f"(owner) REFERENCES {own}.users (id) ON DELETE CASCADE")
        theirs = Child(f"{other}.notes", key=f"(owner) REFERENCES {other}.users (id)")
        sql(f"CREATE SCHEMA {other}")
        try:
            sql(f"CREATE TABLE {other}.users (id BIGINT PRIMARY KEY)")
            sql(f"INSERT INTO {other}.users VALUES (2)")
            for child in ours, theirs:
                child.create(worker.lab)
                sql(child.insert)
            refuses_until_moved(worker, ours)
            merge(worker)
            assert sql("SELECT id FROM users") == [(1,)]
        finally:
            sql(f"DROP SCHEMA {other}" + (" CASCADE" if database == "postgresql" else ""))

    run(language, database, work)


@on(("laravel",), DATABASES)
def test_the_guard_follows_laravels_table_prefix(language: str, database: str) -> None:
    """Laravel adds no prefix to raw SQL, which fails until the reader does."""

    def work(worker: Any) -> None:
        sql = worker.lab.sql
        SUBSCRIPTIONS.create(worker.lab)
        sql(SUBSCRIPTIONS.insert)
        for table in "users", "orders", "subscriptions":
            sql(f"ALTER TABLE {table} RENAME TO app_{table}")
        worker.call("use_prefix")
        with pytest.raises(CodeError, match=REFUSAL + "app_subscriptions"):
            merge(worker)
        sql("UPDATE app_subscriptions SET owner = 1")
        merge(worker)
        assert sql("SELECT id FROM app_users") == [(1,)]

    case = Case("prefix", work, lambda lab: "", create_users, workers="A")
    with Lab(PATTERN, case, language, database) as lab:
        lab.sources[0] = re.sub("(FROM|JOIN|ON) users", r"\1 app_users", lab.sources[0])
        lab.sources.append(USE_PREFIX)
        lab.run()


@on(("laravel", "php", "python"), ("mysql",))
def test_a_missed_rename_does_not_turn_the_guard_off(language: str, database: str) -> None:
    def work(worker: Any) -> None:
        sql = worker.lab.sql
        SUBSCRIPTIONS.create(worker.lab)
        sql(SUBSCRIPTIONS.insert)
        sql("ALTER TABLE users RENAME TO customers")
        with pytest.raises(CodeError, match="users' doesn't exist"):
            merge(worker)
        assert sql("SELECT owner FROM subscriptions") == [(2,)]

    case = Case("rename", work, lambda lab: "", create_users, workers="A")
    with Lab(PATTERN, case, language, database) as lab:
        in_queries = r"(FROM |JOIN |ON |table\(')users"
        lab.sources[0] = re.sub(in_queries, r"\1customers", lab.sources[0])
        lab.run()


@on(LANGUAGES, SERVERS)
@pytest.mark.parametrize("child", [SUBSCRIPTIONS, DEVICES], ids=["id", "uuid"])
def test_a_child_inserted_during_the_merge_is_kept_or_rejected(
    child: Child, language: str, database: str
) -> None:
    def setup(lab: Lab) -> None:
        create_users(lab)
        child.create(lab)

    def work(worker: Any) -> bool:
        if language == "django" and database != "postgresql" and child is DEVICES:
            # Django defaults to READ COMMITTED, for which a note states the limit.
            worker.sql("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        with suppress(CodeError):  # A refusal, a rejected insert or a deadlock.
            if worker.name == "A":
                merge(worker)
            else:
                worker.transaction(lambda: worker.sql(child.insert))
            return True
        return False

    def check(lab: Lab) -> str:
        assert lab.value(f"SELECT COUNT(*) FROM {child.table}") == lab.results["B"]
        assert lab.results["A"] != lab.results["B"]
        return ""

    case = Case("concurrent", work, check, setup, changes_schema=True)
    with Lab(PATTERN, case, language, database) as lab:
        sweep(lab, work, ["switch"], False)
