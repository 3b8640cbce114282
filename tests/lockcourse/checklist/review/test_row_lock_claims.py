"""What the results on row locks say about Laravel and Doctrine, on real servers."""

import json
import re
import subprocess
from contextlib import closing
from pathlib import Path

import pytest

from locklab import explore
from locklab.stores import mysql
from tests.lockcourse.checklist.patterns.harness.databases import open_database
from tests.lockcourse.checklist.pull_requests.application import on_each
from tests.lockcourse.checklist.views import result_view
from tests.php_stacks import current_php

SCHEMA = """
CREATE TABLE orders (id INT PRIMARY KEY, total INT);
CREATE TABLE items (id INT PRIMARY KEY, order_id INT);
INSERT INTO orders VALUES (1, 10);
INSERT INTO items VALUES (1, 1);
"""
#: Whether order 1 is locked after each piece of code in row_locks.php, or a part of its error.
ON_MYSQL = {
    "laravel: lock": "locked",
    "laravel: loaded model": "free",
    "laravel: second connection": "free",
    "laravel: join": "locked",
    "laravel: outer join": "locked",
    "laravel: max": "locked",
    "laravel: count": "locked",
    "laravel: group": "locked",
    "laravel: parent, then count": "locked",
    "laravel: read-only": "READ ONLY",
    "doctrine: lock": "locked",
    "doctrine: no transaction": "An open transaction is required",
    "doctrine: cache miss": "locked",
    "doctrine: cache hit": "free",
    "doctrine: count": "locked",
    "doctrine: eager": "locked",
    "doctrine: eager, by DQL": "free",
}
ON_POSTGRESQL = ON_MYSQL | {
    "laravel: outer join": "0A000",
    "laravel: max": "0A000",
    "laravel: count": "0A000",
    "laravel: group": "0A000",
    "laravel: read-only": "read-only",
    "doctrine: count": "0A000",
    "doctrine: eager": "0A000",
}


@on_each(differs_on=["postgresql"])
def test_each_mistake_and_remedy_does_what_the_results_say(database: str, tmp_path: Path) -> None:
    with closing(open_database(database, tmp_path)) as db:
        db.load(SCHEMA)
        command = [current_php(), Path(__file__).with_name("row_locks.php"), json.dumps(db.pdo)]
        php = subprocess.run(command, capture_output=True, text=True, timeout=60)
    assert php.returncode == 0, php.stdout + php.stderr
    seen = json.loads(php.stdout)
    expected = ON_POSTGRESQL if database == "postgresql" else ON_MYSQL
    assert {name: seen[name] for name, part in expected.items() if part not in seen[name]} == {}


def add_item(steps: str):
    """Add a second item to order 1, which allows two, with the lock that `steps` ask for."""

    def worker(me):
        db = me.shared.db
        ids = [id for (id,) in db.execute("SELECT id FROM items WHERE order_id = 1")]
        db.execute("BEGIN")
        if re.search("to count or total them.*? lock that parent before any other", steps):
            db.execute("SELECT id FROM orders WHERE id = 1 FOR UPDATE")
            items = db.execute("SELECT id FROM items WHERE order_id = 1 FOR UPDATE")
        else:
            marks = ", ".join("?" * len(ids))
            items = db.execute(f"SELECT id FROM items WHERE id IN ({marks}) FOR UPDATE", ids)
        if items.rowcount < 2:
            db.execute("INSERT INTO items VALUES (?, 1)", ord(me.name))
        db.execute("COMMIT")

    return worker, "SELECT COUNT(*) > 2 FROM items"


