"""Run queue workers serially, one job at a time.

A queue worker that runs alone takes every job, and misses those that later workers dispatch. Its
unit of serial execution is therefore a *turn*, which ends when it holds no job and is about to
poll again. Any other worker has a single turn. The turns run in every order, until no worker has
anything left to do. With a request R that dispatches job 2, and job 1 in the queue:

    R, job 1, job 2        job 1, R, job 2

A queue worker starts afresh after another worker's turn, so a value that it keeps in memory from
an earlier job cannot make a lost update look serial.

For jobs that may run in any order, a turn can also end after a claim; see `job_claims`.
"""

import functools
from collections.abc import Callable, Iterator, Mapping
from typing import NamedTuple

from locklab.engine.invariants.name_guesses import is_queue
from locklab.engine.invariants.serial.comparison.records import Record, delta
from locklab.engine.invariants.serial.job_claims import Claim, Claims, changed_records
from locklab.engine.model.commands import IDLE_END, NOT_STARTED, Ended
from locklab.engine.model.events import Event
from locklab.engine.model.transitions import Transition
from locklab.engine.search.polling import Position
from locklab.engine.search.solo import Sleep, SoloStep, run_alone
from locklab.engine.search.state_space import STORE_STATE, StateSpace

_MAX_STEPS, _MAX_EXPIRIES, _MAX_TURNS = 999, 10, 100


class JobTurn(NamedTuple):
    """One turn of a worker.

    Attributes:
        local: where its next turn continues, or None if that starts afresh.
        ended: its outcome, if it has exited or has finished all its jobs.
        worked: whether it did more than poll.
        is_claim: whether it has only taken a job.
    """

    worker: str
    store_state: int
    local: int | None
    steps: tuple[Transition, ...]
    events: tuple[Event, ...]
    ended: Ended | None = None
    worked: bool = True
    is_claim: bool = False


class Execution(NamedTuple):
    """A sequence of turns, the data after them, and the time that passed between them."""

    store_state: int
    turns: tuple[JobTurn, ...] = ()
    idle_ms: int = 0
    expiries: int = 0

    @property
    def latest(self) -> dict[str, JobTurn]:
        """Each worker's latest turn."""
        return {turn.worker: turn for turn in self.turns}

    @property
    def by_worker(self) -> list[JobTurn]:
        """Each worker's turns joined into one, in the order of their first turns."""
        return [
            last._replace(
                steps=tuple(step for turn in self._turns_of(worker) for step in turn.steps),
                events=tuple(event for turn in self._turns_of(worker) for event in turn.events),
            )
            for worker, last in self.latest.items()
        ]

    def _turns_of(self, worker: str) -> list[JobTurn]:
        return [turn for turn in self.turns if turn.worker == worker]

    def then(self, turn: JobTurn) -> Execution:
        return self._replace(store_state=turn.store_state, turns=(*self.turns, turn))


