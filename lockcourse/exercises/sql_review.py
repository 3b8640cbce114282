"""Review the statements that an answer sends, for problems that no schedule would show.

The review reads the engine's commands, so it is the same for answers in Python and in PHP.
"""

import re
from dataclasses import dataclass, field, replace
from enum import Enum, auto

from lockcourse.exercises.databases import SETTING, Database
from lockcourse.exercises.marking import LEFT_OPEN, Mark
from lockcourse.exercises.snapshots import (
    READS_LATEST,
    STALE_SNAPSHOT,
    is_locking_read,
    reads_snapshot,
    with_settings,
)
from locklab.engine.invariants.builtin import Invariant
from locklab.engine.model.commands import RETURNED, Command
from locklab.engine.model.schedule import LOST_REPLY, LOST_REQUEST
from locklab.engine.model.transitions import Transition
from locklab.sql import POSTGRESQL, Statement
from locklab.stores.transactions import in_transaction_after

_POSTGRESQL_ONLY = re.compile(r"\bpg_\w*advisory\w*|\bREPEATABLE\s+READ", re.IGNORECASE)


class _Phase(Enum):
    """How far an open transaction has got, as MySQL's REPEATABLE READ would see it."""

    BEGUN = auto()
    HAS_SNAPSHOT = auto()
    LOCKED_AFTER_SNAPSHOT = auto()
    READS_LATEST = auto()  # the answer chose another isolation level


#: The phase of each worker that is in a transaction.
_Phases = frozenset[tuple[str, _Phase]]


@dataclass
class SqlReview:
    """Collects findings while its `observer` is among the invariants of a search.

    On PostgreSQL, it looks for code that would be unsafe on MySQL. The main case is a read of an
    old snapshot; see `snapshots`. On MySQL, the search shows that.
    """

    database: Database
    _left_open: bool = False
    _unsafe_on_mysql: set[str] = field(default_factory=set)
    _table_locks: set[str] = field(default_factory=set)

    @property
    def observer(self) -> Invariant:
        """An invariant that always holds, so that a failing schedule is reported first."""
        return Invariant("The statements are reviewed", self._observe, needs=())

    def applied_to(self, mark: Mark, *, must_suit_mysql: bool) -> Mark:
        """Add the findings to a solved mark.

        Args:
            must_suit_mysql: reject code that is safe only on PostgreSQL, instead of warning.
        """
        if not mark.solved:
            return mark
        if self._left_open:
            return Mark(False, LEFT_OPEN)
        remarks = []
        if self._unsafe_on_mysql:
            problem = f"{min(self._unsafe_on_mysql)}\nTo see it, run this on MySQL. {SETTING}"
            if must_suit_mysql:
                return Mark(False, problem)
            remarks.append(problem)
        if self._table_locks:
            remarks.append(
                f'However, "{min(self._table_locks)}" locks the whole table, so unrelated '
                "requests wait for each other. Lock only the rows that you need."
            )
        return replace(mark, sentence="\n".join([mark.sentence, *remarks]))

    def _observe(self, _: Invariant, memory: _Phases, step: Transition) -> tuple[_Phases, None]:
        phases, worker = dict(memory), step.move.worker or ""
        if step.command and (statement := step.command.statement):
            self._review(step.command, statement)
            begins = in_transaction_after(step.command.argvs[0])
            connection_dropped = step.move.kind in (LOST_REPLY, LOST_REQUEST)
            if begins is False or connection_dropped:
                phases.pop(worker, None)
            elif begins:
                phases[worker] = _Phase.BEGUN
            if worker in phases and self.database.dialect == POSTGRESQL:
                if READS_LATEST.search(with_settings(step.command, statement)):
                    phases[worker] = _Phase.READS_LATEST
                waits = step.reply is None
                phases[worker] = self._next_phase(phases[worker], statement, waits=waits)
        for turn in step.turns:
            if turn.ended and phases.pop(turn.worker, None) and turn.ended.how == RETURNED:
                self._left_open = True
        return frozenset(phases.items()), None

    def _review(self, command: Command, statement: Statement) -> None:
        if _locks_whole_table(statement):
            self._table_locks.add(statement.display(comments=False))
        match = _POSTGRESQL_ONLY.search(with_settings(command, statement))
        if match and self.database.dialect == POSTGRESQL:
            self._unsafe_on_mysql.add(
                f"{match[0]} would not protect this code on MySQL. Use a row lock."
            )

    def _next_phase(self, phase: _Phase, statement: Statement, *, waits: bool) -> _Phase:
        writes = statement.verb in ("INSERT", "UPDATE", "DELETE")
        # A write serves as a lock only if it has to wait for another worker in some schedule.
        if phase is _Phase.READS_LATEST or (writes and not waits):
            return phase
        if reads_snapshot(statement):
            if phase is _Phase.LOCKED_AFTER_SNAPSHOT:
                self._unsafe_on_mysql.add(
                    f"This works on PostgreSQL, but on MySQL {STALE_SNAPSHOT}"
                )
                return phase
            phase = _Phase.HAS_SNAPSHOT
        locks = writes or statement.verb == "LOCK" or is_locking_read(statement)
        return _Phase.LOCKED_AFTER_SNAPSHOT if locks and phase is _Phase.HAS_SNAPSHOT else phase


def _locks_whole_table(statement: Statement) -> bool:
    if statement.verb == "LOCK":
        return True
    takes_locks = statement.verb == "UPDATE" or statement.access.locks
    return bool(takes_locks) and not statement.contains("where", "limit", "join")
