"""Recognize a row lock that came too late for MySQL's REPEATABLE READ snapshot.

    A  SELECT ... FROM payments             takes A's snapshot
    B  INSERT INTO payments ..., COMMIT
    A  SELECT ... FROM invoices FOR UPDATE
    A  SELECT SUM(amount) FROM payments     still misses B's payment

Such code already has the lock that the report would otherwise recommend.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import product
from typing import NamedTuple

from locklab.command.report.races import Operation
from locklab.engine.model.exchanges import exchanges
from locklab.engine.model.trace import Trace


class StaleSnapshot(NamedTuple):
    """Four operations, in the order of the example above."""

    first_read: Operation
    missed: Operation
    lock: Operation
    read: Operation

    def __str__(self) -> str:
        worker = self.read.worker
        return (
            f"{worker}'s transaction took its snapshot at its first plain SELECT (step "
            f"{self.first_read.step}), before it had the row lock (step {self.lock.step}). Under "
            f"REPEATABLE READ, its later read (step {self.read.step}) therefore missed "
            f"{self.missed.worker}'s committed write (step {self.missed.step}). Make the lock the "
            "transaction's first statement."
        )


def stale_snapshots(trace: Trace, accesses: list[Operation]) -> Iterator[StaleSnapshot]:
    writes = [each for each in accesses if each.is_write]
    for steps in _mysql_transactions(trace):
        reads = [each for each in accesses if each.step in steps and not each.is_write]
        locks = list(filter(_takes_lock, reads))
        plain = [each for each in reads if not _takes_lock(each)]
        for lock, read, missed in product(locks, plain[1:], writes):
            if (
                plain[0].step < lock.step < read.step
                and plain[0].step < missed.visible_at <= lock.exchange.completed.number
                and read.selects(missed)
                and _has_serial_reply(trace, read, (read.worker, missed.worker))
                and not _has_serial_reply(trace, read, (missed.worker, read.worker))
            ):
                yield StaleSnapshot(plain[0], missed, lock, read)


def _mysql_transactions(trace: Trace) -> Iterator[set[int]]:
    """Yield the steps of each committed transaction."""
    by_session: dict[str, set[int]] = {}
    for each in exchanges(trace):
        statement, session = each.command.statement, each.command.session
        if statement is None or statement.dialect.name != "mysql":
            continue
        if statement.verb in ("BEGIN", "START"):
            by_session[session] = set()
        elif statement.verb == "COMMIT":
            yield by_session.pop(session, set())
        elif session in by_session:
            by_session[session].add(each.sent.number)


def _takes_lock(read: Operation) -> bool:
    statement = read.exchange.command.statement
    return bool(statement and statement.access.locks)


def _has_serial_reply(trace: Trace, read: Operation, order: tuple[str, str]) -> bool:
    """Whether the read gets this reply in a serial run that starts with these workers."""
    command, reply = str(read.exchange.command), read.exchange.reply
    return any(
        step.move.worker == read.worker and str(step.command) == command and step.reply == reply
        for workers, steps in trace.serial_runs.items()
        if workers[:2] == order
        for step in steps
    )
