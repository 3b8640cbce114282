"""Confirm a counterexample by running it again from scratch.

The search memoizes what workers do, which is valid only if they are deterministic. Comparing its
trace with that of a fresh run catches nondeterminism before it is reported as a race condition.
"""

from dataclasses import replace

from locklab.engine.invariants.checks import is_built_in
from locklab.engine.model.contents import differences
from locklab.engine.model.errors import LabkitBug, NondeterminismError, ScheduleError
from locklab.engine.model.schedule import Schedule
from locklab.engine.model.trace import Trace
from locklab.engine.program import Program
from locklab.engine.replay import Execution, executing
from locklab.engine.report import Counterexample
from locklab.engine.runtime import interrupts
from locklab.engine.runtime.time_limit import OutOfTime
from locklab.engine.search.state_space import STORE_STATE, StateSpace
from locklab.engine.serial_repeat import serial_repeat


def confirm(program: Program, space: StateSpace, schedule: Schedule) -> Counterexample:
    """Replay a schedule that was found in `space`, and return it as a counterexample.

    If the replay times out or is interrupted, the counterexample is marked as unconfirmed. A
    failure that needs no overlap may be shown without one; see `serial_repeat`.

    Raises:
        NondeterminismError: if the fresh run differs from the search.
    """
    searched = Execution(program, space)
    first = trace_of(searched, schedule)
    if first.broken is None:
        raise LabkitBug(f'"{schedule}" violated an invariant in the search, but not when replayed.')
    if serial := serial_repeat(program, space, first):
        return confirm(program, space, serial)
    faults = [move.kind for move in schedule if move.is_fault]
    try:
        with executing(program, faults) as execution:
            second = _repeat(execution, searched, first)
    except ScheduleError as error:
        raise _nondeterminism(f"The second time: {error}") from error
    except (OutOfTime, KeyboardInterrupt) as error:
        if isinstance(error, KeyboardInterrupt):
            interrupts.absorb(error)
        return Counterexample(schedule, first, first.broken, confirmed=False)
    for step, repeat in zip(first.steps, second.steps, strict=True):
        if step != repeat:
            raise _nondeterminism(
                f'Two runs of "{schedule}" differ at step {step.number}.\n'
                f"First: {step.spoken}: {step.reply}. Then: {repeat.spoken}: {repeat.reply}."
            )
    if first.broken != second.broken:
        raise _nondeterminism(
            f'Two runs of "{schedule}" gave different verdicts. '
            f"First: {first.broken}. Then: {second.broken}."
        )
    return Counterexample(schedule, replace(second, serial_runs=first.serial_runs), first.broken)


def trace_of(execution: Execution, schedule: Schedule) -> Trace:
    """Take the steps of a schedule, and return the resulting trace."""
    for move in schedule:
        execution.make(move)
    return execution.trace()


def _repeat(execution: Execution, searched: Execution, trace: Trace) -> Trace:
    for move in trace.schedule:
        execution.make(move)
    if execution.space.has_external_worker and _has_same_result(searched, execution):
        execution.broken = trace.broken  # saves repeating the serial reference runs
    return execution.trace()


def _has_same_result(first: Execution, second: Execution) -> bool:
    """Whether the final-state checks are all built in, and would get the same input again."""
    data = [run.space.store_states.contents(run.state[STORE_STATE]) for run in (first, second)]
    return (
        first.broken is None
        and second.broken is None
        and all(map(is_built_in, first.program.checks.all))
        and first.steps == second.steps
        and not any(differences(*data))
    )


def _nondeterminism(difference: str) -> NondeterminismError:
    return NondeterminismError(
        f"{difference}\nSomething in the workers, the setup or the check is not deterministic. "
        "Look for a global variable: workers model separate processes and must not share one."
    )
