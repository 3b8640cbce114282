"""Run each worker alone, to find what a search would cost and what would stand in its way.

Nothing is interleaved and no invariant is checked, so the result is never a verdict. Each worker
gets a state space of its own, because an error in one must not hide the obstacles of another. These
spaces share their stores, so the initial data is loaded only once.
"""

import time
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass, field

from locklab.engine.invariants import vacuity
from locklab.engine.invariants.name_guesses import is_bookkeeping
from locklab.engine.invariants.serial.comparison.ignored import Ignored, pattern_for
from locklab.engine.invariants.serial.outcome.answer_checks import AnswerChecks
from locklab.engine.invariants.serial.serializability import SoloRun
from locklab.engine.invariants.vacuity import Evidence
from locklab.engine.model import schedule as moves
from locklab.engine.model.causes import Cause
from locklab.engine.model.commands import RAISED, RETURNED, Ended
from locklab.engine.model.doubts import independent_doubts
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.events import Event
from locklab.engine.model.extension import extension
from locklab.engine.model.external import external_programs
from locklab.engine.model.option_names import option
from locklab.engine.model.trace import Step, step_of
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.program import Program
from locklab.engine.runtime.time_limit import OutOfTime
from locklab.engine.search.solo import Sleep, run_alone
from locklab.engine.search.state_space import PASS_TIME, STORE_STATE, StateSpace
from locklab.engine.soundness import real_clock
from locklab.engine.soundness.failing_workers import task_doubt
from locklab.engine.soundness.gaps import find_gaps, with_database_hint

#: A search allows far fewer steps by default, but does not count reads of constant data.
_MIN_STEP_LIMIT = 1_000
_real_clock = time.perf_counter  # bound at import, before virtual time replaces it
#: The unmet needs that show without a second worker, a pause or a fault.
_EVIDENT_ALONE = {
    Reason.NO_DATA_CHANGED,
    Reason.DATA_NOT_REACHED,
    Reason.SECTION_NOT_ENTERED,
    Reason.SECTION_EMPTY,
    Reason.KEY_OPERATION_MISSING,
    Reason.EVENT_MISSING,
}
_IF_DEPENDENT = "If it only needs another worker to act first, a search can still succeed."


@dataclass
class WorkerRun:
    """What one worker did on its own.

    Attributes:
        events: everything that it reported, such as markers and side effects.
        ended: its outcome, or None if it did not get to its end.
        store_state: the data after its last step.
        changed: the tables and keys that it left changed.
        seconds, program_runs: the real time and the processes that this took. A program is
            started again to tell its random values from constants.
    """

    worker: str
    store_state: int
    steps: list[Step] = field(default_factory=list)
    events: list[Event] = field(default_factory=list)
    ended: Ended | None = None
    changed: tuple[str, ...] = ()
    seconds: float = 0.0
    program_runs: int = 0


