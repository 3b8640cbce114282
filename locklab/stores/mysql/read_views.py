"""Merge histories that are equivalent under InnoDB's REPEATABLE READ, to shrink the state space.

A transaction's first plain SELECT creates its read view and takes no locks. It therefore commutes
with other sessions' uncommitted statements, and can be dropped once its own transaction ends.
This assumes that no BEGIN commits implicitly; the store rejects one inside a transaction.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence

from locklab.engine.model.commands import Argv, statement_of
from locklab.stores.mysql.client_settings import decode_client_settings
from locklab.stores.mysql.dialect import NAMED_LOCK_FUNCTIONS
from locklab.stores.sessions import HistoryEntry
from locklab.stores.transactions import in_transaction_after, is_plain_read

_EntryWithBegin = tuple[HistoryEntry, int]  # with the index of its transaction's BEGIN, or -1
_SIMPLE_VERBS = {
    b"BEGIN",
    b"START",
    b"COMMIT",
    b"ROLLBACK",
    b"SELECT",
    b"INSERT",
    b"REPLACE",
    b"UPDATE",
    b"DELETE",
}


def canonical_history(history: Sequence[HistoryEntry]) -> tuple[HistoryEntry, ...]:
    """Return a canonical form that equivalent histories share.

    Reordering stops at the first statement that blocked or has unknown effects, because other
    sessions may have resumed or been aborted at that point.

    The order of A's read and B's write matters only if B commits:

    >>> from locklab.stores.sql_commands import command
    >>> begin, read, write, commit = (
    ...     command(sql, (), "A1", "db").argvs[0]
    ...     for sql in ("BEGIN", "SELECT n FROM t", "UPDATE t SET n = 1", "COMMIT")
    ... )
    >>> a = [HistoryEntry("A1", begin, True), HistoryEntry("A1", read, True)]
    >>> b = [HistoryEntry("B1", begin, True), HistoryEntry("B1", write, True)]
    >>> canonical_history(a + b) == canonical_history(b + a)
    True
    >>> b.append(HistoryEntry("B1", commit, True))
    >>> canonical_history(a + b) == canonical_history(b + a)
    False
    """
    end = next(
        (position for position, entry in enumerate(history) if not _is_reorderable(entry)),
        len(history),
    )
    ordered, reads, open_begins = _partition(history[:end])
    order: list[HistoryEntry] = []
    emitted_begins = {-1}
    for position in range(len(ordered) + 1):
        sorted_reads = sorted(reads[position], key=lambda read: read[0].session)
        for entry, begin in sorted_reads + ordered[position : position + 1]:
            order += [history[begin]] * (begin not in emitted_begins) + [entry]
            emitted_begins.add(begin)
    order += sorted(history[begin] for begin in open_begins if begin not in emitted_begins)
    return (*order, *history[end:])


def _partition(
    history: Sequence[HistoryEntry],
) -> tuple[list[_EntryWithBegin], Mapping[int, list[_EntryWithBegin]], Iterable[int]]:
    """Separate the movable reads from the statements whose order matters.

    Returns:
        The statements that write, lock or end a transaction; the plain reads, keyed by how many of
        those must precede them; and the index of each open transaction's BEGIN.
    """
    ordered: list[_EntryWithBegin] = []
    reads: defaultdict[int, list[_EntryWithBegin]] = defaultdict(list)
    open_begins: dict[str, int] = {}
    after_last_own: dict[str, int] = {}  # len(ordered) after each session's latest entry in it
    after_last_commit = 0  # len(ordered) after the latest end of a transaction
    for position, entry in enumerate(history):
        session, boundary = entry.session, in_transaction_after(entry.argv)
        begins_transaction, ends_transaction = boundary is True, boundary is False
        begin = open_begins.get(session, -1)
        if begins_transaction:
            open_begins[session] = position
        elif begin >= 0 and is_plain_read(entry.argv):
            reads[max(after_last_commit, after_last_own.get(session, 0))].append((entry, begin))
        else:
            ordered.append((entry, begin))
            after_last_own[session] = len(ordered)
            if begin < 0 or ends_transaction:
                after_last_commit = len(ordered)
        if ends_transaction and open_begins.pop(session, None) is not None:
            for group in reads.values():
                group[:] = [read for read in group if read[0].session != session]
    return ordered, reads, open_begins.values()


def _is_reorderable(entry: HistoryEntry) -> bool:
    """Return whether this is a Python worker's simple statement that did not block."""
    argv = entry.argv
    from_python_worker = decode_client_settings(argv) is None
    return bool(entry.immediate) and is_simple(argv) and from_python_worker


def is_simple(argv: Argv) -> bool:
    """Return whether a statement only reads or writes rows, or begins or ends a transaction."""
    if argv[0] not in _SIMPLE_VERBS:
        return False
    statement = statement_of(argv)
    # Releasing a named lock or a savepoint's rows lets other sessions continue and commit.
    to_savepoint = statement.verb == "ROLLBACK" and statement.contains("to")
    has_options = statement.starts_with("set") or statement.contains("with consistent snapshot")
    return not (has_options or to_savepoint or statement.functions & NAMED_LOCK_FUNCTIONS)
