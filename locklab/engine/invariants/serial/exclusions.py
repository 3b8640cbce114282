"""Apply the user's ignore patterns to a serializability check, and suggest further ones."""

from __future__ import annotations

import functools
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from locklab.engine.invariants.name_guesses import explain_guess
from locklab.engine.invariants.serial.agreement import Agreement
from locklab.engine.invariants.serial.comparison.ignored import Ignored, pattern_for
from locklab.engine.invariants.serial.expired_sessions import find_replaced_session
from locklab.engine.invariants.serial.outcome.history import History
from locklab.engine.invariants.serial.outcome.response_summary import responses_in
from locklab.engine.invariants.serial.serializability import SerialExecutions, SoloRun
from locklab.engine.invariants.serial.time_order import TimeOrder
from locklab.engine.invariants.serial.timeouts import Timeouts
from locklab.engine.invariants.serial.uncompared import record_uncompared
from locklab.engine.model.response import response_in
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.search.state_space import STORE_STATE, State, StateSpace

FinalCheck = Callable[[Any, State], str | Doubt | None]

_DEAD_KEY_HINT = (
    "A worker has filled an old key of a versioned cache. The workers no longer read that key, so "
    "this is harmless unless other code does."
)


@dataclass(frozen=True)
class SerialCheck:
    """The `make_final_check` of an invariant that compares with serial executions."""

    make_check: Callable[[SerialExecutions], FinalCheck]
    ignored: tuple[str, ...] = ()

    def __call__(self, space: StateSpace) -> FinalCheck:
        return CheckWithExclusions(self, space)


class CheckWithExclusions:
    """A final-state check. `matched` holds the patterns that have excluded something.

    Serial executions with idle time cost many runs of an external program, so they are used only
    for schedules in which time has passed. Until their deadlines have been discovered, they are
    used only if no serial execution without idle time matches. Those with a slow worker are used
    once a schedule has matched no other.
    """

    def __init__(self, definition: SerialCheck, space: StateSpace) -> None:
        self._definition, self._space = definition, space
        self.matched: set[str] = set()
        self.agreement = Agreement()
        self._prepared = functools.cache(self._prepare)
        self._time_order, self._timeouts = functools.cache(TimeOrder), functools.cache(Timeouts)
        self._always_idle = space.allows_pauses and not space.has_external_worker
        self._vacuity = None
        patterns = definition.ignored
        if patterns and all(map(self._ignores_everything, (self._always_idle, True))):
            self._vacuity = Doubt(Reason.EVERYTHING_IGNORED, {"patterns": ", ".join(patterns)})

    def __call__(self, memory: Any, state: State) -> str | Doubt | None:
        stores = self._space.store_states
        may_idle = self._always_idle or stores.now_ms(state[STORE_STATE]) > 0
        late = memory.late if isinstance(memory, History) else None  # `lockcompat` has no history
        late = late if late and late.are_certain(self._space) else None
        if may_idle and not late and stores.obvious_deadlines and stores.discovered is None:
            check, _ = self._prepared(False)
            may_idle = check(memory, state) is not None
        check, serial = self._prepared(may_idle)
        serial.late = late
        finding = _check(check, serial, memory, state)
        if finding is not None and stores.now_ms(state[STORE_STATE]) and not serial.may_stall:
            serial.may_stall = True
            finding = _check(check, serial, memory, state)
        if stores.now_ms(state[STORE_STATE]) and isinstance(memory, History):
            finding = self._review_timing(serial, memory, state, finding)
        self._record(serial, state, finding)
        finding = finding or self._vacuity
        if finding is None and serial.comparison.opaque:
            return Doubt(Reason.OPAQUE_VALUE, {"data": min(serial.comparison.opaque)})
        return finding

    def _record(self, serial: SerialExecutions, state: State, finding: str | Doubt | None) -> None:
        """Keep what the report needs to know about a final state."""
        if isinstance(finding, str):
            _record_closest_orders(serial, state)
        if self._space.has_external_worker:  # this would slow down a search of Python workers
            self.agreement.record(serial, state[STORE_STATE], finding)
            if finding is None:
                record_uncompared(serial, state[STORE_STATE])
        if finding is None:
            self.agreement.guesses |= serial.comparison.guesses
            ignored = serial.comparison.ignored
            if ignored.patterns and all(map(ignored.covers, serial.queue)):
                guess = explain_guess(serial.queue, "its jobs were allowed to run in any order")
                self.agreement.guesses.add(guess)

    def _review_timing(
        self, serial: SerialExecutions, history: History, state: State, finding: str | Doubt | None
    ) -> str | Doubt | None:
        """A violation may be an intended timeout, and a match may have its times out of order."""
        if isinstance(finding, str):
            doubt = find_replaced_session(serial, state[STORE_STATE])
            return doubt or self._timeouts(serial).doubt(history, state, finding) or finding
        if finding or not (skipped := self._time_order(serial).violation(state[STORE_STATE])):
            return finding
        if self._space.has_external_worker:
            self.agreement.differing |= {skipped.earlier.container, skipped.later.container}
        return str(skipped)

    def _prepare(self, may_idle: bool) -> tuple[FinalCheck, SerialExecutions]:
        serial = SerialExecutions(self._space, may_idle=may_idle)
        check = self._definition.make_check(serial)
        serial.comparison.ignored = Ignored(self._definition.ignored, self.matched)
        return check, serial

    def _ignores_everything(self, may_idle: bool) -> bool:
        _, serial = self._prepared(may_idle)
        return serial.comparison.ignores_all_changes(serial.final_states(serial.worker_names))


