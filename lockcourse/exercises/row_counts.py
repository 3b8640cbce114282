"""Explain a failure that may come from how a database counts the affected rows.

When an UPDATE writes the values that a row already has, PostgreSQL counts the row, because it
matched. MySQL and MariaDB do not, because it did not change.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from lockcourse.exercises.databases import SETTING, Database
from lockcourse.exercises.marking import Mark
from locklab.engine.model.commands import RETURNED, Command, Ended, ServerReply
from locklab.engine.model.trace import Trace
from locklab.sql import MYSQL
from locklab.sql.access import Unknown


class _Update(NamedTuple):
    worker: str
    command: Command
    reply: bytes

    @property
    def counted(self) -> bool:
        return not self.reply.startswith(b":0\r\n")


def with_row_count_hint(mark: Mark, database: Database) -> Mark:
    """Add a hint to a failed mark if an UPDATE in its trace matched a row without changing it."""
    if mark.solved or mark.trace is None:
        return mark
    if database.dialect == MYSQL:
        update = next(filter(_matched_but_not_counted, _updates(mark.trace)), None)
        counts = f"{database.name} reports 0 affected rows for that, and PostgreSQL would report 1"
    else:
        update = next(_counted_but_not_changed(mark.trace), None)
        counts = (
            f"{database.name} reports 1 affected row for that, and MySQL would report 0. "
            "A condition in the WHERE clause works on both"
        )
    if update is None:
        return mark
    hint = (
        f"The databases differ here: {update.worker}'s UPDATE matched a row but did not change it. "
        f"{counts}. {SETTING}"
    )
    return replace(mark, sentence=f"{mark.sentence}\n{hint}")


def _updates(trace: Trace) -> Iterator[_Update]:
    """Yield the UPDATE statements that succeeded, including those that first had to wait."""
    latest: dict[str, Command] = {}  # the write step of a two-step UPDATE has no statement
    for step in trace.steps:
        transition, worker = step.transition, step.move.worker or ""
        if transition.command and transition.command.statement:
            latest[worker] = transition.command
        replies: list[tuple[str, object]] = (
            [(worker, transition.reply)] if transition.command else []
        )
        replies += [(t.worker, t.unblocked.reply) for t in transition.turns if t.unblocked]
        for name, reply in replies:
            is_count = isinstance(reply, bytes) and reply.startswith(b":")
            if is_count and name in latest and latest[name].name == "UPDATE":
                assert isinstance(reply, bytes)
                yield _Update(name, latest.pop(name), reply)


def _matched_but_not_counted(update: _Update) -> bool:
    return not update.counted and isinstance(update.reply, ServerReply) and update.reply.wrote


def _counted_but_not_changed(trace: Trace) -> Iterator[_Update]:
    """PostgreSQL does not say whether a row changed, so infer it from the rest of the trace."""
    seen = set()
    for update in _updates(trace):
        if update.counted:
            is_repeat = update.command.argvs in seen and _writes_constants(update.command)
            if is_repeat or _changed_nothing(update.worker, trace):
                yield update
            seen.add(update.command.argvs)


def _writes_constants(command: Command) -> bool:
    assignments = command.statement.access.assignments if command.statement else ()
    return all(not each.sign and each.value is not Unknown.VALUE for each in assignments)


def _changed_nothing(worker: str, trace: Trace) -> bool:
    """Whether the worker returned without rolling back, and yet left the data as it was."""
    outcome = trace.pending.get(worker)
    if not isinstance(outcome, Ended) or outcome.how != RETURNED:
        return False
    return not any(
        step.transition.before != step.transition.after or step.command.upper() == "ROLLBACK"
        for step in trace.steps
        if any(turn.worker == worker for turn in step.transition.turns)
    )
