"""Run a single schedule and record its trace.

`replay` follows a given schedule exactly, and rejects any step that is not enabled (possible in
the current state). `simulate` lets a strategy function choose each step. Both use the same state
space as `explore`, so every counterexample can be replayed.
"""

import contextlib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Unpack

from locklab.engine.invariants.checks import Check
from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import NOT_STARTED, Command, Ended, Pending, Waiting
from locklab.engine.model.errors import LabkitBug, LabkitError, NotModelled, ScheduleError
from locklab.engine.model.formatting import clock_time, undefined_in_caller
from locklab.engine.model.redaction import reading_variables
from locklab.engine.model.schedule import Move, Schedule, thread_name
from locklab.engine.model.trace import Step, Trace, step_of
from locklab.engine.program import Program, ProgramOptions, Setup, listing_options, reject_unknown
from locklab.engine.runtime.time_limit import OutOfTime
from locklab.engine.search.reply_tree import Worker
from locklab.engine.search.state_space import (
    MONITOR_STATE,
    PASS_TIME,
    STORE_STATE,
    VIOLATED,
    WORKERS,
    State,
    StateSpace,
    Transition,
)


class Execution:
    """A path through the state space that is built one step at a time.

    Attributes:
        space: the state space.
        state: the current state.
        steps: the steps taken so far.
        broken: a description of the first invariant violation, or None.
        broken_at: the number of the step that caused it, or 0 for the initial state.
    """

    def __init__(self, program: Program, space: StateSpace) -> None:
        self.program = program
        self.space = space
        self.state: State = space.start
        self.steps: list[Step] = []
        self.broken = space.initial_violation
        self.broken_at: int | None = None if self.broken is None else 0

    def enabled(self) -> dict[Move, State]:
        """Map each enabled step to the state that it leads to."""
        return dict(self.space.successors(self.state))

    def make(self, move: Move) -> Step:
        """Take one step.

        Raises:
            ScheduleError: if the step is not enabled. The message lists those that are.
        """
        after = self.space.after(self.state, move)
        if after is None:
            raise self._not_enabled_error(move, self.enabled())
        return self._record_step(self.space.transition(self.state, move), after)

    def advance_to(self, now_ms: int) -> Step:
        """Advance virtual time to `now_ms`, which must not be later than the next deadline."""
        transition = self.space.time_transition(self.state, now_ms)
        return self._record_step(transition, self.space.advance_to(self.state, now_ms))

    def trace(self, *, partial: bool = False) -> Trace:
        """Return the trace so far. Final-state checks apply only once the execution is complete."""
        violation = None
        if self.broken is None and self.is_complete():
            violation = self.program.checks.final_violation(self.space, self.state)
        trace = self.unjudged_trace(partial=partial)
        if violation is None:
            return trace
        return replace(trace, broken=violation, broken_at=len(self.steps) if violation else None)

    def unjudged_trace(self, *, partial: bool = False) -> Trace:
        """Return the trace so far, without running the final-state checks."""
        program, pending = self.program, self.space.pending(self.state)
        text = str(Schedule(step.move for step in self.steps))
        call = reading_variables(program.call("replay", text, partial=partial))
        return Trace(
            worker=program.name,
            worker_names=self.space.worker_names,
            steps=tuple(self.steps),
            pending=pending,
            broken=self.broken,
            broken_at=len(self.steps) if self.broken_at is None and self.broken else self.broken_at,
            rule=program.checks.description or None,
            call=call,
            undefined_names=undefined_in_caller(call),
            complete=self.is_complete(),
            start_time_s=program.start_s,
            added_deadlines=program.added_deadlines,
            lock_keys=frozenset(
                key for check in program.checks.about_locks for key in check.start.locks.keys
            ),
            checks_lock=bool(program.checks.about_locks),
            start=self.space.store_states.contents(self.space.start[STORE_STATE]),
            early_output=tuple(
                (worker, event["text"])
                for worker, local in self.space.reply_tree.start.items()
                for event in self.space.reply_tree.nodes[local].events
                if event.printed
            ),
            serial_runs=dict(self.space.findings.serial_runs),
        )

    def is_complete(self) -> bool:
        """Return whether no step is enabled.

        After a violation, an error in simulating the next step is ignored, to preserve the trace.
        """
        space, state = self.space, self.state
        try:
            return space.has_ended(state) or not (space.can_run(state) or self.enabled())
        except NotModelled, LabkitBug, OutOfTime:
            if self.broken is None:
                raise
            return False

    def _record_step(self, transition: Transition, state: State) -> Step:
        before, self.state = self.state[MONITOR_STATE], state
        if before != VIOLATED and state[MONITOR_STATE] == VIOLATED:
            self.broken = self.space.observe(before, transition)[1]
            self.broken_at = len(self.steps) + 1
        self.steps.append(step_of(len(self.steps) + 1, transition))
        return self.steps[-1]

    def _not_enabled_error(self, move: Move, enabled: Mapping[Move, State]) -> ScheduleError:
        number = len(self.steps) + 1
        possible = tuple(map(str, enabled))
        so_far = " ".join(str(step.move) for step in self.steps)
        position = f"after {so_far}" if so_far else "at the start"
        pending = self.space.pending(self.state)
        waiting = [
            f"{name} {action}" for name, action in pending.items() if not isinstance(action, Ended)
        ]
        return ScheduleError(
            f'Step {number}, "{move}", is not possible {position}: '
            f"{why_not_enabled(self.space, self.state, move)}. "
            f"{_describe_enabled(enabled, waiting)}",
            move_number=number,
            enabled=possible,
        )


