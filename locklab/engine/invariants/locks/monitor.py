"""Apply the `rules` and their `allowances` to each step, and to each final state."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING

from locklab.engine.invariants.locks import rules
from locklab.engine.invariants.locks.allowances import ALLOWANCES
from locklab.engine.invariants.locks.findings import (
    DESPITE_STALL,
    Acceptance,
    Finding,
    Flaw,
    Mistake,
)
from locklab.engine.invariants.locks.observation import End, LockMemory, observe
from locklab.engine.invariants.serial.judge import FinalCheck, Judge, SerialCheck
from locklab.engine.invariants.serial.options import Options
from locklab.engine.invariants.serial.rules import HOLDS, UNDECIDED, VIOLATED, Case, Rule
from locklab.engine.model.transitions import Transition
from locklab.engine.model.verdict import Doubt
from locklab.engine.search.state_space import State, StateSpace

if TYPE_CHECKING:
    from locklab.engine.invariants.builtin import Invariant


def watch_locks(
    invariant: Invariant, memory: LockMemory, transition: Transition
) -> tuple[LockMemory, Mistake | None]:
    """Return the memory after a step, and the mistake that the step makes, if any."""
    if memory.locks is None:
        return memory, None
    step = observe(memory, memory.locks, transition)
    strict = chain(
        rules.acquired_atomically(step),
        rules.changed_only_by_owner(step),
        rules.no_work_without_lock(step),
        rules.no_stampede(step),
    )
    findings = list(_softened(strict, invariant.accepted))
    is_stalled = memory.history is None or any(each(step, findings) for each in ALLOWANCES.stalls)
    for finding in findings:
        if isinstance(finding.kind, Flaw) and (finding.kind in DESPITE_STALL or not is_stalled):
            return memory, finding.as_mistake()
    if is_stalled:
        return LockMemory(memory.locks, step.after.leases, history=None), None

    workers = dict(step.after.workers)
    for finding in findings:
        workers[finding.worker] = workers[finding.worker].with_finding(finding)
    return step.after._replace(workers=tuple(workers.items())), None


@dataclass(frozen=True)
class LockCheck(SerialCheck):
    """The check of a final state. With `fail_open`, no acquisition is made to time out."""

    fail_open: bool = False
    accepted: tuple[Acceptance, ...] = ()

    def __call__(self, space: StateSpace) -> FinalCheck:
        return partial(self._verdict, Judge(self, space))

    def _verdict(self, judge: Judge, memory: LockMemory, state: State) -> str | Doubt | None:
        """Return a violation before a doubt, and of each, the one from the earliest rule."""
        if memory.history is None or memory.locks is None:
            return None
        end = End(state, memory.locks, self.accepted, memory, memory.history, judge)
        options = Options()
        for relax in ALLOWANCES.comparison:
            options = relax(end, options)
        refusals = list(end.refusals(options))
        judge.space.findings.refusals.update(refusals)
        compared = rules.same_data(end, options, refusals, _reviews(end))
        repeats = [
            repeat
            for repeat in _softened(rules.no_repeated_work(end, compared), self.accepted)
            if not any(excuses(end, repeat) for excuses in ALLOWANCES.repeats)
        ]

        for repeat in repeats:
            if isinstance(repeat.kind, Flaw):
                return repeat.as_mistake()
        doubts = [own.doubt for own in end.workers.values() if own.doubt] + repeats
        if doubts and compared.verdict is not VIOLATED:
            return doubts[0].as_doubt(end.locks.unreleased)
        return compared.finding


def _softened(findings: Iterable[Finding], accepted: Sequence[Acceptance]) -> Iterator[Finding]:
    for finding in findings:
        for soften in ALLOWANCES.findings:
            finding = soften(finding, accepted)
        yield finding


def _reviews(end: End) -> list[Rule]:
    """Return the last two groups of allowances as rules for the judge."""

    def harmless_difference(case: Case) -> Case | None:
        doubts = (explain(end, case) for explain in ALLOWANCES.differences)
        return case.with_finding(next(filter(None, doubts), None))

    def settled_doubt(case: Case) -> Case | None:
        assert isinstance(case.finding, Doubt)
        is_settled = any(settles(end, case.finding) for settles in ALLOWANCES.doubts)
        return case._replace(finding=None) if is_settled else None

    return [
        Rule(harmless_difference, reviews=VIOLATED, may_give=UNDECIDED),
        Rule(settled_doubt, reviews=UNDECIDED, may_give=HOLDS),
    ]