class DryRun:
    """Call `run`, and then read the attributes.

    Attributes:
        runs: one for each worker, in the order in which they ran.
        obstacles: what would keep a search from reporting "holds".
        bookkeeping: the changed data that looks like a log, a queue or a cache, and is not ignored.
    """

    def __init__(self, program: Program, pauses: int, moves_max: int) -> None:
        self._program, self._pauses = program, pauses
        self._step_limit = max(moves_max, _MIN_STEP_LIMIT)
        self._evidence = Evidence(program.workers, 0, tracks_data=True)
        self.runs: dict[str, WorkerRun] = {}
        self.obstacles: list[Doubt] = []
        self.bookkeeping: set[str] = set()

    @property
    def is_complete(self) -> bool:
        """Whether every worker finished normally, so that what none of them did is significant."""
        return all(run.ended and run.ended.how == RETURNED for run in self.runs.values())

    def run(self) -> None:
        """Run the workers.

        Raises:
            LabkitError: if the initial data cannot be prepared.
        """
        program = self._program
        data_only = Program(lambda me: None, "A", program.setup, None)
        with program.virtual(), closing(data_only.space(reductions="off")) as initial:
            for worker in program.workers:
                self._run_worker(initial, worker)
            self.obstacles += self._observed_obstacles(initial)
            if self.is_complete:
                self.obstacles += self._unmet_needs(initial)
        obstacles = independent_doubts(self.obstacles, is_complete=self.is_complete)
        self.obstacles = [with_database_hint(doubt, program.functions) for doubt in obstacles]

    def _cause_of(self, worker: str) -> Cause | None:
        programs = external_programs(self._program.functions)
        return next(filter(None, ((each.causes or {}).get(worker) for each in programs)), None)

    def _run_worker(self, initial: StateSpace, worker: str) -> WorkerRun:
        """Run a worker on the initial data, or after the worker that causes its start."""
        if worker in self.runs:
            return self.runs[worker]
        store_state = initial.start[STORE_STATE]
        if cause := self._cause_of(worker):
            earlier = self._run_worker(initial, cause.worker)
            store_state = earlier.store_state
            if earlier.ended and not cause.is_among(earlier.events):
                details = {"worker": worker, "cause": str(cause)}
                self.obstacles.append(Doubt(Reason.CAUSE_MISSING, details))
        run = self.runs[worker] = WorkerRun(worker, store_state)
        started_at, earlier_starts = _real_clock(), self._program.process_starts
        try:
            self._take_steps(self._space_for(initial, worker), run)
        except OutOfTime as error:
            activity = f" {error}." if str(error) else ""
            self._add_problem(
                f"The time limit was reached before worker {worker} had finished.{activity} "
                f"Allow more time with {option('seconds_max', 'S')}."
            )
        except LabkitError as error:
            self._add_problem(str(error), Reason.SIMULATION_ERROR)
        run.seconds = _real_clock() - started_at
        run.program_runs = self._program.process_starts - earlier_starts
        self._record_changes(initial, run, store_state)
        return run

    def _space_for(self, initial: StateSpace, worker: str) -> StateSpace:
        return StateSpace(
            {worker: self._program.workers[worker]},
            monitors=[self._evidence],
            budget={moves.TIME: 0},
            stores_of=initial,
        )

    def _take_steps(self, space: StateSpace, run: WorkerRun) -> None:
        for step in run_alone(
            space,
            run.worker,
            run.store_state,
            limit=self._step_limit,
            sleep=Sleep.AS_IN_SEARCH,
            among=space.start,  # so that the evidence is collected
        ):
            if step.move is not None:
                run.steps.append(step_of(len(run.steps) + 1, step.transition))
            run.events += step.events
            run.store_state, run.ended = step.store_state, step.ended
        tasks = (event.task for event in run.events if event.task)
        self.obstacles += (task_doubt(run.worker, task) for task in tasks if task.error)
        if run.ended is None and len(run.steps) == self._step_limit:
            self._add_problem(
                f"Worker {run.worker} had not finished after {self._step_limit:,} steps. Make "
                "it do one unit of work and exit, and limit any loop that polls or retries. "
                f"{_IF_DEPENDENT}"
            )
        elif run.ended is None:
            self._add_problem(
                f"Worker {run.worker} waits forever when it runs alone. Add the data that it "
                f"waits for, or give the wait a timeout. {_IF_DEPENDENT}"
            )
        elif run.ended.how == RAISED:
            self._add_problem(
                f"Worker {run.worker} fails when it runs alone: {run.ended.reason.rstrip('.')}. "
                f"Fix the error, or add the data that it needs. {_IF_DEPENDENT}"
            )

    def _add_problem(self, message: str, reason: Reason = Reason.UNFINISHED_ALONE) -> None:
        self.obstacles.append(Doubt(reason, {"message": message}))

    def _record_changes(self, initial: StateSpace, run: WorkerRun, first_state: int) -> None:
        contents, data = initial.store_states.contents, self._evidence.data
        steps = tuple(step.transition for step in run.steps if step.move != PASS_TIME)
        ended = run.ended or Ended(RETURNED)
        solo_run = SoloRun(run.worker, run.store_state, ended, tuple(run.events), steps)
        if problem := extension(AnswerChecks).describe_unserved([solo_run]):
            self._add_problem(f"When it runs alone, worker {run.worker} {problem}")
        data.record_solo_run(solo_run, contents(first_state), contents(run.store_state))
        records = [write.record for write in data.solo_writes[-1]]
        run.changed = tuple(sorted(set(map(pattern_for, records))))
        ignored = Ignored(self._program.checks.ignored, set())
        self.bookkeeping |= {
            pattern_for(record)
            for record in records
            if is_bookkeeping(record) and not ignored.covers(record)
        }

    def _observed_obstacles(self, initial: StateSpace) -> Iterator[Doubt]:
        functions, evidence = self._program.functions, self._evidence
        yield from find_gaps(functions, self._program.checks, initial.store_states)
        if doubt := real_clock.find_dependence(functions, self._pauses, evidence.time_passed):
            yield doubt
        if evidence.sent_process_id:
            yield Doubt(Reason.PROCESS_ID_AS_VALUE)
        if message := initial.store_states.coverage_gap():
            yield Doubt(Reason.UNSIMULATED_SQL, {"message": message})

    def _unmet_needs(self, initial: StateSpace) -> Iterator[Doubt]:
        self._evidence.tables = initial.store_states.table_names
        for check in self._program.checks.all:
            for need in vacuity.needs_of(check):
                yield from (
                    unmet
                    for unmet in need(check, self._evidence)
                    if isinstance(unmet, Doubt) and _is_evident_alone(unmet)
                )


def _is_evident_alone(doubt: Doubt) -> bool:
    """A worker that runs alone neither finds a lock held nor loses its lease."""
    needs_rival = (
        doubt.details.get("operation") == vacuity.CONTENDED or doubt.details.get("event") == "lost"
    )
    return doubt.reason in _EVIDENT_ALONE and not needs_rival
