"""Recognize "plain read, lock, plain read" within one transaction.

At MySQL's default level, REPEATABLE READ, the second read reuses the first one's snapshot, and so
misses the commit of the lock's previous holder.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import permutations

from locklab.engine.model.commands import Command
from locklab.engine.model.exchanges import Exchange, exchanges
from locklab.engine.model.trace import Trace
from locklab.sql import Statement
from locklab.stores.sql_commands import decode_session_settings
from locklab.stores.transactions import in_transaction_after

STALE_SNAPSHOT = (
    "a plain SELECT before the lock, even in a subquery, makes a plain SELECT after it return old "
    "data. Acquire the lock first."
)
#: The isolation levels at which MySQL does not reuse a snapshot.
READS_LATEST = re.compile(r"\bREAD\s+(UN)?COMMITTED|\bSERIALIZABLE", re.IGNORECASE)
_LOCKING_CLAUSE = re.compile(r"\b(for (no key )?(update|share)|lock in share mode)\b")


def with_settings(command: Command, statement: Statement) -> str:
    """The SQL and the session settings, such as an isolation level, that PHP sends with it."""
    return f"{statement.display(comments=False)} {decode_session_settings(command.argvs[0])}"


def is_locking_read(statement: Statement) -> bool:
    return bool(_LOCKING_CLAUSE.search(" ".join(statement.words)))


def reads_snapshot(statement: Statement) -> bool:
    """Whether it is a plain read, or a locking read with a subquery that does not lock."""
    if not is_locking_read(statement):
        return statement.contains("from") and statement.verb not in ("INSERT", "UPDATE", "DELETE")
    subqueries = (
        " ".join(statement.words[index] for index in next(statement.split(";", start + 1, [")"])))
        for start in range(len(statement.words))
        if statement.starts_with("( select", at=start)
    )
    return any(" from " in sql and not _LOCKING_CLAUSE.search(sql) for sql in subqueries)


@dataclass
class _Transaction:
    """What a transaction did in a schedule. The numbers are steps, and the strings are tables."""

    worker: str
    reads: dict[int, frozenset[str]] = field(default_factory=dict)
    locks: dict[int, frozenset[str]] = field(default_factory=dict)
    written: set[str] = field(default_factory=set)
    committed: int = 0

    def add(self, exchange: Exchange, statement: Statement) -> None:
        access = statement.access
        if reads_snapshot(statement):
            self.reads[exchange.sent.number] = access.tables
        if access.tables_written or is_locking_read(statement):
            self.locks[exchange.completed.number] = access.tables_written or access.tables
        self.written |= access.tables_written

    def reads_that_miss(self, holder: _Transaction) -> Iterator[int]:
        """Yield the reads that would have seen `holder`'s commit if the lock had come first."""
        held = set[str]().union(*holder.locks.values())
        locked = min((step for step, tables in self.locks.items() if tables & held), default=0)
        for step, tables in self.reads.items():
            if min(self.reads) < holder.committed <= locked < step and tables & holder.written:
                yield step


def explain_stale_read(trace: Trace, product: str) -> str:
    """Name the step of a schedule on MySQL or MariaDB that read old data, or return ""."""
    for reader, holder in permutations(_transactions(trace), 2):
        for step in reader.reads_that_miss(holder):
            return (
                f"In step {step}, worker {reader.worker} still reads its snapshot from step "
                f"{min(reader.reads)}, so it misses worker {holder.worker}'s commit. "
                f"On {product}, {STALE_SNAPSHOT}"
            )
    return ""


def _transactions(trace: Trace) -> list[_Transaction]:
    """Return the transactions of a schedule, or none if the answer changes the isolation level."""
    transactions: list[_Transaction] = []
    current: dict[str, _Transaction] = {}  # by connection
    for exchange in exchanges(trace):
        command, session = exchange.command, exchange.command.session
        if not (statement := command.statement):
            continue
        if READS_LATEST.search(with_settings(command, statement)):
            return []
        begins = in_transaction_after(command.argvs[0])
        if exchange.reply is None or exchange.reply.startswith(b"-"):  # It may have rolled back.
            current.pop(session, None)
        elif begins:
            current[session] = _Transaction(exchange.worker)
            transactions.append(current[session])
        elif session in current and begins is None:
            current[session].add(exchange, statement)
        elif (ended := current.pop(session, None)) and statement.verb == "COMMIT":
            ended.committed = exchange.completed.number
    return transactions
