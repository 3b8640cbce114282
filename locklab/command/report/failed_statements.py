"""Find out what a worker did after one of its SQL statements had failed."""

from collections.abc import Iterator
from itertools import pairwise

from locklab.command.report.advice import Advice
from locklab.command.report.case import Case, Diagnosis
from locklab.command.report.divergence import steps_as_in_serial_runs
from locklab.command.report.races import Operation
from locklab.engine.invariants.serial.outcome.conflicts import (
    DUPLICATE_KEY,
    failure_in,
    is_caused_by,
)
from locklab.engine.model.commands import RAISED, Ended
from locklab.engine.model.exchanges import Exchange, exchanges
from locklab.engine.model.sql_errors import SqlError
from locklab.engine.model.trace import Trace
from locklab.sql import POSTGRESQL
from locklab.web.responses.summary import responses_in

_IN_FAILED_TRANSACTION = "25P02"
_FOR_DUPLICATES = Advice.HANDLE_DUPLICATE, Advice.IDEMPOTENT_CONSUMER


def aborted_transaction(case: Case) -> Diagnosis | None:
    """It does not replace a race that has done its damage regardless of the failed statement."""
    trace, race = case.trace, case.current
    has_other_cause = race.anomaly and race.advice not in _FOR_DUPLICATES
    for failed, refused in _aborts(trace):
        step, failure = failed.sent.number, failure_in(failed.reply or b"")
        is_named = failure and is_caused_by(trace.violation, failure)
        if (is_named or not has_other_cause) and step not in steps_as_in_serial_runs(trace):
            worker, verb = failed.worker, refused.command.name
            explanation = (
                f"{worker} continued after its {failed.command.name} had failed (step {step}). But "
                f"even a caught error aborts a PostgreSQL transaction, so {worker}'s {verb} (step "
                f"{refused.sent.number}) "
                f"{'rolled everything back' if verb == 'COMMIT' else 'failed too'}."
            )
            steps = {step, refused.sent.number, *race.steps}
            advice = Advice.ON_CONFLICT if failure == DUPLICATE_KEY else Advice.CHECKLIST
            return Diagnosis(steps, advice, "aborted transaction", explanation)
    return None


def _aborts(trace: Trace) -> Iterator[tuple[Exchange, Exchange]]:
    """Yield a failed statement and the next one, which PostgreSQL refused. It may be the COMMIT.

    A worker makes up for a failure by using the table again successfully.
    """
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
            yield failed, following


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