def _describe_enabled(enabled: Iterable[Move], waiting: Sequence[str] = ()) -> str:
    """List the enabled steps, with injected faults last because users rarely intend them."""
    if not enabled:
        return f"No step is possible: {' and '.join(waiting) or 'all workers have finished'}."
    ordinary = [str(move) for move in enabled if not move.is_fault]
    faults = [str(move) for move in enabled if move.is_fault]
    fault_hint = f" (or inject a failure: {' '.join(faults)})" if faults else ""
    return f"Possible next steps: {' '.join(ordinary) or 'none'}{fault_hint}."


def why_not_enabled(space: StateSpace, state: State, move: Move) -> str:
    """Explain why a step is not enabled, as a clause for use inside a sentence."""
    pending = space.pending(state)
    if move.worker is None:
        return _why_not_time_or_server(space, state, move, pending)
    thread = thread_name(move.worker, move.thread)
    if move.worker not in space.worker_names:
        return f"there is no worker {move.worker}, only {', '.join(space.worker_names)}"
    if thread not in pending:
        threads = [name for name in pending if name[0] == move.worker]
        return f"there is no thread {thread}, only {', '.join(threads)}"
    if move.kind in (moves.LATE_REQUEST, moves.LATE_START):
        return _why_not_late(space, state, move, thread)
    action = pending[thread]
    if action == Ended(NOT_STARTED):
        return f"{thread} starts only after {space.start_order.causes[move.worker]}"
    if isinstance(action, Ended):
        return f"{thread} has already finished ({action})".removesuffix(" (returned)")
    if isinstance(action, Waiting):
        until = space.wakes_at(state, move)
        return f"{thread} {action}" + ("" if until is None else f", until {clock_time(until)}")
    return _why_not_command(space, state, move, action)


def _why_not_late(space: StateSpace, state: State, move: Move, thread: str) -> str:
    if move.kind == moves.LATE_REQUEST:
        if space.store_states.deliver_delayed(state[STORE_STATE], thread):
            return "no worker can continue, so the run is complete"
        return f"{thread} has no delayed request (delay one with {thread}~ first)"
    node = space.reply_tree.nodes[state[WORKERS + space.worker_names.index(thread)]]
    started = node.parent is not None
    if started and not space.store_states.is_delay_observable(thread, started):
        return f"{thread} has already started"
    if not node.can_be_late or not space.store_states.is_delay_observable(thread, started):
        when = "reads its clock" if started else "starts, because it does not depend on the clock"
        return f"it makes no difference when {thread} {when}"
    return "no time has passed yet, so it cannot be late"


