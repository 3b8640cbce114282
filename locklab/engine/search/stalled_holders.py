"""Try the few schedules in which the holder of a lease stalls until that has expired.

This is the usual way in which a lock fails, and its shape is known:

    A   SET lock NX EX 10, GET stock            SET stock, DEL lock
    t                                 10 s
    B                                      SET lock NX EX 10, GET stock, SET stock, DEL lock

The holder stalls before a write, if that is its first under the lease or follows a read. A *lease*
is a key or row that a worker creates and later removes, or one that is known to be contended.

All of this is a guess about where to look first. Each of these schedules also belongs to the round
`ONE_PAUSE` of `context_bounding`, so trying them changes the cost of a verdict, but not the bounds.
"""

import itertools
from collections.abc import Callable, Iterator, Set
from functools import partial

from locklab.engine.model.contents import removed_names
from locklab.engine.model.schedule import Move, Schedule
from locklab.engine.model.store import frozen
from locklab.engine.search.context_bounding import DEADLINES_MAX, ContextBoundedSearch
from locklab.engine.search.footprints import Footprints
from locklab.engine.search.origins import Origin
from locklab.engine.search.solo import Sleep, SoloStep, run_alone
from locklab.engine.search.state_space import PASS_TIME, STORE_STATE, WORKERS, State, StateSpace

#: For each worker. Every stall costs correct code about two more runs of a program.
_STALLS_MAX = 3

_Path = tuple[Move, ...]


def find_failing_stall(
    space: StateSpace,
    violates_at_end: Callable[[State, Origin], object],
    contended: Set[str],
    moves_max: int,
) -> Schedule | None:
    """Return the first such schedule that fails. `space` must allow one long pause."""
    search = ContextBoundedSearch(space, violates_at_end, 1, moves_max)
    run = partial(run_alone, space, limit=moves_max, sleep=Sleep.STOP, among=space.start)
    for holder, local in zip(space.worker_names, space.start[WORKERS:], strict=True):
        _, *steps = run(holder, space.start[STORE_STATE], local=local)
        stalls = _stalls(steps, search.footprints, contended)
        for index, leases in itertools.islice(stalls, _STALLS_MAX):
            path = tuple(step.move for step in steps[:index] if step.move)
            for state, pause in _outlast(space, steps[index].before, leases):
                other = next((m for m in space.runnable(state) if m.worker != holder), None)
                if other and search.fails_after(state, (*path, *pause), other):
                    return search.schedule
    return None


def _stalls(
    steps: list[SoloStep], footprints: Footprints, contended: Set[str]
) -> Iterator[tuple[int, set[str]]]:
    """Yield the index of each step before which to stall, with the leases that are then held."""
    changes = [(step.transition.before, step.transition.after) for step in steps]
    leases = set(contended).union(*itertools.starmap(removed_names, changes))
    held: set[str] = set()
    is_due = False
    for index, (step, (before, after)) in enumerate(zip(steps, changes, strict=True)):
        if command := step.command:
            reads, writes, _ = footprints.of[command]
            is_write = bool(writes or command.effect)
            if held and is_due and is_write:
                yield index, held
            is_due = not is_write and (is_due or bool(reads))
        if acquired := leases.intersection(removed_names(after, before)):
            held, is_due = held | acquired, True
        held = held.difference(removed_names(before, after))


def _outlast(space: StateSpace, state: State, leases: Set[str]) -> Iterator[tuple[State, _Path]]:
    """Yield the state in which one of the leases has expired, if a pause can last that long."""
    if not any(_can_expire(space, state, name) for name in leases):
        return  # A pause past other deadlines could start the experiments in `soundness.stalls`.
    for count in range(1, DEADLINES_MAX + 1):
        if (later := space.after(state, PASS_TIME)) is None:
            return
        step, state = space.transition(state, PASS_TIME), later
        if not leases.isdisjoint([*removed_names(step.before, step.after), *step.passed_deadlines]):
            yield state, (PASS_TIME,) * count
            return


def _can_expire(space: StateSpace, state: State, name: str) -> bool:
    """Whether a key or row has a TTL, or holds a future time as a lock in a database does."""
    stores, store_state = space.store_states, state[STORE_STATE]
    key = stores.contents(store_state)[name]
    return key.expires_at_ms is not None or stores.stored_deadlines.has_future_deadline(
        name, frozen(key.value), stores.now_ms(store_state)
    )
