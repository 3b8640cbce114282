"""Record which data the workers accessed anywhere in a search, and which changes are only locking.

A change counts as locking if a worker that runs alone undoes it before it ends, or if it creates a
key with a TTL on condition that the key does not exist.
"""

from collections.abc import Iterator
from typing import Any, NamedTuple

from locklab.engine.invariants.locks.leases import writes_if_absent
from locklab.engine.invariants.ownership import delivered_replies
from locklab.engine.invariants.serial.comparison.records import Record, delta
from locklab.engine.invariants.serial.serializability import SoloRun
from locklab.engine.model.answer import Answer, answer_in
from locklab.engine.model.commands import Command
from locklab.engine.model.contents import scan
from locklab.engine.model.store import Contents, frozen
from locklab.engine.model.transitions import Transition


class Write(NamedTuple):
    """A committed change. `column` is "" unless an existing row was updated.

    `old` is the previous record: None for an insertion, and `record` itself for a deletion.
    """

    record: Record
    column: str
    old: Record | None = None

    @property
    def target(self) -> tuple[str, str]:
        """The table or key, and the column."""
        return self.record.container, self.column


class DataAccess:
    """The accesses of one search. Table names are unqualified and in lower case.

    Attributes:
        queried: the tables that statements referred to, each with its store.
        read: the tables that statements read, other than to write them.
        found: the tables in which a query found rows.
        solo_writes: the net changes of each worker when it runs alone.
        solo_output: the closing lines of each of those runs.
        solo_answers: what each worker's client gets in those runs, if it has one.
        solo_end_ms: the time of the latest step in those runs.
        filled_once: the queues that are the work of one of those runs; see `queued_jobs`.
        has_requests: whether one of those runs is an HTTP request.
    """

    def __init__(self) -> None:
        self.queried: dict[str, str] = {}
        self.read: set[str] = set()
        self.found: set[str] = set()
        self.solo_writes: list[list[Write]] = []
        self.solo_output: list[tuple[str, ...]] = []
        self.solo_answers: dict[str, Answer] = {}
        self.solo_end_ms = 0
        self.filled_once: set[str] = set()
        self.has_requests = False
        self._changes: dict[tuple[str, bool, Any], tuple[Contents, Contents]] = {}
        self._expiring: set[str] = set()
        self._touched_alone: set[tuple[str, str]] = set()

    def observe(self, transition: Transition) -> None:
        for _, command, reply in delivered_replies(transition):
            self._record_query(command, reply, transition.after)
        before, after = transition.changes
        if transition.command is None or before == after:
            return
        for name in before.keys() | after.keys():
            old, new = before.get(name), after.get(name)
            acquires = old is None and writes_if_absent(transition.command)
            values = tuple(key and frozen(key.value) for key in (old, new))
            sides = {name: old} if old else {}, {name: new} if new else {}
            self._changes[name, acquires, values] = sides
            if new and new.expires_at_ms is not None:
                self._expiring.add(name)

    def _record_query(self, command: Command, reply: bytes, contents: Contents) -> None:
        if command.statement is None:
            return
        self.read |= command.statement.access.tables_read
        has_rows = reply.startswith(b"*") and not reply.startswith(b"*0")
        for table in command.statement.access.tables - self.found:
            self.queried[table] = command.store
            prefix = f"{command.store}.{table} ".lower()
            # An aggregate returns a row even if the table is empty.
            if has_rows and _has_row(contents, prefix):
                self.found.add(table)

    def record_solo_run(self, run: SoloRun, start: Contents, end: Contents) -> None:
        self.solo_writes.append(list(writes_between(start, end)))
        self.solo_output.append(run.ended.output)
        if answer := answer_in(run.ended):
            self.solo_answers[run.worker] = answer
        self.has_requests |= answer_in(run.ended) is not None
        for step in run.steps:
            self.solo_end_ms = max(self.solo_end_ms, step.at_ms)
            self._touched_alone.update(
                write.target for write in writes_between(step.before, step.after)
            )

    @property
    def changed_names(self) -> set[str]:
        """The names of all keys and rows that a worker changed in any way."""
        return {name for name, _, _ in self._changes}

    def writes(self) -> Iterator[Write]:
        for before, after in self._changes.values():
            yield from writes_between(before, after)

    def writes_except_locking(self) -> Iterator[Write]:
        lasting = {write.target for writes in self.solo_writes for write in writes}
        undone = self._touched_alone - lasting
        leases = {name for name, acquires, _ in self._changes if acquires} & self._expiring
        for (name, _, _), (before, after) in self._changes.items():
            if name not in leases or (before and after):
                yield from (
                    write for write in writes_between(before, after) if write.target not in undone
                )


def _has_row(contents: Contents, prefix: str) -> bool:
    entries = scan(contents, lambda page: page.prefix.lower() == prefix)
    return any(name.lower().startswith(prefix) for name, _ in entries)


def writes_between(before: Contents, after: Contents) -> Iterator[Write]:
    """Yield the changes of values. A new TTL alone is not one."""
    added, removed = ({record.location: record for record in side} for side in delta(before, after))
    for location, record in (removed | added).items():
        if location in added and location in removed:
            old = removed[location]
            if record.table:
                yield from (
                    Write(record, cell.column, old)
                    for cell in record.cells
                    if cell not in old.cells
                )
            elif record.cells != old.cells:
                yield Write(record, "", old)
        else:
            yield Write(record, "", removed.get(location))
