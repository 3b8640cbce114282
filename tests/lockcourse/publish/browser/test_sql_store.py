"""The store on PGlite replies as the one on a real server does, or refuses the statement."""

import contextlib
import random
from collections import Counter

import pytest

from lockcourse.publish.browser.limits import CannotCheck
from locklab.engine.model.commands import READ_STEP_DONE, WRITE_STEP, Command, Waiting
from locklab.engine.model.errors import NotModelled
from locklab.sql import POSTGRESQL
from locklab.stores import postgres
from locklab.stores.sql_commands import command
from tests.lockcourse.publish.browser.sql_on_node import on_pglite

pytestmark = pytest.mark.needs("node", "postgresql")

TABLES = (
    "CREATE TABLE t (id INT PRIMARY KEY, n INT CHECK (n >= 0))",
    "INSERT INTO t VALUES (1, 1), (2, 2), (3, 3)",
    "CREATE TABLE u (id SERIAL, k INT PRIMARY KEY)",
    "CREATE TABLE child (id INT PRIMARY KEY, parent INT)",
)
FOREIGN_KEY = "ALTER TABLE child ADD FOREIGN KEY (parent) REFERENCES t"
BEGINS = ["BEGIN", "BEGIN", "BEGIN ISOLATION LEVEL REPEATABLE READ"]
COMMON = [
    *["COMMIT"] * 3,
    "ROLLBACK",
    "SELECT * FROM t ORDER BY id",
    "SELECT n FROM t WHERE id = {a} FOR UPDATE",
    "UPDATE t SET n = n + 1 WHERE id = {a}",
    "UPDATE t SET n = n - 2 WHERE id = {a} RETURNING n",
]
TOPICS = {
    "several rows": [
        "UPDATE t SET n = n + 1 WHERE n < {b} + 1",
        "UPDATE t SET n = n * 2",
        "UPDATE t SET n = (SELECT sum(n) FROM t) WHERE id = {a}",
        "SELECT id FROM t WHERE id IN ({a}, {b}) ORDER BY id DESC FOR UPDATE",
        "SELECT id, (SELECT sum(n) FROM t) FROM t WHERE id = {a} FOR UPDATE",
        "DELETE FROM t WHERE id = {a} AND n < 3",
        "WITH x AS (SELECT n FROM t WHERE id = {b} FOR UPDATE) "
        "UPDATE t SET n = x.n FROM x WHERE id = {a}",
    ],
    "keys": [
        "INSERT INTO u (k) VALUES ({a}) RETURNING id",
        "INSERT INTO u (k) VALUES ({a}), ({b} + 1)",
        "INSERT INTO u (k) VALUES ({a}) ON CONFLICT DO NOTHING",
        "INSERT INTO t VALUES ({a} + 2, 0) ON CONFLICT (id) DO UPDATE SET n = t.n + 1",
        "INSERT INTO u (k) SELECT {a} WHERE NOT EXISTS (SELECT FROM u WHERE k = {a})",
        "UPDATE u SET k = {b} WHERE k = {a}",
        "DELETE FROM u WHERE k = {a}",
    ],
    "savepoints": [
        *["SAVEPOINT s{a}", "SAVEPOINT s1", "ROLLBACK TO s1", "ROLLBACK TO s{a}", "RELEASE s1"],
        "SELECT missing FROM t",
        "UPDATE t SET n = n + 1",
    ],
    "not waiting": [
        "SELECT id FROM t WHERE n > 0 ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED",
        "UPDATE t SET n = 0 WHERE id = "
        "(SELECT id FROM t WHERE n > 0 ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id",
        "SELECT n FROM t WHERE id = {a} FOR UPDATE NOWAIT",
        "SET LOCAL lock_timeout = '1s'",
    ],
    "advisory locks": ["SELECT pg_advisory_xact_lock({a})", "SELECT pg_try_advisory_xact_lock({a})"]
    * 2,
    "shared locks": [
        "SELECT n FROM t WHERE id = {a} FOR SHARE",
        "SELECT n FROM t WHERE id = {a} FOR KEY SHARE",
        "SELECT n FROM t WHERE id = {a} FOR NO KEY UPDATE",
        "SELECT n FROM t ORDER BY id FOR SHARE",
        "UPDATE t SET n = n + 1",
    ],
    "table locks": ["LOCK t", "LOCK t IN SHARE MODE", "LOCK u", "SELECT count(*) FROM u"],
    "foreign keys": [
        "INSERT INTO child VALUES ({a}, {b})",
        "DELETE FROM t WHERE id = {a}",
        "DELETE FROM child WHERE id = {a}",
    ],
}


def comparable(reply):
    if isinstance(reply, Waiting):
        return "waits"
    if isinstance(reply, bytes):
        # The two versions of PostgreSQL word error 40001 differently when they lock a deleted row.
        return reply.replace(b"concurrent delete", b"concurrent update")
    return reply


