"""Measure how many additional workers can be in the critical section at once.

Some bugs affect only workers that arrive later: a leaked semaphore slot blocks one of them
forever, and a wrongly released lock admits one too many. To expose these, the existing worker
functions run again under unused names. This assumes that they do not depend on their name.
"""

import functools
from collections.abc import Callable, Iterator
from itertools import cycle, islice
from string import ascii_uppercase
from typing import Any

from locklab.engine.model.errors import LabkitError
from locklab.engine.model.violations import Breach, Violation
from locklab.engine.search.solo import Sleep, run_alone
from locklab.engine.search.state_space import STORE_STATE, State, StateSpace

_MAX_STEPS, _MAX_EXPIRIES = 1_000, 100
#: Extra waiting time for leases that store their expiry in a value instead of a TTL.
_SETTLE_MS = 24 * 3_600_000


class CapacityProbe:
    """Runs `number` additional workers against the stores of an existing state space.

    Args:
        immediately: start them without first waiting for all leases to expire.
    """

    def __init__(self, space: StateSpace, number: int, *, immediately: bool = False) -> None:
        names = list(
            islice(
                (name for name in reversed(ascii_uppercase) if name not in space.worker_names),
                number,
            )
        )
        if len(names) < number:
            raise LabkitError(
                f"at_most({number}, given_back=True): the check needs {number} additional "
                "workers, but at most 26 workers are supported in total. Use fewer slots."
            )
        functions = cycle(space.reply_tree.workers.values())
        self._space = StateSpace(dict(zip(names, functions, strict=False)), stores_of=space)
        self._immediately = immediately
        #: How many of the workers enter the critical section, starting from a given store state.
        self.count_admitted: Callable[[int], int] = functools.cache(
            lambda store_state: sum(self._admit_each(store_state))
        )

    def _admit_each(self, store_state: int) -> Iterator[bool]:
        """Yield whether each worker enters, while those admitted before it remain inside."""
        space = self._space
        if not self._immediately:
            store_state = self._after_all_expiries(store_state)
        state: State | None = None
        for worker in space.worker_names:
            for step in run_alone(
                space, worker, store_state, limit=_MAX_STEPS, sleep=Sleep.STOP, among=state
            ):
                if has_entered := "enter" in step.node.event_names:
                    break
            store_state, state = step.store_state, step.after
            yield has_entered

    def _after_all_expiries(self, store_state: int) -> int:
        store_states = self._space.store_states
        for _ in range(_MAX_EXPIRIES):
            at_ms = store_states.deadlines[store_state]
            if at_ms is None:
                break
            store_state = store_states.advance_time(store_state, at_ms).store_state
        return store_states.advance_time(
            store_state, store_states.now_ms(store_state) + _SETTLE_MS
        ).store_state


def slots_released_check(number: int) -> Callable[[StateSpace], Callable[[Any, State], str | None]]:
    """Build a final-state check that as many of `number` slots are free as at the start."""

    def build_check(space: StateSpace) -> Callable[[Any, State], str | None]:
        probe = CapacityProbe(space, number)

        def check(_: Any, state: State) -> str | None:
            initial, final = (
                probe.count_admitted(endpoint[STORE_STATE]) for endpoint in (space.start, state)
            )
            if not initial:
                raise LabkitError(
                    "given_back=True: an additional worker never enters the critical section. "
                    "Does the worker's behavior depend on its name?"
                )
            if final >= initial:
                return None
            remaining = f"only {final}" if final else "none"
            return Violation(
                f"{remaining} of {initial} slots can be acquired again "
                "after all workers have finished",
                Breach.LOCK,
            )

        return check

    return build_check
