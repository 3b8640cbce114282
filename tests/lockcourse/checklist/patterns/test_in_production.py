"""What the patterns meet in a real application: migrations, large tables and several users."""

import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from lockcourse.checklist.code.folders import code_ids
from lockcourse.checklist.code.laravel_migration import own_tables
from lockcourse.checklist.code.rendering import render
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    databases,
    requirements,
    scenario,
)
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.network_faults import LostConnectionLab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError
from tests.php_stacks import current_php

NOBODY = 65534
#: Tables that many applications have, so a migration must not create them.
USUAL_TABLES = {
    "users",
    "orders",
    "products",
    "wallets",
    "accounts",
    "invoices",
    "jobs",
    "sessions",
}


def run(lab_type, pattern, steps, language, database, **options):
    case = Case("steps", steps, lambda lab: "", workers="A", wrap_in_transaction=False, **options)
    with lab_type(pattern, case, language, database) as lab:
        lab.run()


@pytest.mark.parametrize(
    "database",
    [
        pytest.param(name, marks=requirements("laravel", name))
        for name in ("mysql", "postgresql", "sqlite")
    ],
)
def test_laravel_migrations_create_only_the_new_tables(database):
    def migrate_all(worker):
        for pattern in code_ids():
            if database not in databases(pattern):
                continue
            code = render(pattern, "laravel", database)
            own = own_tables(code.schema)
            tables = set(re.findall(r"CREATE TABLE (\w+)", code.schema)) - set(own)
            assert not tables & USUAL_TABLES, f"{pattern} must mark the reader's own tables"
            if code.schema_kind == "migration":
                continue  # Every scenario runs on the tables that migration.php creates.
            assert bool(code.migration) == bool(tables), pattern
            if tables:
                worker.lab.db.load(
                    "".join(f"CREATE TABLE {one} (id BIGINT UNIQUE);\n" for one in own)
                )
                (worker.lab.folder / "migration.php").write_text(code.migration, "utf-8")
                earlier = len(worker.lab.trace) + bool(worker.current)
                worker.call("run_migration", worker.lab.folder / "migration.php")
                executed = "".join(step[2] for step in worker.lab.trace[earlier:])
                for table in tables:
                    worker.lab.sql(f"SELECT * FROM {table}")
                for index, table in re.findall(r"INDEX (\w+)\s+ON (\w+)", code.schema):
                    assert (index in executed + worker.current[2]) == (table in tables), pattern

    case = Case("migrate", migrate_all, lambda lab: "", workers="A")
    with Lab("conditional_update", case, "laravel", database) as lab:
        lab.sources = ["<?php function runMigration($path) { (require $path)->up(); }"]
        lab.run()


def test_laravel_code_uses_the_methods_of_laravels_jobs():
    for pattern in code_ids():
        for case in scenario(pattern)["CASES"]:
            code = render(pattern, "laravel", databases(pattern)[0], case.variant)
            assert set(re.findall(r"\$job->(\w+)\(", code.source)) <= {"release", "delete"}, pattern


@pytest.mark.needs("current-php", "redis", "mysql")
def test_laravel_does_not_continue_at_a_weaker_isolation_level():
    def lose_begin(worker):
        gate = worker.gate

        def gate_and_arm(kind, text):
            gate(kind, text)
            if text == "BEGIN" and not worker.lab.proxy.fired:
                worker.lab.proxy.arm("drop", 0)

        worker.gate = gate_and_arm
        with pytest.raises(CodeError, match="isolation level was lost"):
            worker.call("run_serializable", lambda: None)

    run(LostConnectionLab, "serializable_transaction", lose_begin, "laravel", "mysql")


@pytest.mark.needs("mysql")
@pytest.mark.parametrize(
    "pattern, function",
    [
        ("at_most_once", "stalled_deliveries"),
        ("idempotency_key", "unfinished_calls"),
        ("idempotency_key", "expired_calls"),
        ("job_claim", "abandoned_claims"),
        ("reconciliation", "pending_requests"),
        ("deferred_deletion", "purge_assets"),
    ],
)
def test_scheduled_query_can_use_an_index(pattern, function):
    def explain(worker):
        worker.call(function, worker.db, *([print] if function == "purge_assets" else []))
        plan = json.loads(worker.lab.value(f"EXPLAIN FORMAT=JSON {worker.current[2]}"))
        first_table = re.search(r'"table_name".*?"rows_examined', json.dumps(plan))[0]
        assert "possible_keys" in first_table

    run(Lab, pattern, explain, "python", "mysql")


#: A statement that uses the file `path`. It runs once as root, and then as another user.
FILE_RUNS = {
    ("file_lock", "python"): "assert run_if_free(path, lambda: None)",
    ("file_lock", "php"): "runIfFree($path, fn () => null) || exit(1);",
    ("locked_file_update", "python"): "update_file(path, lambda text: text + 'x')",
    ("locked_file_update", "php"): "updateFile($path, fn ($text) => $text . 'x');",
}


@pytest.mark.needs("current-php")
@pytest.mark.skipif(os.name != "posix" or os.geteuid() != 0, reason="only root can switch users")
@pytest.mark.parametrize("pattern, language", FILE_RUNS)
def test_a_run_as_root_does_not_lock_the_application_out(pattern, language):
    statement, source = FILE_RUNS[pattern, language], render(pattern, language).source
    with tempfile.TemporaryDirectory() as folder:  # only root may enter the parents of tmp_path
        data = Path(folder, "data")
        data.touch(0o600)
        for path in (folder, data):
            os.chown(path, NOBODY, NOBODY)
        if language == "python":
            steps = ["import os", "path = 'data'", statement, f"os.setuid({NOBODY})", statement]
            command = [sys.executable, "-c", "\n".join([source, *steps])]
        else:
            steps = ["$path = 'data';", statement, f"posix_setuid({NOBODY});", statement]
            command = [current_php(), "-r", source.removeprefix("<?php") + "".join(steps)]
        subprocess.run(command, cwd=folder, check=True, umask=0o022)
        assert (data.stat().st_uid, data.stat().st_mode & 0o777) == (NOBODY, 0o600)