def _why_not_command(space: StateSpace, state: State, move: Move, command: Command) -> str:
    thread = thread_name(move.worker or "", move.thread)
    if space.store_states.down(state[STORE_STATE]) and command.store == "redis":
        return (
            f"the Redis server is down, so {command} cannot be sent; use {thread} to get the "
            "connection error"
        )
    if move.kind in (moves.LOST_REPLY, moves.LATE_REPLY):
        fault = "lost" if move.kind == moves.LOST_REPLY else "late"
        return f"{command} would block, so there is no reply yet that could be {fault}"
    return "this kind of step is not allowed here"


def _why_not_time_or_server(
    space: StateSpace, state: State, move: Move, pending: Mapping[str, Pending]
) -> str:
    if all(isinstance(action, Ended) for action in pending.values()):
        return "all workers have finished"
    down = space.store_states.down(state[STORE_STATE])
    evictable = "that has a TTL" if space.evict is None else f'that matches "{space.evict}"'
    reasons = {
        moves.TIME: "no key has a TTL and no worker is sleeping, so time would change nothing",
        moves.FAILOVER: "there has been no write to lose since the start or the last failover",
        moves.EVICTION: "the Redis server is down" if down else f"Redis holds no key {evictable}",
        moves.DOWN: "the Redis server is already down; u brings it back" if down else "",
        moves.UP: "" if down else "the Redis server is already up; u can only follow d",
    }
    return reasons[move.kind] or "no worker can continue, so the run is complete"


@contextlib.contextmanager
def executing(program: Program, faults: Sequence[str] = moves.FAULTS) -> Iterator[Execution]:
    """Start an execution that allows any number of pauses and of the given kinds of fault."""
    with program.virtual():
        space = program.space(faults=faults, reductions="off")
        try:
            yield Execution(program, space)
        finally:
            space.close()


@listing_options
def replay(
    worker: Worker | Mapping[str, Worker],
    schedule: str | Iterable[Move],
    *,
    workers: str | None = None,
    setup: Setup | None = None,
    check: Check | Iterable[Check] | None = None,
    partial: bool = False,
    **options: Unpack[ProgramOptions],
) -> Trace:
    """Run exactly the steps of a schedule, and return the trace.

    >>> def count(me):
    ...     n = int(me.redis.get("n") or 0)
    ...     me.redis.set("n", n + 1)
    >>> replay(count, "A B A B")
    #  step  time  command  reply
    1  A     0 ms  GET n    (nil)
    2  B     0 ms  GET n    (nil)
    3  A     0 ms  SET n 1  OK     A returned
    4  B     0 ms  SET n 1  OK     B returned

    Args:
        worker: one function for all workers, or a mapping from name to function.
        schedule: the steps to take, such as "A B A B".
        workers: one letter per worker, when `worker` is a single function (default: "AB").
        setup: called as `setup(lab)` to store the initial data.
        check: an invariant, a function that checks the final state, or a list of them.
        partial: accept a schedule that ends before all workers have finished.
        options: how the program runs, such as `start` and `ignore_files`; see `explore`.

    Raises:
        ScheduleError: if a step is not enabled, or the schedule ends too early.
    """
    reject_unknown(options, replay)
    program = Program(worker, workers, setup, check, **options)
    steps = Schedule.parse(schedule)
    try:
        # Enable only the faults in the schedule, because simulating the others is expensive.
        return _replay(
            program, steps, partial, faults=[move.kind for move in steps if move.is_fault]
        )
    except ScheduleError:
        # Repeat with all faults enabled, so that the error lists every possible step.
        return _replay(program, steps, partial, moves.FAULTS)


def _replay(program: Program, schedule: Schedule, partial: bool, faults: Sequence[str]) -> Trace:
    with executing(program, faults) as execution:
        for move in schedule:
            execution.make(move)
        if not partial and execution.broken is None and not execution.is_complete():
            raise _incomplete_schedule_error(execution)
        trace = execution.trace(partial=partial)
        doubt = next(iter(execution.space.findings.final.doubts), None)
        return trace if trace.broken else replace(trace, doubt=doubt)


