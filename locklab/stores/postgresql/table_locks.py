"""Make LOCK TABLE conflict with earlier reads.

A read holds an ACCESS SHARE lock until its transaction ends. Only ACCESS EXCLUSIVE conflicts with
that, so reads are normally left out of the history. The snapshot records their tables instead, and
the locks are added to the history when a session first requests ACCESS EXCLUSIVE.
"""

from collections.abc import Iterable, Mapping, Sequence

from locklab.engine.model.commands import Argv, SqlText, statement_of
from locklab.sql import POSTGRESQL, parse
from locklab.stores.sessions import HistoryEntry
from locklab.stores.transactions import in_transaction_after


def blocks_reads(history: Iterable[HistoryEntry]) -> bool:
    """Whether a statement requests ACCESS EXCLUSIVE, which is the default mode."""
    locks = (statement_of(entry.argv) for entry in history if entry.argv[0] == b"LOCK")
    return any(lock.contains("access exclusive") or not lock.contains("in") for lock in locks)


def with_read_locks(
    history: Sequence[HistoryEntry], tables_read: Mapping[str, Iterable[str]]
) -> tuple[HistoryEntry, ...]:
    """Lock the tables that each session has read, directly after its latest BEGIN."""
    entries = [*history]
    for session, tables in tables_read.items():
        begin = max(
            index
            for index, entry in enumerate(entries)
            if entry.session == session and in_transaction_after(entry.argv)
        )
        lock = parse(f"LOCK {', '.join(sorted(tables))} IN ACCESS SHARE MODE", POSTGRESQL)
        argv: Argv = (b"LOCK", SqlText.of(lock), *entries[begin].argv[2:])
        entries.insert(begin + 1, HistoryEntry(session, argv, immediate=True))
    return tuple(entries)
