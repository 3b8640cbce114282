"""PostgreSQL gives the same replies through the checker as on a direct connection.

A scene is a list of lines, each a worker's name and a statement. `t` advances time.
"""

import ast

import pytest

from locklab import replay
from locklab.sql import POSTGRESQL, parse
from locklab.stores import postgres
from locklab.stores.atomicity import needs_read_step
from tests.locklab.stores.plain import Plain

TABLES = (
    "CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL)",
    "INSERT INTO account VALUES (1, 100), (2, 50)",
)
KEYS = {"account": [frozenset({"id"})]}
RR, SERIALIZABLE = "BEGIN ISOLATION LEVEL REPEATABLE READ", "BEGIN ISOLATION LEVEL SERIALIZABLE"
READ = "SELECT balance FROM account WHERE id = 1"
TAKE = "UPDATE account SET balance = balance - 30 WHERE id = 1"
OTHER = "UPDATE account SET balance = balance - 30 WHERE id = 2"
UNTIL_COMMIT = "SELECT pg_advisory_xact_lock(1) IS NULL"
LOCK, TRY = "SELECT pg_advisory_lock(1) IS NULL", "SELECT pg_try_advisory_lock(1)"
UNLOCK = "SELECT pg_advisory_unlock(1)"
NEXT = "SELECT id FROM account ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED"
INSERT = "INSERT INTO account VALUES (9, 1)"
TOO_LATE = ("SerializationFailure", "40001", "could not serialize access due to concurrent update")
ABORTED = (
    "InFailedSqlTransaction",
    "25P02",
    "current transaction is aborted, commands ignored until end of transaction block",
)


def lock_first(begin):
    return [
        "A BEGIN",
        f"A {UNTIL_COMMIT}",
        f"A {TAKE}",
        f"B {begin}",
        f"B {UNTIL_COMMIT}",
        "A COMMIT",
        f"B {READ}",
        f"B {TAKE}",
    ]


def changed_since(begin):
    return [f"B {begin}", f"B {READ}", f"A {TAKE}", f"B {READ}", f"B {TAKE}"]


def both_count(begin):
    total = "SELECT sum(balance) FROM account"
    return [
        f"A {begin}",
        f"B {begin}",
        f"A {total}",
        f"B {total}",
        f"A {TAKE}",
        f"B {OTHER}",
        "A COMMIT",
        "B COMMIT",
    ]


