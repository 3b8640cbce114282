"""Run each worker exactly once, so that it can count and measure in ordinary Python variables.

`simulate` shares its machinery with the search, which restarts a worker to discover its deadlines,
to look at steps that are not taken, and after a global variable has changed. This module does none
of that, so its workers need not be deterministic, and its traces cannot always be replayed.
"""

import contextlib
import math
from _thread import LockType
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from types import SimpleNamespace

from locklab.engine.invariants.checks import Check
from locklab.engine.model.commands import to_ms
from locklab.engine.model.errors import LabkitError, NotModelled
from locklab.engine.model.schedule import DOWN, UP, Move
from locklab.engine.model.timestamps import StoredDeadlines
from locklab.engine.model.trace import Trace
from locklab.engine.program import Program, Setup
from locklab.engine.reduction.global_state import reachable_objects
from locklab.engine.replay import Execution
from locklab.engine.search.reply_tree import Worker
from locklab.engine.search.state_space import STORE_STATE, WORKERS, StateSpace

#: `virtual_time` would replace a plain alias.
_REAL_LOCK = SimpleNamespace(type=LockType)


class SharedLockHeld(NotModelled):
    """A suspended worker holds a real lock, on which the next one would block the whole process."""


def run_once(
    worker: Worker | Mapping[str, Worker],
    *,
    workers: str | None = None,
    setup: Setup | None = None,
    check: Check | None = None,
    outage: tuple[float, float] | None = None,
    moves_max: int = 100_000,
    observe: Callable[[], None] = lambda: None,
) -> Trace:
    """Always run the first ready worker, advance time only if none is ready, and return the trace.

    >>> seen = []
    >>> def count(me):
    ...     me.work(2)
    ...     seen.append((me.name, me.now(), me.redis.incr("n")))
    >>> print(run_once(count).schedule, seen)
    t A B [('A', 2.0, 1), ('B', 2.0, 2)]

    Args:
        worker, workers, setup, check: as for `replay`. The workers must be Python functions.
        outage: the seconds at which Redis goes down and comes back with its data. The second may
            be `math.inf`.
        moves_max: the number of steps after which the run is cut off; see `Trace.complete`.
        observe: called before the first step and after each step.
    """
    if outage is not None and not 0 <= outage[0] < outage[1]:
        raise LabkitError(f"outage={outage}: give its start and a later end, such as (30, 45).")
    faults = [
        (to_ms(at_s), Move(kind))
        for at_s, kind in zip(outage or (), (DOWN, UP), strict=False)
        if at_s < math.inf
    ]
    program = Program(worker, workers, setup, check)
    with (
        program.virtual(),
        contextlib.closing(
            program.space(faults=(DOWN, UP), reductions="off", single_run=True)
        ) as space,
    ):
        # No worker is ever paused, so the clock need not stop at the timestamps that they store.
        space.store_states.discovered = StoredDeadlines()
        run = _SingleRun(program, space, faults)
        observe()
        while len(run.steps) < moves_max and not run.is_complete():
            run.step()
            observe()
        return replace(run.trace(), call=program.call("run_once", outage=outage))


class _SingleRun(Execution):
    """An execution that never asks for the enabled steps, because that would run the workers.

    Attributes:
        faults: the server faults that are still to come, each after its time in ms.
    """

    def __init__(self, program: Program, space: StateSpace, faults: list[tuple[int, Move]]) -> None:
        super().__init__(program, space)
        self.faults = faults
        self._python_locks = list(_python_locks(program))

    def is_complete(self) -> bool:
        space, state = self.space, self.state
        return space.has_ended(state) or not (space.can_run(state) or self._deadlines())

    def step(self) -> None:
        if any(lock.locked() for locks in self._python_locks for lock in locks):
            raise SharedLockHeld(
                "A worker holds a shared threading.Lock while it works or waits. Workers stand for "
                "separate processes, which such a lock cannot keep apart. Use me.redis.lock()."
            )
        if move := self._next_move():
            self._record_step(*self.space.take(self.state, move))
        else:
            self.advance_to(min(self._deadlines()))

    def _next_move(self) -> Move | None:
        store_state = self.state[STORE_STATE]
        if self.faults and self.faults[0][0] <= self.space.store_states.now_ms(store_state):
            return self.faults.pop(0)[1]
        for local in self.state[WORKERS:]:
            if option := self.space.ordinary_step(store_state, local):
                return option.move
        return None

    def _deadlines(self) -> list[int]:
        times_ms = self.space.deadline(self.state), *(at_ms for at_ms, _ in self.faults)
        return [at_ms for at_ms in times_ms if at_ms is not None]


def _python_locks(program: Program) -> Iterator[Iterable[LockType]]:
    """Yield the real locks that the workers can reach. A `defaultdict` may create more later."""
    for obj in reachable_objects(program.functions):
        if isinstance(obj, _REAL_LOCK.type):
            yield [obj]
        elif isinstance(obj, defaultdict) and obj.default_factory is _REAL_LOCK.type:
            yield obj.values()
