"""A reference model of row locks at READ COMMITTED that enumerates all schedules of two workers.

A program is a list of statements: ("begin",), ("take", 1), ("lock", 1), ("read", 1), ("commit",),
("rollback",). The model uses neither the checker nor PostgreSQL.
"""

import zlib
from collections.abc import Iterator
from dataclasses import dataclass, replace

START = {1: 100, 2: 100}
SQL = {
    "begin": "BEGIN",
    "take": "UPDATE account SET balance = balance - 30 WHERE id = {} RETURNING balance",
    "lock": "SELECT balance FROM account WHERE id = {} FOR UPDATE",
    "read": "SELECT balance FROM account WHERE id = {}",
    "commit": "COMMIT",
    "rollback": "ROLLBACK",
}


@dataclass(frozen=True)
class Worker:
    output: tuple = ()  # the replies so far
    at: int = 0  # the next statement of its program
    open: bool = False  # in a transaction
    failed: bool = False  # in an aborted transaction
    written: tuple = ()  # (row, balance), not committed
    locks: frozenset = frozenset()
    waits: bool = False  # blocked on its latest statement


def is_wrong(salt: int, rows: list, output: list) -> bool:
    """An arbitrary third of all ends; everything that can be seen counts."""
    return zlib.crc32(repr((salt, rows, output)).encode()) % 3 == 0


def count(programs: tuple, salt: int) -> tuple[int, int]:
    """How many schedules there are, and how many end wrong."""
    found = [
        is_wrong(salt, sorted(rows.items()), [one.output for one in workers])
        for rows, workers in ends(programs, START, (Worker(), Worker()))
    ]
    return len(found), sum(found)


def ends(programs: tuple, rows: dict, workers: tuple) -> Iterator[tuple[dict, tuple]]:
    ready = [n for n in (0, 1) if workers[n].at < len(programs[n]) and not workers[n].waits]
    if not ready:
        yield rows, workers
    for n in ready:
        yield from ends(programs, *_move(programs, rows, workers, n))


def _move(programs: tuple, rows: dict, workers: tuple, n: int) -> tuple[dict, tuple]:
    me, other = workers[n], workers[1 - n]
    kind, *row = programs[n][me.at]
    me = replace(me, at=me.at + 1)
    if row and not me.failed and kind != "read" and row[0] in other.locks:
        # In a deadlock, the last worker to block is the victim.
        given_up = _replies(_left(me, failed=True), "40P01")
        me = given_up if other.waits else replace(me, waits=True)
    else:
        rows, me = _answer(rows, me, kind, *row)
    if me.at == len(programs[n]) and not me.waits:
        me = _left(me)  # the worker exits, which closes its connection
    if other.waits:
        wanted = programs[1 - n][other.at - 1]
        if wanted[1] not in me.locks:
            rows, other = _answer(rows, replace(other, waits=False), *wanted)
            if other.at == len(programs[1 - n]):
                other = _left(other)
    return rows, ((me, other) if n == 0 else (other, me))


def _answer(rows: dict, me: Worker, kind: str, row: int = 0) -> tuple[dict, Worker]:
    if kind in ("commit", "rollback"):
        if kind == "commit" and not me.failed:
            rows = rows | dict(me.written)
        return rows, _replies(_left(me), -1)
    if me.failed:
        return rows, _replies(me, "25P02")
    if kind == "begin":
        return rows, _replies(replace(me, open=True), -1)
    balance = (rows | dict(me.written))[row]
    if kind == "take":
        balance -= 30
        me = replace(me, written=(*me.written, (row, balance)))
    if kind != "read":
        me = replace(me, locks=me.locks | {row})
    if not me.open:
        rows, me = rows | dict(me.written), _left(me)
    return rows, _replies(me, balance)


def _replies(me: Worker, what: object) -> Worker:
    return replace(me, output=(*me.output, what))


def _left(me: Worker, failed: bool = False) -> Worker:
    """Outside of the transaction, or in one that can only be rolled back; without locks."""
    return replace(
        me, open=failed and me.open, failed=failed and me.open, written=(), locks=frozenset()
    )