#: Name -> the scene, and the replies to B's last two statements.
SCENES = {
    "an advisory lock first, READ COMMITTED": (lock_first("BEGIN"), [[(70,)], 1]),
    "an advisory lock first, REPEATABLE READ": (lock_first(RR), [[(100,)], TOO_LATE]),
    "an advisory lock first, SERIALIZABLE": (lock_first(SERIALIZABLE), [[(100,)], TOO_LATE]),
    "changed since the first SELECT, READ COMMITTED": (changed_since("BEGIN"), [[(70,)], 1]),
    "changed since the first SELECT, REPEATABLE READ": (changed_since(RR), [[(100,)], TOO_LATE]),
    "unlocked by another session": (
        [f"A {LOCK}", f"B {UNLOCK}", f"B {TRY}"],
        [[(False,)], [(False,)]],
    ),
    "locked twice, unlocked once": (
        [f"A {LOCK}", f"A {LOCK}", f"A {UNLOCK}", f"B {READ}", f"B {TRY}"],
        [[(100,)], [(False,)]],
    ),
    "a lock of the session survives ROLLBACK": (
        ["A BEGIN", f"A {LOCK}", "A ROLLBACK", f"B {READ}", f"B {TRY}"],
        [[(100,)], [(False,)]],
    ),
    "a lock of the transaction does not": (
        ["A BEGIN", f"A {UNTIL_COMMIT}", "A ROLLBACK", f"B {READ}", f"B {TRY}"],
        [[(100,)], [(True,)]],
    ),
    "SKIP LOCKED, three sessions and two rows": (
        ["A BEGIN", f"A {NEXT}", "C BEGIN", f"C {NEXT}", "B BEGIN", f"B {NEXT}"],
        [-1, []],
    ),
    "NOWAIT on a locked row": (
        ["A BEGIN", f"A {TAKE}", "B BEGIN", f"B {READ} FOR UPDATE NOWAIT"],
        [-1, ("LockNotAvailable", "55P03", 'could not obtain lock on row in relation "account"')],
    ),
    "FOR UPDATE on a missing row locks nothing": (
        ["A BEGIN", "A SELECT * FROM account WHERE id = 9 FOR UPDATE", "B BEGIN", f"B {INSERT}"],
        [-1, 1],
    ),
    "a unique key, and nothing works afterwards": (
        [f"A {INSERT}", "B BEGIN", f"B {INSERT}", "B SELECT 1"],
        [
            (
                "UniqueViolation",
                "23505",
                'duplicate key value violates unique constraint "account_pkey"',
            ),
            ABORTED,
        ],
    ),
    "a unique key waits for who may still roll back": (
        ["A BEGIN", f"A {INSERT}", "B BEGIN", f"B {INSERT}", "A ROLLBACK"],
        [-1, 1],
    ),
    "ON CONFLICT DO NOTHING changes and returns nothing": (
        [
            f"A {INSERT}",
            f"B {INSERT} ON CONFLICT DO NOTHING",
            f"B {INSERT} ON CONFLICT DO NOTHING RETURNING id",
        ],
        [0, []],
    ),
    "write skew, REPEATABLE READ": (both_count(RR), [1, -1]),
    "write skew, SERIALIZABLE": (
        both_count(SERIALIZABLE),
        [
            1,
            (
                "SerializationFailure",
                "40001",
                "could not serialize access due to read/write dependencies among transactions",
            ),
        ],
    ),
    "deadlock": (
        ["A BEGIN", f"A {TAKE}", "B BEGIN", f"B {OTHER}", f"A {OTHER}", f"B {TAKE}"],
        [1, ("DeadlockDetected", "40P01", "deadlock detected")],
    ),
    "after a deadlock the other one goes on": (
        ["B BEGIN", f"B {TAKE}", "A BEGIN", f"A {OTHER}", f"B {OTHER}", f"A {TAKE}", "B COMMIT"],
        [1, -1],
    ),
    "lock_timeout": (
        ["A BEGIN", f"A {TAKE}", "B BEGIN", "B SET LOCAL lock_timeout = '90ms'", f"B {TAKE}", "t"],
        [-1, ("LockNotAvailable", "55P03", "canceling statement due to lock timeout")],
    ),
    "statement_timeout": (
        [
            "A BEGIN",
            f"A {TAKE}",
            "B BEGIN",
            "B SET LOCAL statement_timeout = '90ms'",
            f"B {TAKE}",
            "t",
        ],
        [-1, ("QueryCanceled", "57014", "canceling statement due to statement timeout")],
    ),
    "idle_in_transaction_session_timeout": (
        [
            "B BEGIN",
            "B SET LOCAL idle_in_transaction_session_timeout = '90ms'",
            f"B {TAKE}",
            f"A {TAKE}",
            "t",
            f"B {READ}",
        ],
        [
            1,
            (
                "IdleInTransactionSessionTimeout",
                "25P03",
                "terminating connection due to idle-in-transaction timeout",
            ),
        ],
    ),
    "a job claimed twice, without SKIP LOCKED": (
        [
            "A BEGIN",
            "A UPDATE account SET balance = 1 WHERE id = (SELECT min(id) FROM account "
            "WHERE balance > 1) RETURNING id",
            "B SELECT 1",
            "B UPDATE account SET balance = 2 "
            "WHERE id = (SELECT min(id) FROM account WHERE balance > 1) RETURNING id",
            "A COMMIT",
        ],
        [[(1,)], [(1,)]],
    ),
}


def saying(statements):
    """A worker that says these, and what it is told. Then it sleeps: its session goes on."""

    def worker(me):
        for sql in statements:
            try:
                found = me.shared.bank.execute(sql)
                rows = sql.startswith("SELECT") or "RETURNING" in sql
                me.event("told", it=str(found.rows if rows else found.rowcount))
            except me.shared.bank.Error as error:
                me.event("told", it=str((type(error).__name__, error.sqlstate, str(error))))
        me.sleep(1_000)

    return worker


def in_labkit(scene):
    by_letter = {}
    for who, _, sql in (line.partition(" ") for line in scene):
        if sql:
            by_letter.setdefault(who, []).append(sql)
    # A statement that reads before it writes takes two steps.
    schedule = " ".join(
        line[0] * (1 + needs_read_step(parse(line[2:], POSTGRESQL), KEYS, ())) for line in scene
    )
    workers = {letter: saying(output) for letter, output in sorted(by_letter.items())}
    trace = replay(workers, schedule, setup=bank, partial=True)
    replies = {letter: [] for letter in workers}
    for turn in (turn for step in trace.steps for turn in step.transition.turns):
        replies[turn.worker] += [ast.literal_eval(event["it"]) for event in turn.events]
    return replies


def bank(lab):
    lab.shared.bank = postgres(*TABLES)


@pytest.mark.slow
@pytest.mark.parametrize("name", SCENES)
def test_replies_match_a_direct_connection(name):
    scene, expected = SCENES[name]
    with Plain(TABLES) as plain:
        for who, _, sql in (line.partition(" ") for line in scene):
            plain.say(who, sql) if sql else plain.pass_time()
        real = plain.replies()
    assert real["B"][-2:] == expected
    assert in_labkit(scene) == real
