"""Find out whether a program fails in the same way even if its workers do not overlap.

The shortest counterexample to `one_effect_per_key` stops the first worker right after its effect.
That looks like a race, and invites a lock, even if a second run would repeat the effect anyway. The
same goes for the user's own check of the final data, if a serial run fails it too.
"""

from itertools import islice, permutations

from locklab.engine.invariants.checks import is_built_in
from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import Ended
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.schedule import Move, Schedule
from locklab.engine.model.trace import Trace
from locklab.engine.model.violations import Breach, Violation
from locklab.engine.program import Program
from locklab.engine.replay import Execution
from locklab.engine.runtime.time_limit import OutOfTime
from locklab.engine.search.state_space import StateSpace

#: Ends the attempt if a worker polls for another one.
_MAX_STEPS = 500
#: All serial orders of three workers.
_MAX_ORDERS = 6


def serial_repeat(program: Program, space: StateSpace, found: Trace) -> Schedule | None:
    """Return a schedule without an overlap that has the same failure as `found`, if there is one.

    Python functions keep the shortest schedule, because lessons ask for it.
    """
    if not space.has_external_worker:
        return None
    if found.violation.rule is Breach.DATA and not all(map(is_built_in, program.checks.all)):
        return _with_wrong_data(program, space, found)
    return _with_repeated_effect(program, space, found)


def _with_wrong_data(program: Program, space: StateSpace, found: Trace) -> Schedule | None:
    for order in islice(permutations(space.worker_names), _MAX_ORDERS):
        execution = Execution(program, space)
        try:
            if not all(_run(execution, worker) for worker in order):
                continue
            trace = execution.trace()
        except LabkitError, OutOfTime:  # The counterexample that was found still stands.
            return None
        if (trace.violation.rule, trace.violation.data) == (Breach.DATA, found.violation.data):
            return trace.schedule if list(trace.schedule) != list(found.schedule) else None
    return None


def _with_repeated_effect(program: Program, space: StateSpace, found: Trace) -> Schedule | None:
    repeat = found.violation
    is_repeat = repeat.rule is Breach.REPEATED_EFFECT
    is_plain = all(step.move.kind == moves.RUN for step in found.steps)
    if not (is_repeat and is_plain and found.steps):
        return None
    first, late = repeat.workers
    # A thread, or a worker that repeats its own effect, cannot be run after the other one.
    if first == late or not {first, late} <= set(space.worker_names):
        return None
    execution = Execution(program, space)
    try:
        for worker in first, late:
            if not _run(execution, worker):
                break
    except LabkitError:  # The counterexample that was found still stands.
        return None
    schedule = Schedule(step.move for step in execution.steps)
    has_finished = isinstance(space.pending(execution.state)[first], Ended)
    is_new = list(schedule) != [step.move for step in found.steps]
    again = Violation.of(execution.broken)
    is_same = (again.rule, again.workers, again.effects) == (
        repeat.rule,
        repeat.workers,
        repeat.effects,
    )
    return schedule if is_same and has_finished and is_new else None


def _run(execution: Execution, worker: str) -> bool:
    """Run one worker until it stops or violates the invariant. Return whether it has finished."""
    move, space = Move(moves.RUN, worker), execution.space
    while not execution.broken and len(execution.steps) < _MAX_STEPS:
        if space.after(execution.state, move) is None:
            break
        execution.make(move)
    return isinstance(space.pending(execution.state)[worker], Ended)
