"""Needs that require the workers to have reached the data that an invariant is about.

Without them, a job that finds an empty table or dies in an error handler would pass, because
acquiring a lock and logging a failure change data too.

Known gaps:

* A job may never reach a table such as `print_jobs`, and change only other data. Nothing objects,
  because a table with such a name is taken for the framework's own locks, logs, queues or failures.
* If a host name does not resolve, or a stub's file lacks a field that the program expects, only the
  program's error handling may be checked.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

from locklab.engine.invariants.data_access import DataAccess, Write
from locklab.engine.invariants.incidental import printed_error, substantial_writes
from locklab.engine.invariants.name_guesses import (
    explain_guess,
    is_bookkeeping,
    is_failed_job,
    is_session,
    leave_out,
)
from locklab.engine.invariants.serial.comparison.ignored import Ignored, pattern_for
from locklab.engine.invariants.serial.comparison.records import Kind, Record
from locklab.engine.invariants.serial.judge import SerialCheck
from locklab.engine.invariants.vacuity import Evidence, KeyScope
from locklab.engine.model.option_names import has_flag
from locklab.engine.model.transitions import matches
from locklab.engine.model.verdict import Doubt, Reason
from locklab.sql import Statement


class DataNeed(ABC):
    """A need of an invariant about stored data. It relies on `DataAccess.record_solo_run`."""

    @abstractmethod
    def compared(self, invariant: KeyScope, evidence: Evidence) -> set[str]:
        """Return the tables and keys that the verdict is about."""

    @abstractmethod
    def _unreached(self, invariant: KeyScope, evidence: Evidence) -> Iterator[Doubt]: ...

    def __call__(self, invariant: KeyScope, evidence: Evidence) -> Iterator[Doubt]:
        """A client may be turned away with the status of a success, so its answer is quoted."""
        answers = evidence.data.solo_answers
        worker = min((name for name, each in answers.items() if each.extract), default=None)
        quote = f"Alone, worker {worker} {answers[worker].describe()}. " if worker else ""
        for doubt in self._doubts(invariant, evidence):
            yield replace(doubt, hint=f"{quote}{doubt.hint}")

    def _doubts(self, invariant: KeyScope, evidence: Evidence) -> Iterator[Doubt]:
        failures = [
            [write for write in writes if is_failed_job(write.record)]
            for writes in evidence.data.solo_writes
        ]
        if failures and all(failures):
            name = min(_names(failures[0]))
            cause = f"each worker records a failure in {name}, even when it runs alone"
            hint = "Run the job by itself, and fix the error that it records."
            yield _doubt(cause, hint, discounted=failures[0])
        if not evidence.changed and "effect" not in evidence.events:
            yield Doubt(Reason.NO_DATA_CHANGED, hint=_reach_hint())
        yield from self._unreached(invariant, evidence)


@dataclass(frozen=True)
class AnyData(DataNeed):
    """Require only that the workers do not fail. `correct_lock` looks for its work itself."""

    def compared(self, invariant: KeyScope, evidence: Evidence) -> set[str]:
        return _names(_not_ignored(invariant, evidence.data.writes()))

    def _unreached(self, invariant: KeyScope, evidence: Evidence) -> Iterator[Doubt]:
        if "effect" not in evidence.events and (error := printed_error(evidence.data)):
            cause = f'each worker prints an error, even when it runs alone: "{error}"'
            yield _doubt(cause, "Fix it or, if it is expected, use a check of the final state.")


@dataclass(frozen=True)
class BusinessData(AnyData):
    """Also require a side effect, or a change that is not locking, bookkeeping or ignored.

    A job that is queued only once is such a change; see `queued_jobs`.
    """

    def _unreached(self, invariant: KeyScope, evidence: Evidence) -> Iterator[Doubt]:
        yield from super()._unreached(invariant, evidence)
        data = evidence.data
        if "effect" in evidence.events:
            return
        substantial = list(_not_ignored(invariant, substantial_writes(data)))
        changed = _business(invariant, substantial)
        has_queued = any(write.record.container in data.filled_once for write in substantial)
        unchanged = evidence.tables - set(map(_table, data.writes()))
        tables = [
            Write(Record(Kind.ROW, f"{store}.{table}", "", ()), "")
            for table, store in data.queried.items()
            if table in unchanged
        ]
        queried = set(map(_table, _business(invariant, tables)))
        written = list(_not_ignored(invariant, data.writes()))
        # A table that is only appended to, and never read, may be a log under any name.
        worked_on = [write for write in changed if write.old or _table(write) in data.read]
        has_rows = not queried.isdisjoint(data.found) or any(map(_table, worked_on))
        if queried and not has_rows:
            cause = f"no worker found or changed a row in {_listed(queried)}"
            yield _doubt(cause, discounted=filter(_table, written))
        elif not (changed or has_queued):
            names = _listed(_names(data.writes()) or data.changed_names)
            cause = (
                "the workers changed only locks, logs, queues, cache fills, heartbeats, "
                f"failure records or ignored data ({names})"
            )
            yield _doubt(cause, _other_invariant_hint(data), discounted=written)
        elif not has_rows and data.found.isdisjoint(unchanged):
            empty = (write.record for write in _not_ignored(invariant, tables))
            leave_out(empty, is_bookkeeping, evidence.findings, "no worker had to find a row there")


@dataclass(frozen=True)
class QueriedTables(DataNeed):
    """Require a change that can affect the result of a query."""

    query: Statement

    def compared(self, invariant: KeyScope, evidence: Evidence) -> set[str]:
        return set(self.query.access.tables)

    def _unreached(self, invariant: KeyScope, evidence: Evidence) -> Iterator[Doubt]:
        tables = self.query.access.tables
        writes = [write for write in evidence.data.writes() if _table(write) in tables]
        if any(not write.column or write.column.lower() in self.query.names for write in writes):
            return
        # A view hides its tables, and correct code may never write to a log of failures.
        records = [Record(Kind.ROW, f".{table}", "", ()) for table in tables]
        if tables - evidence.tables or all(map(is_bookkeeping, records)):
            if tables <= evidence.tables:
                consequence = "no worker had to change what the query reads"
                leave_out(records, is_bookkeeping, evidence.findings, consequence)
            yield from BusinessData()(invariant, evidence)
        else:
            part = "a column that the query names" if writes else "a row"
            yield _doubt(f"no worker changed {part} in {_listed(tables)}")


@dataclass(frozen=True)
class ChangedKey(DataNeed):
    """Require a change to a Redis key, which may be given as a pattern."""

    key: str

    def compared(self, invariant: KeyScope, evidence: Evidence) -> set[str]:
        return {self.key}

    def _unreached(self, invariant: KeyScope, evidence: Evidence) -> Iterator[Doubt]:
        names = evidence.data.changed_names
        if self.key not in names and not any(matches(name, self.key) for name in names):
            hint = f"Check its name, including any prefix that the client adds. {_reach_hint()}"
            yield _doubt(f"no worker changed the key {self.key}", hint)


def _not_ignored(invariant: KeyScope, writes: Iterable[Write]) -> Iterator[Write]:
    check = getattr(invariant, "make_final_check", None)
    ignored = Ignored(check.ignored if isinstance(check, SerialCheck) else (), set())
    for write in writes:
        if not (ignored.covers(write.record) or ignored.covers_column(write.record, write.column)):
            yield write


def _business(invariant: KeyScope, writes: Iterable[Write]) -> list[Write]:
    return [write for write in _not_ignored(invariant, writes) if not is_bookkeeping(write.record)]


def _table(write: Write) -> str:
    return write.record.table.partition(".")[2].lower()


def _names(writes: Iterable[Write]) -> set[str]:
    return {pattern_for(write.record) for write in writes}


def _listed(names: Iterable[str]) -> str:
    return ", ".join(sorted(names))


def _reach_hint() -> str:
    dry_run = " Use --dry-run to see its queries and their results." if has_flag("database") else ""
    return (
        "Add the initial rows or keys that the job needs, and check that no error or condition "
        f"on the date or time makes it stop early.{dry_run}"
    )


def _other_invariant_hint(data: DataAccess) -> str:
    check = "--check correct-lock" if has_flag("pauses") else "check=correct_lock"
    cache = f"To check a cache for a stampede, with or without a lock, use {check}."
    other = "To test that data itself, check the final state."
    records = (write.record for writes in data.solo_writes for write in writes)
    if any(each.expires_at_ms and not is_session(each) for each in records):
        return (
            f"{cache} If the job should change other data, it has not reached it. {_reach_hint()}"
        )
    return f"{_reach_hint()} {other} {cache}"


def _doubt(cause: str, hint: str = "", discounted: Iterable[Write] = ()) -> Doubt:
    guess = explain_guess(write.record for write in discounted)
    cause = f"{cause}. {guess.removesuffix('.')}" if guess else cause
    return Doubt(Reason.DATA_NOT_REACHED, {"cause": cause}, hint=hint or _reach_hint())