@listing_options
def simulate(
    worker: Worker | Mapping[str, Worker],
    *,
    strategy: Callable[[Execution], Move | int | None] | None = None,
    pause: tuple[str, int, float] | None = None,
    workers: str | None = None,
    setup: Setup | None = None,
    check: Check | Iterable[Check] | None = None,
    moves_max: int = 1_000,
    **options: Unpack[ProgramOptions],
) -> Trace:
    """Run the workers once, with a strategy choosing each step, and return the trace.

    >>> def leased(me):
    ...     if me.redis.set("lock", me.name, nx=True, px=100):
    ...         me.redis.delete("lock")
    >>> simulate(leased, pause=("A", 1, 0.2))
    #  step  time    command                  reply
    1  A     0 ms    SET lock A NX PX 100     OK
    2  B     0 ms    SET lock B NX PX 100     (nil)  B returned
    3  t     101 ms  (time passes to 101 ms)         lock expires
    4  t     200 ms  (time passes to 200 ms)
    5  A     200 ms  DEL lock                 0      A returned

    Args:
        strategy: takes the `Execution` and returns the next step, a time in ms to advance the
            clock to, or None to stop. The default is `earliest(pause)`.
        pause: `(worker, after_step, seconds)` pauses that worker after its first `after_step`
            steps.
        moves_max: the maximum number of steps.
        options: how the program runs, such as `start` and `ignore_files`; see `explore`.
    """
    reject_unknown(options, simulate)
    choose = strategy or earliest(pause)
    program = Program(worker, workers, setup, check, **options)
    if pause is not None and pause[0] not in program.workers:
        raise LabkitError(f"pause={pause}: there is no worker {pause[0]}.")
    with executing(program, moves.FAULTS if strategy else ()) as execution:
        while len(execution.steps) < moves_max:
            chosen = choose(execution)
            if chosen is None:
                break
            if isinstance(chosen, Move):
                execution.make(chosen)
            else:
                execution.advance_to(chosen)
        # A pause can end between two deadlines, which a schedule for `replay` cannot express.
        call = program.call("simulate", strategy=strategy and strategy.__name__, pause=pause)
        return replace(execution.trace(), call=call)


def earliest(
    pause: tuple[str, int, float] | None = None,
) -> Callable[[Execution], Move | int | None]:
    """Return a strategy that runs the first ready worker, and advances time only if none is ready.

    >>> def leased(me):
    ...     if me.redis.set("lock", me.name, nx=True, px=100):
    ...         me.redis.delete("lock")
    >>> print(simulate(leased, strategy=earliest(pause=("A", 1, 0.2))).schedule)
    A B t t A

    Args:
        pause: see `simulate`.
    """
    paused_worker, after_step, seconds = pause or ("", 0, 0.0)
    pause_end_ms: int | None = None  # set when the pause starts

    def choose(execution: Execution) -> Move | int | None:
        nonlocal pause_end_ms
        space, state, enabled = execution.space, execution.state, execution.enabled()
        now_ms = space.store_states.now_ms(state[STORE_STATE])
        if pause_end_ms is None:
            steps_taken = sum(step.move.worker == paused_worker for step in execution.steps)
            if steps_taken >= after_step:
                pause_end_ms = now_ms + round(seconds * 1000)
        paused = pause_end_ms is not None and now_ms < pause_end_ms
        for move in enabled:
            if move.kind == moves.RUN and not (paused and move.worker == paused_worker):
                return move
        deadline = space.deadline(state) if PASS_TIME in enabled else None
        if paused and pause_end_ms is not None and (deadline is None or pause_end_ms < deadline):
            return pause_end_ms
        return None if deadline is None else PASS_TIME

    return choose


def _incomplete_schedule_error(execution: Execution) -> ScheduleError:
    enabled = execution.enabled()
    trace = execution.trace()
    return ScheduleError(
        f'The schedule "{trace.schedule}" ends before all workers have finished. '
        f"{trace.about_to}. {_describe_enabled(enabled)} To stop here, pass partial=True.",
        move_number=len(execution.steps) + 1,
        enabled=tuple(map(str, enabled)),
    )
