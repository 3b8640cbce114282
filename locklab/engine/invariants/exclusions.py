"""Apply the user's ignore patterns to a serializability check, and suggest further ones."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from locklab.engine.invariants.comparison.ignored import Ignored
from locklab.engine.invariants.serializability import SerialExecutions
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.search.state_space import STORE_STATE, State, StateSpace

FinalCheck = Callable[[Any, State], str | Doubt | None]


@dataclass(frozen=True)
class SerialCheck:
    """The `make_final_check` of an invariant that compares with serial executions."""

    make_check: Callable[[SerialExecutions], FinalCheck]
    ignored: tuple[str, ...] = ()

    def __call__(self, space: StateSpace) -> FinalCheck:
        serial = SerialExecutions(space)
        return CheckWithExclusions(self.make_check(serial), serial, self.ignored)


class CheckWithExclusions:
    """A final-state check. `matched` holds the patterns that have excluded something."""

    def __init__(
        self, check: FinalCheck, serial: SerialExecutions, patterns: tuple[str, ...]
    ) -> None:
        self._check, self._serial = check, serial
        self.matched: set[str] = set()
        serial.comparison.ignored = Ignored(patterns, self.matched)
        self._vacuity = None
        if patterns and serial.comparison.ignores_all_changes(
            serial.final_states(serial.worker_names)
        ):
            self._vacuity = Doubt(Reason.EVERYTHING_IGNORED, {"patterns": ", ".join(patterns)})

    def __call__(self, memory: Any, state: State) -> str | Doubt | None:
        return _check(self._check, self._serial, memory, state) or self._vacuity


def _check(
    check: FinalCheck, serial: SerialExecutions, memory: Any, state: State
) -> str | Doubt | None:
    """Run the check. A violation that disappears without the bookkeeping data is only a doubt."""
    finding = check(memory, state)
    if not isinstance(finding, str):
        return finding
    comparison, store_state = serial.comparison, state[STORE_STATE]
    results = serial.final_states(serial.worker_names, serial.now_ms(store_state))
    candidates = comparison.bookkeeping(store_state, sorted(results))
    ignored = comparison.ignored
    try:
        for patterns in sorted(candidates, key=lambda each: (len(each), each)):
            comparison.ignored = Ignored(ignored.patterns + patterns, ignored.matched)
            if not isinstance(check(memory, state), str):
                details = {"data": ", ".join(patterns), "difference": str(candidates[patterns])}
                return Doubt(Reason.BOOKKEEPING_DIFFERS, details, retry_with={"ignore": patterns})
    finally:
        comparison.ignored = ignored
    return finding
