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

from locklab.command.report.advice import Advice
from locklab.command.report.case import Case, Diagnosis
from locklab.command.report.races import Operation
from locklab.engine.invariants.serial.outcome.conflicts import (
    SERIALIZATION_FAILURE,
    Request,
    is_caused_by,
)
from locklab.engine.model.exchanges import Exchange, exchanges
from locklab.engine.model.sql_errors import is_snapshot_conflict
from locklab.engine.model.trace import Trace
from locklab.stores.mysql.client_settings import decode_client_settings
from locklab.stores.transactions import in_transaction_after, is_plain_read


def stale_snapshot(case: Case) -> Diagnosis | None:
    trace, accesses = case.trace, case.accesses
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
                and (damage := case.damage_after(read))
            ):
                explanation = (
                    f"{read.worker} took its snapshot with a plain SELECT (step {plain[0].step}), "
                    f"before it had the row lock (step {lock.step}), so its later read (step "
                    f"{read.step}) missed {missed.worker}'s write (step {missed.step})."
                )
                shown = {each.step for each in (plain[0], missed, lock, read, damage[0])}
                return Diagnosis(shown, Advice.STALE_SNAPSHOT, "stale snapshot", explanation)
    return None


def snapshot_conflict(case: Case) -> Diagnosis | None:
    """The violation must name the error, or a table that no race explains and it rolled back."""
    names_error = is_caused_by(case.trace.violation, SERIALIZATION_FAILURE)
    damaged = {each.target for each in case.damaged}
    for transaction in _conflicts(case.trace):
        statements = filter(None, (each.command.statement for each in transaction))
        written = {table for each in statements for table in each.access.tables_written}
        if names_error or (damaged & written and not case.current.anomaly):
            return _explain_conflict(transaction, case.accesses)
    return None


def _explain_conflict(transaction: list[Exchange], accesses: list[Operation]) -> Diagnosis:
    """Show the read, the error, and the writes to the same table that were committed between."""
    *earlier, failed = transaction
    read = next((each for each in earlier if is_plain_read(each.command.argvs[0])), None)
    start, step, end = (read or failed).sent.number, failed.sent.number, failed.completed.number
    steps, table = {start, step, end}, Request.of(failed.command).target
    for each in accesses:
        same_table = Request.of(each.exchange.command).target == table
        if each.is_write and same_table and start < each.visible_at <= end:
            steps |= {each.step, each.visible_at}
    worker, since = failed.worker, f"first plain SELECT (step {start})" if read else "snapshot"
    text = (
        f"{worker}'s {failed.command.name} (step {step}) needed a row that had changed since its "
        f"{since}. MariaDB rolled back the transaction with error 1020, and {worker} did not retry."
    )
    symptom = f"{worker} then got error 1020 (step {step})"
    return Diagnosis(steps, Advice.LOCK_BEFORE_SNAPSHOT, "snapshot conflict", text, symptom=symptom)


def earlier_conflict(case: Case) -> Diagnosis | None:
    """Like a deadlock, the rollback says more than any race that was found after it."""
    return next((each for each in case.earlier if each.advice is Advice.LOCK_BEFORE_SNAPSHOT), None)


def _conflicts(trace: Trace) -> Iterator[list[Exchange]]:
    """Yield each transaction that got error 1020, unless its first request was then repeated."""
    for transaction in _mysql_transactions(trace):
        last = transaction[-1]
        if is_snapshot_conflict(last.reply) and not any(
            Request.of(each.command) == Request.of(transaction[0].command)
            for each in exchanges(trace)
            if each.worker == last.worker and each.sent.number > last.sent.number
        ):
            yield transaction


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