class Pair:
    """Both stores, which receive the same events."""

    def __init__(self, *tables):
        self.server = postgres(*tables).store()
        with on_pglite():
            self.pglite = postgres(*tables).store()
        self.log, self.now_ms = [], 0
        self.waiting, self.reading = frozenset(), frozenset()

    def save(self):
        stores = self.server.snapshot(), self.pglite.snapshot()
        return stores, [*self.log], self.now_ms, self.waiting, self.reading

    def restore(self, saved):
        stores, log, self.now_ms, self.waiting, self.reading = saved
        self.log = [*log]
        self.server.restore(stores[0])
        self.pglite.restore(stores[1])

    def send(self, session, sql):
        """Send SQL, "(write)", "(crash)" or "(wait)". Both must react in the same way."""
        self.log.append(f"{session}: {sql}")
        self.now_ms += 1000 * (sql == "(wait)")
        on_pglite, on_server = (self._observe(each, session, sql) for each in self._stores)
        assert on_pglite == on_server, "\n".join(self.log)
        reply, unblocked, *_ = on_server
        if sql != "(wait)":
            self.reading -= {session}
        for name, each in [(session, reply), *unblocked.items()]:
            if each is not None:
                self.waiting -= {name}
            if each == "waits" or (sql == "(crash)" and name == session):
                self.waiting |= {name}
            if each == READ_STEP_DONE:
                self.reading |= {name}

    @property
    def _stores(self):
        return self.pglite, self.server

    def _observe(self, store, session, sql):
        if sql == "(crash)":
            reply = store.end([session], self.now_ms)
        elif sql == "(wait)":
            reply = store.expire(self.now_ms)
        elif sql == "(write)":
            reply = store.execute(Command((WRITE_STEP,), session, "db"), self.now_ms)
        else:
            reply = store.execute(command(sql, (), session, "db", dialect=POSTGRESQL), self.now_ms)
        state = store.snapshot()
        return (
            comparable(reply),
            {name: comparable(each) for name, each in store.unblocked_replies},
            {name: row.value for name, row in state.contents().items()},
            state.committed.counters,
            state.sessions,
            state.deadlines,
        )


def walk(topic, seed, events):
    """Send random events to both stores, and backtrack now and then, as the search does."""
    rng, counts = random.Random(f"{topic} {seed}"), Counter()
    pair = Pair(*TABLES, *[FOREIGN_KEY] * (topic == "foreign keys"))
    sessions = ["A1", "B1", "C1"][: 2 + seed % 2]
    start = pair.save()
    for _ in range(events):
        free = [name for name in sessions if name not in pair.waiting]
        if not free or len(pair.log) > 20:
            pair.restore(start)
            continue
        session, before = rng.choice(free), pair.save()
        state = pair.server.snapshot()
        if rng.random() < 0.02:
            session, sql = rng.choice(sessions), "(crash)"
        elif state.deadlines and rng.random() < 0.3:
            sql = "(wait)"
        elif session in pair.reading:
            sql = "(write)"
        elif not state.in_transaction(session) and rng.random() < 0.7:
            sql = rng.choice(BEGINS)
        else:
            sql = rng.choice(COMMON + TOPICS[topic] * 2)
            sql = sql.format(a=rng.randint(1, 3), b=rng.randint(1, 3))
        try:
            pair.send(session, sql)
            counts["replies"] += 1
        except NotModelled as error:
            counts["refusals"] += isinstance(error, CannotCheck)
            pair.restore(before)
        if rng.random() < 0.05:
            pair.restore(before)
    pair.server.close()
    return counts


@pytest.mark.parametrize("topic", TOPICS)
def test_random_sessions_get_the_same_replies(topic):
    """An odd seed has three sessions. Try more seeds and events after changing the store."""
    counts = walk(topic, seed=1, events=120)
    assert counts["replies"] > 2 * counts["refusals"]


@pytest.mark.parametrize("end", ["COMMIT", "ROLLBACK"])
def test_an_insert_waits_for_its_unique_key_before_it_locks_its_parent(end):
    pair = Pair(*TABLES, FOREIGN_KEY)
    pair.send("A1", "BEGIN")
    pair.send("A1", "INSERT INTO child VALUES (1, 1)")
    pair.send("B1", "INSERT INTO child VALUES (1, 2)")
    pair.send("C1", "DELETE FROM t WHERE id = 2")
    assert pair.waiting == {"B1"}
    pair.send("A1", end)
    assert not pair.waiting
    pair.server.close()


@pytest.mark.parametrize(
    ("keys", "read", "refusal"),
    [
        ([FOREIGN_KEY], "SELECT 1", "Delete the foreign keys .* or use the workbook"),
        ([], "SELECT 1", None),
        ([FOREIGN_KEY], "SELECT n FROM t WHERE id = 3 FOR SHARE", "shared or skipped rows"),
    ],
    ids=["foreign key", "deleted", "deleting it would not help"],
)
def test_a_wait_for_a_second_unique_index_blames_only_a_foreign_key(keys, read, refusal):
    pair = Pair(*TABLES, "CREATE UNIQUE INDEX ON child (parent)", *keys)
    for sql in ("BEGIN", read, "INSERT INTO child VALUES (1, 1)"):
        pair.send("A1", sql)
    with pytest.raises(CannotCheck, match=refusal) if refusal else contextlib.nullcontext():
        pair.send("B1", "INSERT INTO child VALUES (2, 1)")
        assert pair.waiting == {"B1"}
    pair.server.close()
