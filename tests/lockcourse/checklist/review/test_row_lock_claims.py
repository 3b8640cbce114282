"""What the results on row locks say about Laravel and Doctrine, on real servers."""

import json
import subprocess
from contextlib import closing
from pathlib import Path

import pytest

from tests.lockcourse.checklist.patterns.harness.catalogue import requirements
from tests.lockcourse.checklist.patterns.harness.databases import open_database
from tests.php_stacks import current_php
from tests.tiers import repeat_unless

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


@pytest.mark.parametrize(
    "database",
    [
        pytest.param(one, marks=requirements("laravel", one) + repeat_unless(one == "postgresql"))
        for one in ("mysql", "mariadb", "postgresql")
    ],
)
def test_each_mistake_and_remedy_does_what_the_results_say(database: str, tmp_path: Path) -> None:
    with closing(open_database(database, tmp_path)) as db:
        db.load(SCHEMA)
        command = [current_php(), Path(__file__).with_name("row_locks.php"), json.dumps(db.pdo)]
        php = subprocess.run(command, capture_output=True, text=True, timeout=60)
    assert php.returncode == 0, php.stdout + php.stderr
    seen = json.loads(php.stdout)
    expected = ON_POSTGRESQL if database == "postgresql" else ON_MYSQL
    assert {name: seen[name] for name, part in expected.items() if part not in seen[name]} == {}
