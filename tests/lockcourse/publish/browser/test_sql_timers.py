"""PGlite's lock timeout fires, whatever other timer PostgreSQL has started."""

import pytest

from locklab.stores.postgresql.protocol import cstring, message
from tests.lockcourse.publish.browser.sql_on_node import start

pytestmark = pytest.mark.needs("node")

#: Time passes only through the file, and a little with each reading.
CLOCK = """
const started = Date.now();
let readings = 0;
const elapsed = () => Number(require("node:fs").readFileSync(`${__dirname}/elapsed_ms`));
Date.now = () => started + elapsed() + Math.floor(readings++ / 10_000);
"""
LOCK_NOT_AVAILABLE = b"55P03"


def test_a_lock_wait_ends_just_when_the_statistics_are_due(tmp_path, monkeypatch):
    (tmp_path / "clock.cjs").write_text(CLOCK)
    elapsed_ms = tmp_path / "elapsed_ms"
    elapsed_ms.write_text("0")
    monkeypatch.setenv("NODE_OPTIONS", f'--require "{tmp_path}/clock.cjs"')
    exchange = start()

    def run(sql):
        return exchange(message(b"Q", cstring(sql.encode())), 0)

    run("CREATE TABLE t AS SELECT 1 AS n; SET lock_timeout = 1")
    run("BEGIN; UPDATE t SET n = 2; PREPARE TRANSACTION 'holder'")
    elapsed_ms.write_text("10000")  # PGSTAT_IDLE_INTERVAL
    assert LOCK_NOT_AVAILABLE in run("UPDATE t SET n = 3")
