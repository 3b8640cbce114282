"""Recognize a row lock that came too late for MySQL's REPEATABLE READ snapshot.

    A  SELECT ... FROM payments             takes A's snapshot
    B  INSERT INTO payments ..., COMMIT
    A  SELECT ... FROM invoices FOR UPDATE
    A  SELECT SUM(amount) FROM payments     still misses B's payment

Such code already has the lock that the report would otherwise recommend.

If A locks or writes a row that B has changed since the snapshot, current MariaDB rolls A back with
error 1020 instead. That is a snapshot conflict.
"""

from collections.abc import Iterator
from itertools import product
from typing import NamedTuple

from locklab.command.report.races import Operation
from locklab.engine.invariants.serial.outcome.conflicts import Request
from locklab.engine.model.exchanges import Exchange, exchanges
from locklab.engine.model.sql_errors import is_snapshot_conflict
from locklab.engine.model.trace import Trace
from locklab.stores.mysql.client_settings import decode_client_settings
from locklab.stores.transactions import in_transaction_after, is_plain_read


class StaleSnapshot(NamedTuple):
    """Four operations, in the order of the example above."""

    first_read: Operation
    missed: Operation
    lock: Operation
    read: Operation

    def __str__(self) -> str:
        worker = self.read.worker
        return (
            f"{worker} took its snapshot with a plain SELECT (step {self.first_read.step}), before "
            f"it had the row lock (step {self.lock.step}), so its later read (step "
            f"{self.read.step}) missed {self.missed.worker}'s write (step {self.missed.step})."
        )


def stale_snapshots(trace: Trace, accesses: list[Operation]) -> Iterator[StaleSnapshot]:
    writes = [each for each in accesses if each.is_write]
    for transaction in _mysql_transactions(trace):
        if is_snapshot_conflict(transaction[-1].reply):
            continue
        steps = {each.sent.number for each in transaction}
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


class SnapshotConflict(NamedTuple):
    """A statement that got error 1020, and the earlier ones that were rolled back with it."""

    failed: Exchange
    earlier: list[Exchange]

    @property
    def _first_read(self) -> Exchange | None:
        return next((each for each in self.earlier if is_plain_read(each.command.argvs[0])), None)

    @property
    def tables_written(self) -> set[str]:
        statements = (each.command.statement for each in (*self.earlier, self.failed))
        return {table for each in statements if each for table in each.access.tables_written}

    def steps(self, accesses: list[Operation]) -> set[int]:
        """The read, the error, and the writes to the same table that were committed between."""
        start, end = (self._first_read or self.failed).sent.number, self.failed.completed.number
        steps = {start, self.failed.sent.number, end}
        table = Request.of(self.failed.command).target
        for each in accesses:
            same_table = Request.of(each.exchange.command).target == table
            if each.is_write and same_table and start < each.visible_at <= end:
                steps |= {each.step, each.visible_at}
        return steps

    def __str__(self) -> str:
        worker, read = self.failed.worker, self._first_read
        since = f"first plain SELECT (step {read.sent.number})" if read else "snapshot"
        return (
            f"{worker}'s {self.failed.command.name} (step {self.failed.sent.number}) needed a row "
            f"that had changed since its {since}. MariaDB rolled back the transaction with error "
            f"1020, and {worker} did not retry."
        )


def snapshot_conflicts(trace: Trace) -> Iterator[SnapshotConflict]:
    """Yield each conflict after which the worker did not repeat the transaction's first request."""
    for transaction in _mysql_transactions(trace):
        *earlier, last = transaction
        if is_snapshot_conflict(last.reply) and not any(
            Request.of(each.command) == Request.of(transaction[0].command)
            for each in exchanges(trace)
            if each.worker == last.worker and each.sent.number > last.sent.number
        ):
            yield SnapshotConflict(last, earlier)


def _mysql_transactions(trace: Trace) -> Iterator[list[Exchange]]:
    """Yield the statements after BEGIN of each transaction that ends in COMMIT or error 1020."""
    by_session: dict[str, list[Exchange]] = {}
    for each in exchanges(trace):
        statement, session = each.command.statement, each.command.session
        if statement is None or statement.dialect.name != "mysql":
            continue
        argv = each.command.argvs[0]
        is_open, client = in_transaction_after(argv), decode_client_settings(argv)
        if is_open or (client and client.starts_transaction):
            by_session[session] = []
        if statement.verb == "COMMIT" or is_snapshot_conflict(each.reply):
            yield [*by_session.pop(session, []), each]
        elif is_open is False:
            by_session.pop(session, None)
        elif not is_open and session in by_session:
            by_session[session].append(each)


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
