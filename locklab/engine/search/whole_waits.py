"""Stall one worker for as long as another keeps retrying, because a holder can be that slow.

    A   SET lock NX, GET stock                                                 SET stock, DEL lock
    B                           SET lock NX, sleep, ... 40 times, GET stock, SET stock

For A, that is one pause. The other searches never get so far, because they count a pause for each
of B's sleeps, or try every place and length of a pause at every attempt.

The *holder* runs first, and stalls at each place where another worker would have to retry. It
resumes when the others have ended. In its first stall, it also resumes just in time for their last
attempt, which finds whatever goes wrong only after a long wait. The probe in
`soundness.long_pauses` adds the early attempts.

A wait that outlasts `_SLEEPS_MAX` sleeps may still have a limit on the clock. With `Oversleeping`,
the waiter skips the attempts of the first ten minutes instead.

Known gaps: a bug that needs one particular late attempt, a limit beyond both of those bounds, a
fault, or a wait that begins only after another race.
"""

import functools
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from itertools import islice

from locklab.engine.model import shapes
from locklab.engine.model.schedule import Move, Schedule
from locklab.engine.model.timestamps import ORDINARY_STALL_MS
from locklab.engine.runtime import time_limit
from locklab.engine.search.context_bounding import ContextBoundedSearch
from locklab.engine.search.footprints import Footprints
from locklab.engine.search.origins import Origin
from locklab.engine.search.solo import Sleep, SoloStep, run_alone, until_error
from locklab.engine.search.state_space import (
    MONITOR_STATE,
    PASS_TIME,
    STORE_STATE,
    VIOLATED,
    WORKERS,
    State,
    StateSpace,
)
from locklab.engine.search.timing import Timing

_SLEEPS_MAX = 1_000
#: Just over ten minutes, for which a request may still stall.
OVERSLEEP_MS = 601_000

type _Path = tuple[Move, ...]
#: For each holder, the numbers of commands after which it stalls.
type Stalls = dict[str, list[int]]


def find_stalls(space: StateSpace, steps_max: int) -> Stalls:
    """Find where a worker keeps another one retrying. This mostly reuses the runs in `space`."""
    tree, footprints = space.reply_tree, Footprints(space)
    if not any(tree.wakes_at):
        return {}
    runs = tree.runs
    run = functools.partial(run_alone, space, limit=steps_max, sleep=Sleep.UNTIL_EXPIRY)

    @functools.cache
    def retries(worker: str, store_state: int) -> bool:
        is_retrying = False
        with until_error():
            is_retrying = _retries(run(worker, store_state, local=tree.start[worker]))
        return is_retrying

    solo_runs: dict[str, list[SoloStep]] = {}
    for holder in space.worker_names:
        with until_error():
            solo_runs[holder] = [s for s in run(holder, space.start[STORE_STATE]) if s.command]
            for step in solo_runs[holder]:
                footprints.record(step.before, step.after)
    stalls: Stalls = {}
    for holder, steps in solo_runs.items():
        others = [each for each in space.worker_names if each != holder]
        for sent in range(1, len(steps)):
            last, following = steps[sent - 1 : sent + 1]
            if all(footprints.is_constant_read(step.command) for step in (last, following)):
                continue
            if any(retries(other, following.before[STORE_STATE]) for other in others):
                stalls.setdefault(holder, []).append(sent)
    tree.runs = runs  # That is the main search's count.
    return stalls


def _retries(steps: Iterable[SoloStep]) -> bool:
    """Whether a worker waits, repeats a command, and has to wait again."""
    earlier: set[str] = set()  # the commands before its latest wait
    recent: set[str] = set()
    for step in steps:
        if step.command:
            recent.add(shapes.poll(step.command))
        elif step.move == PASS_TIME:
            if not earlier.isdisjoint(recent):
                return True
            earlier, recent = earlier | recent, set()
    return False


class Oversleeping(Timing):
    """Time also stops at `OVERSLEEP_MS`. To replay a schedule, make that a deadline."""

    def next_deadline(self, store_state: int) -> int | None:
        at_ms = super().next_deadline(store_state)
        if self._stores.now_ms(store_state) >= OVERSLEEP_MS:
            return at_ms
        return min(at_ms or OVERSLEEP_MS, OVERSLEEP_MS)


