"""Give each doubt the trace of the schedule in which it arose.

The trace repeats steps that the search has memoized, so it usually costs no run of a worker. It has
no influence on the verdict, and a doubt whose schedule cannot be found stays without one.
"""

from collections.abc import Iterable
from dataclasses import replace

from locklab.engine.model import schedule as moves
from locklab.engine.model.errors import LabkitBug, LabkitError
from locklab.engine.model.trace import Trace
from locklab.engine.model.verdict import Doubt
from locklab.engine.program import Program
from locklab.engine.replay import Execution
from locklab.engine.report import Exploration
from locklab.engine.search.origins import Origin


def trace_doubts(program: Program, origins: Iterable[tuple[Doubt, Origin]]) -> list[Doubt]:
    """Return the first doubt of each kind that has a trace. The state spaces must be open."""
    traced: list[Doubt] = []
    for doubt, origin in origins:
        if all(doubt.kind != each.kind for each in traced) and (trace := trace_to(program, origin)):
            traced.append(replace(doubt, trace=trace))
    return traced


def trace_to(program: Program, origin: Origin) -> Trace | None:
    """Return the steps that lead to an origin, or None if they cannot be replayed."""
    execution = Execution(program, origin.space)
    execution.state = origin.start
    has_coarse_clocks = origin.space.timing.timed_steps is not None
    try:
        schedule = origin.find_schedule()
        if schedule is None or (has_coarse_clocks and any(m.kind == moves.TIME for m in schedule)):
            return None  # A replay has exact clocks, so its time steps would be other ones.
        for move in schedule:
            execution.make(move)
        return execution.unjudged_trace(partial=not execution.is_complete())
    except LabkitError, LabkitBug:  # such as a step that needs a run, after the time limit
        return None


def with_traces(result: Exploration, traced: Iterable[Doubt]) -> Exploration:
    """Replace each doubt with the traced one of its kind, whose message describes that trace."""
    by_kind = {doubt.kind: doubt for doubt in traced}
    doubts = (by_kind.get(e.kind, e).followed_by(e.further) for e in result.found_doubts)
    return replace(result, found_doubts=tuple(doubts))