def replace_default(steps: str):
    """Detach all the items of order 1 and add one, so that exactly one is left."""

    def worker(me):
        db = me.shared.db
        ids = [id for (id,) in db.execute("SELECT id FROM items WHERE order_id = 1")]
        db.execute("BEGIN")
        if re.search("all of a parent's rows.*? lock that parent before any other", steps):
            db.execute("SELECT id FROM orders WHERE id = 1 FOR UPDATE")
            db.execute("UPDATE items SET order_id = NULL WHERE order_id = 1")
        else:
            db.execute("UPDATE items SET order_id = NULL WHERE id = ?", ids[0])
        db.execute("INSERT INTO items VALUES (?, 1)", ord(me.name))
        db.execute("COMMIT")

    return worker, "SELECT COUNT(*) > 1 FROM items WHERE order_id = 1"


def spend(steps: str):
    """Each worker has an item of its own, and spends 8 of the 10 in the row that it joined."""

    def worker(me):
        db = me.shared.db
        db.execute("BEGIN")
        db.execute("INSERT INTO items VALUES (?, 1)", ord(me.name))
        lock = "FOR UPDATE" if re.search("joined row.*? its own locking query", steps) else ""
        if db.execute(f"SELECT total FROM orders WHERE id = 1 {lock}").value >= 8:
            db.execute("UPDATE orders SET total = total - 8 WHERE id = 1")
        db.execute("COMMIT")

    return worker, "SELECT total < 0 FROM orders"


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    "program, recipe, answer",
    [
        (add_item, "deadlock_found", "work=database"),
        (replace_default, "deadlock_found", "work=with_effects"),
        (spend, "deadlock_found", "work=database"),
        (spend, "lock_wait_timeout", "holder=not_found"),
    ],
)
def test_a_narrower_lock_keeps_the_invariant_only_as_the_steps_say(program, recipe, answer):
    question, choice = answer.split("=")
    stack = {"stack_framework": "laravel", "stack_database": "mysql"}
    view = result_view({"recipe": recipe, f"{recipe}.{question}": choice} | stack)

    def setup(lab):
        lab.shared.db = mysql(SCHEMA)

    def verdict(steps):
        worker, is_broken = program(steps)

        def check(lab):
            return "broken" if lab.shared.db.execute(is_broken).value else None

        return explore(worker, setup=setup, check=check, pauses=0).verdict

    assert verdict("") == "violated"
    assert verdict(" ".join(view["lead"]["steps"])) == "holds within bounds"


CHILDREN = """
INSERT INTO items VALUES (2, 1);
CREATE TABLE notes (order_id INT, FOREIGN KEY (order_id) REFERENCES orders (id));
"""
DETACH = "UPDATE items SET order_id = NULL WHERE id = {}".format


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    "words, other_transaction",
    [
        ("locks that parent or those rows", [DETACH(1), DETACH(2)]),
        (
            "inserts or updates a child of it in any table",
            [DETACH(1), "INSERT INTO notes VALUES (1)"],
        ),
    ],
    ids=["changes the items by ID", "inserts into another table"],
)
def test_other_transactions_deadlock_unless_they_lock_the_parent_too(words, other_transaction):
    """A locks the order, and then changes all of its items in the order of an index."""
    stack = {"stack_framework": "laravel", "stack_database": "mysql"}
    view = result_view({"recipe": "deadlock_found", "deadlock_found.work": "database"} | stack)

    def setup(lab):
        lab.shared.db = mysql(SCHEMA + CHILDREN)

    def verdict(steps):
        def worker(me):
            db = me.shared.db
            db.execute("BEGIN")
            if me.name == "A" or words in steps:
                db.execute("SELECT id FROM orders WHERE id = 1 FOR UPDATE")
            # One statement for each row, because the checker cannot stop inside a statement.
            for statement in [DETACH(2), DETACH(1)] if me.name == "A" else other_transaction:
                db.execute(statement)
            db.execute("COMMIT")

        def check(lab):
            return "a deadlock" if "raised" in lab.outcome.values() else None

        return explore(worker, setup=setup, check=check, pauses=0).verdict

    assert verdict("") == "violated"
    assert verdict(" ".join(view["lead"]["steps"])) == "holds within bounds"
