"""SQL counts as comparing a time unless it is known only to copy it."""

import pytest

from locklab.engine.model.timestamps import EPOCH_S
from locklab.engine.search.time_commands import only_stores_time
from locklab.sql import MYSQL, POSTGRESQL, parse
from locklab.sql.value_use import interpreted_part
from locklab.stores.sql_commands import command


def dialect_of(sql):
    return POSTGRESQL if "::" in sql or "CONFLICT" in sql else MYSQL


@pytest.mark.parametrize(
    ("sql", "expected"),
    [
        ("INSERT INTO t (note, at) VALUES ('order paid', ?), ('<b>', NOW(6))", True),
        ("INSERT INTO t VALUES (UUID(), ?) /* where */", True),
        ("INSERT INTO t SET `order` = 1, at = ?", True),
        ("INSERT INTO t VALUES (?::timestamptz) RETURNING id", True),
        ("UPDATE t SET n = n - 1, t.at = ? WHERE n > 0", True),
        ("UPDATE t SET at = NOW() + INTERVAL 1 DAY", True),
        ("UPDATE t SET at = NOW() WHERE at = ?", False),
        ("UPDATE t SET at = ? WHERE due < NOW()", False),
        ("UPDATE t SET late = ? BETWEEN opens AND closes", False),
        ("UPDATE t SET same = at = ?", False),
        ("UPDATE t SET took = ? - at", False),
        ("UPDATE t SET at = GREATEST(at, ?)", False),
        ("INSERT INTO t VALUES (?::date)", False),
        ("INSERT INTO t VALUES (?, 1) ON DUPLICATE KEY UPDATE n = n + 1", False),
        ("INSERT INTO t VALUES (?) ON CONFLICT DO NOTHING RETURNING id", False),
        ("INSERT INTO t VALUES (?) AND SOME NEW SYNTAX", False),
    ],
)
def test_only_stores_time(sql, expected):
    bound = command(sql, [EPOCH_S] * sql.count("?"), "A1", "db", dialect=dialect_of(sql))
    inline = command(
        sql.replace("?", "'2026-01-01 12:00:00'"), [], "A1", "db", dialect=dialect_of(sql)
    )
    assert only_stores_time(bound) == only_stores_time(inline) == expected


@pytest.mark.parametrize(
    ("sql", "expected"),
    [
        ("SELECT at, t.at AS at_1 FROM t WHERE note = 'at' ORDER BY id LIMIT 1, 2", False),
        ("SELECT * FROM t WHERE id > 1 FOR UPDATE", False),
        ("SELECT COUNT(*) FROM t GROUP BY id", False),
        ("INSERT INTO t (at) VALUES (NOW()) RETURNING at", False),
        ("SELECT id FROM t ORDER BY at", True),
        ("SELECT id, at FROM t ORDER BY id, 2 DESC", True),
        ("SELECT at AS latest FROM t ORDER BY latest", True),
        ("SELECT at BETWEEN opens AND closes FROM t", True),
        ("SELECT DISTINCT id, at FROM t", True),
        ("SELECT DISTINCT * FROM t", True),
        ("SELECT at FROM t INTO @at", True),
        ("SELECT id FROM t NATURAL JOIN u", True),
        ("CALL purge()", True),
    ],
)
def test_interpreted_columns(sql, expected):
    assert interpreted_part(parse(sql, MYSQL)).has_column({"at"}) == expected


@pytest.mark.parametrize(
    ("sql", "expected"),
    [
        ("INSERT INTO log VALUES (DEFAULT, 'plan selected', 1.5, NOW())", True),
        ("INSERT INTO log SET ms = 5", True),
        ("UPDATE log SET ms = ms + ? WHERE id IN (1, 2) AND deleted_at IS NULL", True),
        ("INSERT INTO log VALUES (1, 5) ON DUPLICATE KEY UPDATE ms = VALUES(ms)", True),
        ("INSERT INTO log VALUES (1, '5'::int) ON CONFLICT (id) DO UPDATE SET ms = 5", True),
        ("UPDATE log SET slow = 1 WHERE ms > 1000", False),
        ("UPDATE log SET slow = 1 WHERE ms BETWEEN 1000 AND 999999999", False),
        ("UPDATE log SET slow = 1 WHERE ROUND(ms / 1000) = 1", False),
        ("UPDATE log SET slow = 1 WHERE ms LIKE '____%'", False),
        ("UPDATE log SET slow = 1 ORDER BY ms LIMIT 1", False),
        ("UPDATE log SET ms = LAST_INSERT_ID(ms)", False),
        ("UPDATE log, job SET job.ms = log.ms", False),
        ("INSERT INTO log VALUES (1) RETURNING ms", False),
        ("DELETE FROM log", False),
    ],
)
def test_plain_writes(sql, expected):
    assert parse(sql, dialect_of(sql)).access.is_plain_write == expected
