"""What a rule of the judge is, and the case that it reviews.

A rule states which verdicts it reviews and what it may turn them into. It sees no others, and any
other result is an internal error.
"""

import math
from collections.abc import Callable, Iterable, Mapping
from enum import Flag, auto
from itertools import chain
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple

from locklab.engine.invariants.serial.comparison.records import Record
from locklab.engine.invariants.serial.leftovers import find_leftovers
from locklab.engine.invariants.serial.net_changes import Change
from locklab.engine.invariants.serial.options import Options
from locklab.engine.invariants.serial.outcome.data_check import DataCheck
from locklab.engine.invariants.serial.outcome.history import History
from locklab.engine.invariants.serial.serializability import SerialExecutions
from locklab.engine.model.errors import LabkitBug
from locklab.engine.model.leftovers import Cause, Leftover
from locklab.engine.model.verdict import Doubt
from locklab.engine.search.state_space import STORE_STATE, State

if TYPE_CHECKING:
    from locklab.engine.invariants.serial.judge import Judge

#: The text of a violation, a doubt, or None for a pass.
Finding = str | Doubt | None


class Verdicts(Flag):
    """A set of verdicts on a final state."""

    HOLDS = auto()
    UNDECIDED = auto()
    VIOLATED = auto()


HOLDS, UNDECIDED, VIOLATED = Verdicts


class Case(NamedTuple):
    """A final state and the finding so far. `serial` has the options under which it was reached.

    Attributes:
        memory: the monitor's.
        stopped: the workers that a pass excused from their work.
        excused: the records whose writes a rule has removed from `memory`.
        first, applied: the result of the first comparison, and the rules that have reviewed it.
            Only the last rules get these, with which they can judge the state again.
    """

    judge: Judge
    serial: SerialExecutions
    memory: History
    state: State
    finding: Finding = None
    stopped: Mapping[str, Cause] = MappingProxyType({})
    excused: tuple[Record, ...] = ()
    first: Case | None = None
    applied: tuple[Rule, ...] = ()

    @property
    def verdict(self) -> Verdicts:
        if self.finding is None:
            return HOLDS
        return VIOLATED if isinstance(self.finding, str) else UNDECIDED

    @property
    def violation(self) -> str:
        assert isinstance(self.finding, str)
        return self.finding

    @property
    def store_state(self) -> int:
        return self.state[STORE_STATE]

    @property
    def elapsed_ms(self) -> int:
        return self.serial.now_ms(self.store_state)

    def compared(self, options: Options) -> Case:
        """Return the case with the finding of a comparison under these options."""
        serial = self.serial.under(options)
        finding = (check := self.judge.check_for(serial))(self.memory, self.state)
        stopped = check.stopped if isinstance(check, DataCheck) else {}
        return self._replace(serial=serial, finding=finding, stopped=stopped)

    def changes_in_conflict(self) -> list[Change]:
        """Return the changes of the workers that a lock or a guarded write has turned away."""
        check = self.judge.check_for(self.serial)
        if not (isinstance(check, DataCheck) and self.memory.conflicts):
            return []
        workers = check.workers_in_conflict(self.memory, self.state)
        # No rule may explain that none got through. But after a pause, the holder may be in
        # conflict too, because its lock has expired and its release is refused.
        if workers == self.serial.worker_names and not (
            self.elapsed_ms and any(map(self._has_got_through, sorted(workers)))
        ):
            return []
        changes = (each for each in self.memory.changes if each.worker in workers)
        return sorted(changes, key=lambda each: (each.worker, each.location))

    def _has_got_through(self, worker: str) -> bool:
        """Whether it has written all that it writes alone, and any side effect has happened."""
        serial, history, now_ms = self.serial, self.memory, self.elapsed_ms
        if (alone := serial.run_alone(worker, serial.start)) is None:
            return False
        if any(event.name == "effect" for event in alone.events) and not history.effects:
            return False
        work = {
            record.location
            for record in chain(*serial.comparison.delta(alone.store_state))
            if (record.expires_at_ms or math.inf) >= now_ms  # The history forgets an expired key.
        }
        written = {each.location for each in history.changes if each.worker == worker}
        return work - serial.locks <= written

    def leftovers(self) -> list[tuple[str, Record, Leftover]]:
        """Return what the `stopped` workers leave behind, each with its worker and its record."""
        if not self.stopped:
            return []
        return list(find_leftovers(self.serial, self.store_state, self.memory, self.stopped))

    def with_finding(self, finding: Finding) -> Case | None:
        """Return the case with this violation or doubt, or None if there is neither."""
        return None if finding is None else self._replace(finding=finding)


class Rule(NamedTuple):
    """One step in the review of a final state.

    Attributes:
        review: returns the changed case, or None if the rule does not apply.
        before: for a rule that `ClientRules` adds, the judge's own rule that it precedes. Without
            one, it is among the last rules, which run only if all others have not led to "holds".
    """

    review: Callable[[Case], Case | None]
    reviews: Verdicts
    may_give: Verdicts
    before: Callable[[Case], Case | None] | None = None


def apply_rules(rules: Iterable[Rule], case: Case) -> Case:
    """Apply the rules in order, and hold each to what it states."""
    verdict = case.verdict
    for review, reviews, may_give, _ in rules:
        if verdict in reviews and (changed := review(case)):
            if changed.verdict not in may_give:
                raise LabkitBug(
                    f"The rule {review.__name__} turned {verdict.name} into "
                    f"{changed.verdict.name}, but may give only {may_give.name}."
                )
            case, verdict = changed, changed.verdict
    return case