class JobTurns:
    """The serial executions of workers among which there is a queue worker.

    Args:
        space: a state space without pauses.
        may_idle: whether time may pass between turns although a worker has something to do.
    """

    def __init__(self, space: StateSpace, may_idle: bool) -> None:
        self._space, self._may_idle = space, may_idle
        self._turns: Callable[[str, int, int | None], list[JobTurn]] = functools.cache(self._run)

    def has_queue_worker(self, workers: frozenset[str]) -> bool:
        return any(map(self._space.idle.loop_of, sorted(workers)))

    @functools.cached_property
    def queue(self) -> list[Record]:
        """The rows and keys that the queue workers change in order to take their jobs."""
        workers = frozenset(self._space.worker_names)
        if sum(bool(self._space.idle.loop_of(worker)) for worker in workers) < 2:
            return []
        turns = (turn for each in self.executions(workers, True) for turn in each.turns)
        steps = {id(step): step for turn in turns if turn.is_claim for step in turn.steps}
        return [record for step in steps.values() for record in changed_records(step)]

    def executions(self, workers: frozenset[str], any_job_order: bool) -> Iterator[Execution]:
        """Yield the complete executions. Of those that reach the same state, only one continues."""
        pending, seen = [Execution(self._space.start[STORE_STATE])], set()
        while pending:
            current = pending.pop()
            if (key := _key(current)) in seen or len(current.turns) > _MAX_TURNS:
                continue
            seen.add(key)
            options = {
                worker: self._options(current, worker, workers) for worker in sorted(workers)
            }
            working = [
                turn
                for turns in options.values()
                for turn in turns or ()
                if turn.worked and (any_job_order or not turn.is_claim)
            ]
            pending += map(current.then, working)
            if not working and (complete := self._completed(current, options)):
                if not _claims_conflict(complete):
                    yield complete
            elif self._may_idle or not working:
                pending += self._after_expiry(current, is_forced=not working)

    def _options(
        self, current: Execution, worker: str, workers: frozenset[str]
    ) -> list[JobTurn] | None:
        """Return a worker's possible turns, or None if it has exited or has no cause to start."""
        latest, cause = current.latest, self._space.start_order.causes.get(worker)
        last = latest.get(worker)
        if last and last.ended and last.ended != IDLE_END:
            return None
        if cause and cause.worker in workers:
            causing = (turn for turn in current.turns if turn.worker == cause.worker)
            if not any(cause.is_among(turn.events) for turn in causing):
                return None
        if not self._space.idle.loop_of(worker) and any(each.is_claim for each in latest.values()):
            return []  # it would see a job that has left the queue, but has had no effect yet
        continues = last and (last.is_claim or last is current.turns[-1])
        return self._turns(worker, current.store_state, last.local if last and continues else None)

    def _completed(
        self, current: Execution, options: Mapping[str, list[JobTurn] | None]
    ) -> Execution | None:
        """Let each queue worker make its last poll. Return None if one has yet to finish."""
        for worker, turns in options.items():
            if turns is not None:
                turns = self._options(current, worker, frozenset(options))
                if not turns or turns[-1].ended is None:
                    return None
                current = current.then(turns[-1])
            elif worker not in current.latest:
                unstarted = JobTurn(worker, current.store_state, None, (), (), Ended(NOT_STARTED))
                current = current.then(unstarted)
        return current

    def _after_expiry(self, current: Execution, is_forced: bool) -> Iterator[Execution]:
        """Let time pass. If all workers are waiting for that, it does not count as idle time."""
        stores = self._space.store_states
        if current.expiries == _MAX_EXPIRIES or any(t.is_claim for t in current.latest.values()):
            return
        if (at_ms := stores.deadlines[current.store_state]) is not None:
            passed_ms = 0 if is_forced else at_ms - stores.now_ms(current.store_state)
            later = stores.advance_time(current.store_state, at_ms).store_state
            yield Execution(later, current.turns, current.idle_ms + passed_ms, current.expiries + 1)

    def _run(self, worker: str, store_state: int, local: int | None) -> list[JobTurn]:
        """Return a worker's next turn, preceded by each of its prefixes that is a claim."""
        space, idle = self._space, self._space.idle
        steps = run_alone(
            space, worker, store_state, limit=_MAX_STEPS, sleep=Sleep.AS_IN_SEARCH, local=local
        )
        takes_jobs = bool(idle.loop_of(worker))
        turn = JobTurn(worker, store_state, local, (), (), worked=not takes_jobs)
        claims: list[JobTurn] = []
        for step in steps:
            turn, position = self._extended(turn, step), Position(step.store_state, step.local)
            if ended := step.ended:
                worked = turn.worked or ended != IDLE_END
                return [*claims, turn._replace(local=None, ended=ended, worked=worked)]
            if idle.is_idle(position):  # it waits for a job that is not due
                closed = space.store_states.close_connections(position.store_state, worker)
                return [*claims, turn._replace(store_state=closed.store_state, local=None)]
            if turn.worked and idle.is_between_jobs(position):
                return [*claims, turn]
            if takes_jobs and _is_claim(turn.steps):
                claims.append(turn._replace(is_claim=True))
        return []

    def _extended(self, turn: JobTurn, step: SoloStep) -> JobTurn:
        before, after, worked, steps = turn.store_state, step.store_state, turn.worked, turn.steps
        if step.move is not None:  # What a worker reports as it starts belongs to no job.
            worked = worked or any(event.name != "note" for event in step.events)
        if step.command:
            worked = worked or self._space.idle.lookahead.is_work(before, after, before)
            steps += (step.transition,)
        events = turn.events + step.events
        return JobTurn(turn.worker, after, step.local, steps, events, worked=worked)


def _key(execution: Execution) -> object:
    """Return what decides how an execution can continue, and how it is compared."""
    last = execution.turns[-1].worker if execution.turns else ""
    workers = frozenset(
        (
            turn.worker,
            turn.local if turn.is_claim or turn.worker == last else None,
            turn.ended and turn.ended.text,
            tuple(event for event in turn.events if event.name != "note"),
        )
        for turn in execution.by_worker
    )
    return execution.store_state, execution.idle_ms, workers


def _is_claim(steps: tuple[Transition, ...]) -> bool:
    """Whether the last step took something from a queue, and no step changed anything else."""
    return (
        bool(steps)
        and bool(delta(steps[-1].before, steps[-1].after).removed)
        and all(is_queue(record) for step in steps for record in changed_records(step))
    )


def _claims_conflict(execution: Execution) -> bool:
    """Whether a claim may have read data outside the queue that a turn changes."""
    steps = [step for turn in execution.turns for step in turn.steps]
    return any(
        Claims(turn.store_state, {turn.worker: Claim(turn.steps, 0)}, ()).conflict_with(steps)
        for turn in execution.turns
        if turn.is_claim
    )