def _record_closest_orders(serial: SerialExecutions, state: State) -> None:
    """Let the report compare responses with serial runs in which as much time may have passed."""
    responses = responses_in(serial.space.pending(state))

    def has_same_status(run: SoloRun) -> bool:
        ours, theirs = responses.get(run.worker), response_in(run.ended)
        return bool(ours and theirs and ours.status_and_target == theirs.status_and_target)

    if responses:
        results = serial.possible_results(serial.worker_names, serial.now_ms(state[STORE_STATE]))
        serial.record_orders(results, has_same_status)


def _with_queue(patterns: tuple[str, ...], serial: SerialExecutions) -> tuple[str, ...]:
    """Add the queue's patterns. Keys such as "q" and "q:reserved" are combined into "q*"."""
    first, *others = sorted(set(map(pattern_for, serial.queue)))
    unrelated = {each for each in (*patterns, *others) if not f"{each}:".startswith(f"{first}:")}
    return tuple(sorted({*unrelated, first if unrelated >= set(others) else f"{first}*"}))


def _check(
    check: FinalCheck, serial: SerialExecutions, memory: Any, state: State
) -> str | Doubt | None:
    """Run the check. A violation that is due to bookkeeping or job order is only a doubt."""
    finding = check(memory, state)
    if not isinstance(finding, str):
        return finding
    comparison, store_state = serial.comparison, state[STORE_STATE]
    results = serial.final_states(serial.worker_names, serial.now_ms(store_state))
    candidates = comparison.bookkeeping(store_state, sorted(results))
    ignored = comparison.ignored

    def passes(patterns: tuple[str, ...], any_job_order: bool) -> bool:
        comparison.ignored = Ignored(ignored.patterns + patterns, ignored.matched)
        serial.any_job_order = any_job_order
        try:
            return not isinstance(check(memory, state), str)
        finally:
            comparison.ignored, serial.any_job_order = ignored, False

    fewest_first = sorted(candidates, key=lambda each: (len(each), each))
    for patterns in fewest_first:
        if passes(patterns, any_job_order=False):
            examples = candidates[patterns]
            details = {"data": ", ".join(patterns), "difference": str(examples[0])}
            retry, hint = {"ignore": patterns}, explain_guess(each.record for each in examples)
            if examples[0].record.location[0] in comparison.outdated_keys(store_state):
                hint = _DEAD_KEY_HINT
            return Doubt(Reason.BOOKKEEPING_DIFFERS, details, retry_with=retry, hint=hint)
    for patterns in [(), *fewest_first] if serial.queue else []:
        if passes(patterns, any_job_order=True):
            retry = {"ignore": _with_queue(patterns, serial)}
            details, hint = {"difference": finding}, explain_guess(serial.queue)
            return Doubt(Reason.JOB_ORDER_DIFFERS, details, retry_with=retry, hint=hint or None)
    return finding
