"""Find out what a worker did after one of its SQL statements had failed."""

from collections.abc import Iterator
from itertools import pairwise
from typing import NamedTuple

from locklab.command.report.races import Operation
from locklab.engine.invariants.serial.outcome.conflicts import (
    DUPLICATE_KEY,
    is_caused_by,
)
from locklab.engine.model.commands import RAISED, Ended
from locklab.engine.model.exchanges import Exchange, exchanges
from locklab.engine.model.sql_errors import SqlError
from locklab.engine.model.trace import Trace
from locklab.sql import POSTGRESQL
from locklab.web.responses.summary import responses_in

_IN_FAILED_TRANSACTION = "25P02"


class AbortedTransaction(NamedTuple):
    """A statement `failed`, and so PostgreSQL `refused` the next one, which may be the COMMIT."""

    failed: Exchange
    refused: Exchange

    def __str__(self) -> str:
        worker, verb = self.failed.worker, self.refused.command.name
        return (
            f"{worker} continued after its {self.failed.command.name} had failed (step "
            f"{self.failed.sent.number}). But even a caught error aborts a PostgreSQL transaction, "
            f"so {worker}'s {verb} (step {self.refused.sent.number}) "
            f"{'rolled everything back' if verb == 'COMMIT' else 'failed too'}."
        )


def aborted_transactions(trace: Trace) -> Iterator[AbortedTransaction]:
    """Yield those that the worker did not make up for, by using the table again successfully."""
    commands = sorted(exchanges(trace), key=lambda each: each.command.session)
    for failed, following in pairwise(commands):
        statement = failed.command.statement
        if (
            statement
            and statement.dialect == POSTGRESQL
            and failed.command.session == following.command.session
            and _sqlstate(failed) not in ("", _IN_FAILED_TRANSACTION)
            and (
                following.command.name == "COMMIT" or _sqlstate(following) == _IN_FAILED_TRANSACTION
            )
            and not _uses_table_again(trace, failed)
        ):
            yield AbortedTransaction(failed, following)


def is_uncaught(trace: Trace, rejected: Operation) -> bool:
    """Whether a worker failed after a duplicate key, without having looked for the other row."""
    ending = trace.pending.get(rejected.worker)
    response = responses_in(trace.pending).get(rejected.worker)
    has_failed = (
        is_caused_by(trace.violation, DUPLICATE_KEY)
        or (isinstance(ending, Ended) and ending.how == RAISED)
        or (response is not None and response.is_failure)
    )
    return has_failed and not _uses_table_again(trace, rejected.exchange)


def _uses_table_again(trace: Trace, failed: Exchange) -> bool:
    assert failed.command.statement
    return any(
        each.command.statement.access.tables & failed.command.statement.access.tables
        for each in exchanges(trace)
        if each.worker == failed.worker and each.sent.number > failed.sent.number
        if each.command.statement and not _sqlstate(each)
    )


def _sqlstate(exchange: Exchange) -> str:
    reply = exchange.reply or b""
    return SqlError.from_reply(reply).sqlstate if reply.startswith(b"-") else ""
