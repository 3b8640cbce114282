"""Separate taking a job from a queue (the claim) from running it.

Queue workers that run one at a time always process the jobs in queue order. Concurrent workers do
not, even if each job is atomic. To obtain the other orders, all workers first make their claims,
and then finish one at a time.

A claim consists of a worker's steps up to its first committed change, which must be in a table or
key that is named like a queue. Making it early must not introduce a race: it must get the same
replies as in the serial execution, and use no changing data outside the queue.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from locklab.engine.invariants.name_guesses import is_queue
from locklab.engine.invariants.serial.comparison.records import Record, delta
from locklab.engine.model.commands import Command
from locklab.engine.model.transitions import Transition, qualified_key
from locklab.engine.search.state_space import (
    BUDGET,
    STORE_STATE,
    VIOLATED,
    WORKERS,
    State,
    StateSpace,
)


class Claim(NamedTuple):
    """The steps of a claim, and the worker's local state after them."""

    steps: tuple[Transition, ...]
    local: int


@dataclass(frozen=True)
class Claims:
    """The state after all claims. `queue` holds the rows and keys that they changed."""

    store_state: int
    by_worker: Mapping[str, Claim]
    queue: Sequence[Record]

    def conflict_with(self, steps: Iterable[Transition]) -> bool:
        """Whether these steps change data outside the queue that a claim may have read."""
        changed = {
            record.table.lower() or record.location[0]
            for step in steps
            for record in changed_records(step)
            if not is_queue(record)
        }
        commands = (step.command for claim in self.by_worker.values() for step in claim.steps)
        return any(changed.intersection(_names(command)) for command in commands if command)


def claim_jobs(space: StateSpace, runs: Mapping[str, Sequence[Transition]]) -> Claims | None:
    """Repeat only the claims of a serial execution. Return None unless two or more succeed."""
    prefixes = {worker: prefix for worker, steps in runs.items() if (prefix := _claim_in(steps))}
    if len(prefixes) < 2:
        return None
    state: State = (space.start[STORE_STATE], space.start[BUDGET], VIOLATED, *space.start[WORKERS:])
    claims, queue = {}, []
    for worker, prefix in prefixes.items():
        steps = []
        for expected in prefix:
            if (next_state := space.after(state, expected.move)) is None:
                return None
            step, state = space.transition(state, expected.move), next_state
            if (step.command, step.reply) != (expected.command, expected.reply):
                return None
            steps.append(step)
            queue += changed_records(step)
        claims[worker] = Claim(tuple(steps), state[WORKERS + space.worker_names.index(worker)])
    return Claims(state[STORE_STATE], claims, queue)


def _claim_in(steps: Sequence[Transition]) -> Sequence[Transition]:
    for count, step in enumerate(steps, 1):
        if changes := changed_records(step):
            takes_job = delta(step.before, step.after).removed and all(map(is_queue, changes))
            return steps[:count] if takes_job else ()
    return ()


def changed_records(step: Transition) -> list[Record]:
    return [record for side in delta(step.before, step.after) for record in side]


def _names(command: Command) -> Iterator[str]:
    """Yield the tables of a statement, or every argument of a command as if it were a key."""
    if command.statement:
        access = command.statement.access
        tables = access.tables_read | access.tables_written
        return (f"{command.store}.{table}".lower() for table in tables)
    return (qualified_key(command, word) for argv in command.argvs for word in argv[1:])
