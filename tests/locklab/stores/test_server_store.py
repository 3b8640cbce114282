"""A PostgreSQL database restored from a snapshot behaves like the original."""

import random
from collections import Counter
from contextlib import closing

import pytest

from locklab.engine.model.commands import READ_STEP_DONE, WRITE_STEP, Command, Waiting
from locklab.engine.model.errors import NotModelled
from locklab.sql import POSTGRESQL
from locklab.stores.postgresql.store import Database
from locklab.stores.sql_commands import command
from locklab.stores.timeouts import Timeouts

TABLES = (
    "CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER CHECK (balance > 0))",
    "CREATE TABLE more (id INTEGER GENERATED ALWAYS AS IDENTITY, word TEXT)",
    "INSERT INTO account VALUES (1, 100), (2, 50)",
)
BEGIN = ["BEGIN", "BEGIN ISOLATION LEVEL REPEATABLE READ", "BEGIN ISOLATION LEVEL SERIALIZABLE"]
STATEMENTS = [
    ("COMMIT",),
    ("COMMIT",),
    ("COMMIT",),
    ("ROLLBACK",),
    ("SAVEPOINT s",),
    ("ROLLBACK TO s",),
    ("SELECT * FROM account",),
    ("SELECT sum(balance) FROM account",),
    ("SELECT * FROM account WHERE id = 1 FOR UPDATE",),
    ("SELECT * FROM more ORDER BY id",),
    ("SELECT id FROM account FOR UPDATE SKIP LOCKED LIMIT 1",),
    ("SELECT * FROM account WHERE id = 2 FOR SHARE NOWAIT",),
    ("UPDATE account SET balance = balance - ? WHERE id = ?", 30, 1),
    ("UPDATE account SET balance = balance - ? WHERE id = ?", 30, 2),
    ("UPDATE account SET balance = balance + 1",),
    ("DELETE FROM account WHERE id = 2",),
    ("INSERT INTO account VALUES (?, ?)", 3, 5),
    None,
    ("INSERT INTO account VALUES (3, 7) ON CONFLICT DO NOTHING",),
    ("INSERT INTO more (word) VALUES (?) RETURNING id", "it's"),
    ("BEGIN",),
    ("SELECT pg_advisory_lock(1)",),
    ("SELECT pg_advisory_unlock(1)",),
    ("SELECT pg_try_advisory_xact_lock(1)",),
    ("SET LOCAL lock_timeout = '50ms'",),
]
LIMITS = Timeouts(idle_in_transaction_session=500)


def make(database, who, statement, now_ms):
    """What comes of a statement, of a session's end, or of time that passes: told, and served."""
    if who == "t":
        database.expire(now_ms)
    elif statement is WRITE_STEP:
        output = database.execute(Command((WRITE_STEP,), who, "bank"), now_ms)
        return output, database.unblocked_replies
    elif statement is None:
        database.end([who], now_ms)
    else:
        try:
            output = database.execute(
                command(statement[0], statement[1:], who, "bank", dialect=POSTGRESQL), now_ms
            )
        except NotModelled as error:
            return str(error), ()
        return output, database.unblocked_replies
    return b"", database.unblocked_replies


def goes_on_alike(rng, seen):
    """One goes straight on. The other one is led elsewhere and back before every step.

    It is led to the first snapshot that had this fingerprint, as the machine does it.
    """
    waiting, has_read, now_ms = set(), set(), 0
    begun = [(who, (rng.choice(BEGIN),)) for who in "AB"]
    steps = begun + [(rng.choice("AAAABBBBC"), rng.choice(STATEMENTS)) for _ in range(12)]
    with closing(Database(TABLES, LIMITS)) as straight, closing(Database(TABLES, LIMITS)) as moved:
        first = {moved.snapshot().fingerprint: moved.snapshot()}
        for who, statement in steps:
            if who in waiting:  # only a timeout or another session can unblock it
                who, now_ms = "t", straight.snapshot().deadline() or now_ms
            if who in has_read and statement is not None:
                statement = WRITE_STEP
            here = first[straight.snapshot().fingerprint]
            moved.restore(rng.choice(list(first.values())))
            make(moved, "D", ("SELECT 1",), now_ms)
            moved.restore(here)
            wanted, found = (make(one, who, statement, now_ms) for one in (straight, moved))
            assert found == wanted, (steps, who, statement)
            after = straight.snapshot()
            assert moved.snapshot().fingerprint == after.fingerprint
            assert moved.snapshot().contents() == after.contents()
            first.setdefault(after.fingerprint, moved.snapshot())
            has_read -= {who}
            has_read |= {who} if wanted[0] == READ_STEP_DONE else set()
            waiting = {*after.sessions} & {*straight._sessions.waiting} - has_read
            count(*wanted, after, seen)


def count(output, served, after, seen):
    seen["steps"] += 1
    seen["waits"] += isinstance(output, Waiting)
    seen["has read"] += output == READ_STEP_DONE
    seen["served"] += bool(served)
    seen["two open"] += len(after.sessions) > 1
    for code in ("40001", "40P01", "25P02", "25P03", "23505", "55P03"):
        seen[code] += f" {code} " in repr((output, served))


@pytest.mark.slow
@pytest.mark.usefixtures("every_statement_runs")
def test_a_restored_server_behaves_like_the_original():
    seen, rng = Counter(), random.Random(3)
    for _ in range(25):
        goes_on_alike(rng, seen)
    assert seen["steps"] == 25 * 14
    wanted = {"has read", "waits", "served", "two open", "40001", "25P02", "25P03", "23505"}
    assert wanted <= (+seen).keys(), seen


@pytest.mark.slow
@pytest.mark.parametrize(
    ("statement", "limits", "runs"),
    [
        ("UPDATE account SET balance = 1", Timeouts(), 1),
        ("UPDATE more SET word = statement_timestamp()::text", Timeouts(), 2),
        ("UPDATE account SET balance = 1", LIMITS, 2),  # The idle timeout starts again.
    ],
)
def test_a_statement_runs_again_in_a_snapshot_only_if_the_time_matters(
    statement, limits, runs, monkeypatch
):
    with closing(Database(TABLES, limits)) as database:
        make(database, "A", ("BEGIN",), 0)
        start, sent, run = database.snapshot(), [], database._run
        monkeypatch.setattr(database, "_run", lambda *all: sent.append(all) or run(*all))
        outcomes = []
        for now_ms in (0, 100):
            database.restore(start)
            outcomes.append((make(database, "A", (statement,), now_ms), database.snapshot()))
        assert len(sent) == runs
        assert (outcomes[0] == outcomes[1]) == (runs == 1)
