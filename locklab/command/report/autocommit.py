"""Find a row lock that protects nothing, because no transaction keeps it."""

from collections.abc import Iterator
from dataclasses import replace

from locklab.command.report.case import Case, Diagnosis
from locklab.engine.model.exchanges import Exchange, exchanges
from locklab.engine.model.trace import Trace
from locklab.stores.mysql.client_settings import decode_client_settings
from locklab.stores.transactions import in_transaction_after


def with_autocommitted_lock(case: Case) -> Diagnosis | None:
    """Otherwise, the fix would seem to ask for a row lock that the code already has."""
    if not (race := case.current).anomaly:
        return None
    locks = [each.sent for each in _autocommitted_locks(case.trace)]
    earlier = [each for each in locks if each.number < max(race.steps)]
    if not earlier:
        return None
    lock = next((each for each in earlier if each.number in race.steps), earlier[0])
    explanation = (
        f"{race.explanation} {lock.move.worker}'s locking SELECT (step {lock.number}) ran outside "
        "a transaction."
    )
    return replace(race, steps=race.steps | {lock.number}, explanation=explanation)


def _autocommitted_locks(trace: Trace) -> Iterator[Exchange]:
    """Yield each SELECT with FOR UPDATE or FOR SHARE that ran outside a transaction."""
    starts = transaction_starts(trace)
    for each in exchanges(trace):
        statement = each.command.statement
        is_locking = statement and statement.verb == "SELECT" and statement.access.locks
        if is_locking and each.sent.number not in starts:
            yield each


def transaction_starts(trace: Trace) -> dict[int, int]:
    """Map the step of each statement within a transaction to the step that began it."""
    begun: dict[str, int] = {}
    starts = {}
    for each in exchanges(trace):
        if (statement := each.command.statement) is None:
            continue
        argv, session = each.command.argvs[0], each.command.session
        client = decode_client_settings(argv) if statement.dialect.name == "mysql" else None
        if (is_open := in_transaction_after(argv)) is False:
            begun.pop(session, None)
        elif is_open or (client and client.starts_transaction):
            begun.setdefault(session, each.sent.number)
        if session in begun:
            starts[each.sent.number] = begun[session]
    return starts