class WholeWaits:
    """The waits in a state space that does not limit pauses.

    Args:
        violates_at_end: runs the final-state checks.
        moves_max: the limit on the steps before a stall, after it, and between two sleeps.
        oversleeps: whether the waiters miss their attempts until `OVERSLEEP_MS`.

    Attributes:
        endless: the local states in which the waits began that were not followed to their end.
    """

    def __init__(
        self,
        space: StateSpace,
        violates_at_end: Callable[[State, Origin], object],
        moves_max: int,
        oversleeps: bool,
    ) -> None:
        self.space, self._violates_at_end, self._moves_max = space, violates_at_end, moves_max
        self._oversleeps = oversleeps
        self.endless: set[State] = set()

    def find_failure(self, stalls: Stalls) -> Schedule | None:
        """Return the first schedule that fails."""
        for holder, places in stalls.items():
            for number, (stalled, start) in enumerate(self._stall(holder, places)):
                # If a loop ends with a sleep, its last attempt follows the sleep before that.
                *sleeps, end = deque(self._wait(stalled, start, holder), maxlen=3)
                for state, path in [end, *sleeps] if number == 0 else [end]:
                    if schedule := self._resume(state, path, holder):
                        return schedule
        return None

    def lasts_beyond(self, stalls: Stalls, steps: int) -> bool:
        """Whether the wait in some holder's first stall makes a schedule longer than `steps`."""
        waits = (self._first_wait(holder, places) for holder, places in stalls.items())
        return any(len(path) > steps for wait in waits for _, path in wait)

    def find_early_failure(self, stalls: Stalls, steps: int) -> Schedule | None:
        """Like `find_failure`, but end each first stall at every attempt within `steps`."""
        for holder, places in stalls.items():
            for state, path in self._first_wait(holder, places):
                if len(path) > steps:
                    break
                if schedule := self._resume(state, path, holder):
                    return schedule
        return None

    def _first_wait(self, holder: str, places: list[int]) -> Iterator[tuple[State, _Path]]:
        for stalled, start in islice(self._stall(holder, places), 1):
            yield from self._wait(stalled, start, holder)

    def _stall(self, holder: str, places: list[int]) -> Iterator[tuple[State, _Path]]:
        """Run the holder, and yield the state before each command at which it stalls."""
        space, start = self.space, self.space.start
        local = start[WORKERS + space.worker_names.index(holder)]
        path: _Path = ()
        sent = 0
        for step in run_alone(
            space,
            holder,
            start[STORE_STATE],
            limit=self._moves_max,
            sleep=Sleep.AS_IN_SEARCH,
            local=local,
            among=start,
        ):
            if step.command and sent in places:
                yield step.before, path
            if step.move:
                path, sent = (*path, step.move), sent + bool(step.command)

    def _wait(self, state: State, path: _Path, holder: str) -> Iterator[tuple[State, _Path]]:
        """Run the others. Yield each state in which none of them can run, and the last state."""
        space, stores = self.space, self.space.store_states
        stalled_at_ms = stores.now_ms(state[STORE_STATE])
        first = None
        for _ in range(_SLEEPS_MAX):
            state, path = self._run_others(state, path, holder)
            yield state, path
            nodes = zip(space.worker_names, state[WORKERS:], strict=True)
            others = tuple(local for worker, local in nodes if worker != holder)
            first = first or others
            is_waiting = any(space.reply_tree.wakes_at[local] for local in others)
            if not is_waiting or first in self.endless or state[MONITOR_STATE] == VIOLATED:
                return
            for later in self._sleep(state):
                stall_ms = stores.now_ms(later[STORE_STATE]) - stalled_at_ms
                if stall_ms > ORDINARY_STALL_MS and stall_ms > stores.longest_stall_ms(holder):
                    return
                state, path = later, (*path, PASS_TIME)
        assert first is not None
        self.endless.add(first)

    def _run_others(self, state: State, path: _Path, holder: str) -> tuple[State, _Path]:
        for _ in range(self._moves_max):
            time_limit.check("A worker's wait was still being followed to its end")
            move = next((m for m in self.space.runnable(state) if m.worker != holder), None)
            if move is None or state[MONITOR_STATE] == VIOLATED:
                break
            state, path = self.space.after(state, move) or state, (*path, move)
        return state, path

    def _sleep(self, state: State) -> Iterator[State]:
        """Yield the state after each time step that precedes the next attempt."""
        for _ in range(self._moves_max):
            if (later := self.space.after(state, PASS_TIME)) is None:
                return
            yield (state := later)
            now_ms = self.space.store_states.now_ms(state[STORE_STATE])
            if not self._oversleeps or now_ms >= OVERSLEEP_MS:
                return

    def _resume(self, state: State, path: _Path, holder: str) -> Schedule | None:
        """Complete a schedule, beginning with the holder, and return it if it fails."""
        moves_max = len(path) + self._moves_max
        search = ContextBoundedSearch(self.space, self._violates_at_end, 1, moves_max)
        move = next((m for m in self.space.runnable(state) if m.worker == holder), PASS_TIME)
        return search.schedule if search.fails_after(state, path, move) else None
