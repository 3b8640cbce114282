"""Find a row lock that protects nothing, because no transaction keeps it."""

from __future__ import annotations

from collections.abc import Iterator

from locklab.engine.model.exchanges import Exchange, exchanges
from locklab.engine.model.trace import Trace
from locklab.stores.mysql.client_settings import decode_client_settings
from locklab.stores.transactions import in_transaction_after


def autocommitted_locks(trace: Trace) -> Iterator[Exchange]:
    """Yield each SELECT with FOR UPDATE or FOR SHARE that ran outside a transaction."""
    in_transaction: dict[str, bool] = {}
    for each in exchanges(trace):
        if (statement := each.command.statement) is None:
            continue
        argv, session = each.command.argvs[0], each.command.session
        client = decode_client_settings(argv) if statement.dialect.name == "mysql" else None
        if client and client.starts_transaction:
            in_transaction[session] = True
        if (is_open := in_transaction_after(argv)) is not None:
            in_transaction[session] = is_open
        if (
            statement.verb == "SELECT"
            and statement.access.locks
            and not in_transaction.get(session)
        ):
            yield each
