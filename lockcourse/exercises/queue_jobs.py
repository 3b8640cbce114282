"""What the graders of the queue jobs in chapters 06 and 07 have in common."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from lockcourse.exercises.databases import Database, resolve
from lockcourse.exercises.marking import Criterion, Mark, ends_its_transaction, mark_fix
from lockcourse.exercises.php import Worker, is_php
from locklab.engine.invariants.builtin import Invariant
from locklab.engine.model.schedule import LOST_REPLY, LOST_REQUEST
from locklab.engine.model.transitions import Transition
from locklab.engine.runtime.handles import Lab


def mark_job(workers: Mapping[str, Worker], criteria: Iterable[Criterion], praise: str) -> Mark:
    """Like `mark_fix`, but each criterion runs only the workers that its bounds name."""
    marks = []
    for criterion in criteria:
        selected = {name: workers[name] for name in criterion.bounds.get("workers", "AB")}
        marks.append(mark_fix(selected, [criterion], praise))
        if not marks[-1].solved:
            return marks[-1]
    # A solved mark has a trace only in order to show what the answer printed.
    return Mark(True, praise, next((mark.trace for mark in marks if mark.trace), None))


def database_for(job: object, database: str | None) -> Database:
    """Resolve a grader's argument. PHP cannot reach the simulated SQLite."""
    return resolve(database, "postgresql" if is_php(job) else "sqlite")


def acknowledged_by(workers: str) -> Callable[[Lab], str | None]:
    """Return the check that each of these workers acknowledges its job."""

    def acknowledged(lab: Lab) -> str | None:
        """A delivery that meets no failure completes the job."""
        for worker in workers:
            if lab.returned.get(worker) != "ack":
                return f"worker {worker} did not acknowledge its job"
        return None

    return acknowledged


def _track_transactions(invariant: Invariant, begun: frozenset[str], transition: Transition) -> Any:
    """Like `ends_its_transaction`, except that losing the connection also ends a transaction."""
    move, command = transition.move, transition.command
    if move.kind in (LOST_REPLY, LOST_REQUEST) and command and command.store == "db":
        return begun - {move.worker}, None
    assert ends_its_transaction.step is not None
    return ends_its_transaction.step(invariant, begun, transition)


no_open_transaction = Invariant(ends_its_transaction.name, _track_transactions)
