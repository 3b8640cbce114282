"""Doctrine's schema diff drops what no entity maps, unless the reader follows the SQL's comment."""

import re

import pytest

from lockcourse.checklist.code.rendering import render
from tests.lockcourse.checklist.patterns.callbacks.running import on, run
from tests.lockcourse.checklist.patterns.harness.scenario import Worker


@on(["symfony"])
@pytest.mark.parametrize(
    "pattern, tables",
    [
        ("conditional_update/wallet_debit", ["ledger"]),
        ("idempotent_consumer", ["processed_events"]),
        ("per_key_queue", ["job_queues", "queued_jobs"]),
    ],
)
def test_the_filter_keeps_new_tables(framework, database, pattern, tables):
    code = render(pattern, framework, database)

    def test(worker: Worker) -> None:
        unfiltered = worker.call("schema_diff", "Task")
        assert all(f"DROP TABLE {table}" in unfiltered for table in tables)
        for sql in code.schema, code.schema_excerpt:
            (regex,) = re.findall("schema_filter: '(.*)'", sql)
            diff = worker.call("schema_diff", "Task", regex)
            assert "caller_data" in diff and not any(table in diff for table in tables)

    run(pattern, framework, database, "schema", test)


@on(["symfony"], ["mysql", "mariadb", "postgresql"])
def test_a_mapping_keeps_new_columns_and_indexes(framework, database):
    def test(worker: Worker) -> None:
        for drop in "DROP failures", "DROP INDEX tasks_pending":
            assert drop in worker.call("schema_diff", "Task")
            assert drop not in worker.call("schema_diff", "MappedTask")

    run("skip_locked", framework, database, "schema", test)
    assert "Map new columns" in render("skip_locked", framework, database).schema_excerpt
