"""Find the jobs that idle workers leave behind, so that the report can mention them.

A job may be meant for a worker that is not part of the check, so this never changes a verdict.

Known gap: a job that is never processed, for example because no worker listens to its queue, passes
if serial runs leave it too, or if the invariant does not cover the queue.
"""

from locklab.engine.invariants.name_guesses import is_queue, is_queue_name
from locklab.engine.invariants.serial.comparison.ignored import pattern_for
from locklab.engine.invariants.serial.comparison.records import records_of
from locklab.engine.search.state_space import StateSpace


def nonempty_queues(space: StateSpace) -> tuple[str, ...]:
    """Name the queues that have entries at the end of a schedule in which a worker ends idle."""
    found = set()
    for worker, store_state in space.idle.endings:
        loop = space.idle.loop_of(worker)
        assert loop is not None
        found |= {
            pattern_for(record)
            for name, key in space.store_states.contents(store_state).items()
            if name in loop.queues or is_queue_name(name)
            for record in records_of(name, key)
            if name in loop.queues or is_queue(record)
        }
    return tuple(sorted(found))
