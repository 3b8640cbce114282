"""Check a lock against several catalogue cases, and compare locks side by side.

The worker may acquire and release the lock in any way, but it must use the key "lock" and do its
work inside `with me.critical_section():`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from lockcourse.bugs.case import Case, Workers
from lockcourse.bugs.catalogue import named
from lockcourse.bugs.rules import KEY, lock_is_released
from lockcourse.search_limits import SECONDS_MAX, limited, why_undecided
from locklab.engine.explore import explore
from locklab.engine.invariants.builtin import Danger
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.formatting import table
from locklab.engine.report import HOLDS, Exploration

#: Search limits, ample for a worker that acquires a lock once.
LIMITS: dict[str, Any] = {"moves_max": 60, "seconds_max": SECONDS_MAX}
#: The basic bugs in acquiring and releasing a lock.
DEFAULT_CASES = ("look-then-take", "take-then-expire", "expiry-fails", "late-delete")


lock_acquired = Danger("the lock was acquired", lambda transition: KEY in transition.after)


@dataclass(frozen=True)
class CaseResult:
    """The result of one case.

    Attributes:
        exploration: the search result, or None if the search raised an error.
        error: the message of that error.
    """

    case: Case
    exploration: Exploration | None
    error: str = ""

    @property
    def holds(self) -> bool:
        return self.exploration is not None and self.exploration.verdict == HOLDS

    @property
    def summary(self) -> str:
        """The shortest counterexample if there is one, otherwise the verdict."""
        if self.exploration is None:
            return "not tested"
        if self.exploration.counterexample:
            return str(self.exploration.counterexample.schedule)
        return "holds" if self.holds else self.exploration.verdict

    @property
    def details(self) -> str:
        """The verdict, with the numbers of schedules that failed or met the coverage condition."""
        if self.exploration is None:
            return self.error
        if self.exploration.counterexample:
            return (
                f"fails in {self.exploration.violating:,} of {self.exploration.schedules:,} "
                f"schedules: {self.summary}"
            )
        if not self.holds:
            return why_undecided(self.exploration)
        danger, covered = next(iter(self.exploration.dangers.items()))
        coverage_note = f"; in {covered:,} of them {danger}" if covered else ""
        return f"holds in all {self.exploration.schedules:,} schedules{coverage_note}"


@dataclass(frozen=True)
class Scorecard:
    """A worker's results in several cases.

    Attributes:
        results: one result per case; empty if `unscored_reason` is set.
        unscored_reason: why the worker cannot be scored as a lock, or "" if it can.
        baseline_note: a sentence about its behaviour without pauses or injected faults.
    """

    results: tuple[CaseResult, ...]
    unscored_reason: str
    baseline_note: str

    @property
    def passed_count(self) -> int:
        """The number of cases in which the invariant holds."""
        return sum(result.holds for result in self.results)

    def __str__(self) -> str:
        if self.unscored_reason:
            return f"Not scored. {self.unscored_reason}"
        rows = table([(result.case.name, result.details) for result in self.results])
        return "\n".join(
            [*rows, f"{self.passed_count} of {len(self.results)} cases hold. {self.baseline_note}"]
        )

    __repr__ = __str__


def score(worker: Workers, names: Iterable[str | Case] = DEFAULT_CASES) -> Scorecard:
    """Model-check a worker in each of the given cases, within that case's bounds.

    Raises:
        LabkitError: if a case name is unknown.
    """
    cases = [name if isinstance(name, Case) else named(name) for name in names]
    unscored_reason, baseline_note = _check_baseline(worker, cases[0])
    results = () if unscored_reason else tuple(_check_case(case, worker) for case in cases)
    return Scorecard(results, unscored_reason, baseline_note)


def _check_baseline(worker: Workers, case: Case) -> tuple[str, str]:
    """Check the worker without pauses or faults. Return (unscored_reason, baseline_note)."""
    try:
        result = limited(
            explore,
            worker,
            check=[lock_is_released, lock_acquired],
            setup=case.setup,
            workers=case.workers,
            pauses=0,
            **LIMITS,
        )
    except LabkitError as error:
        return str(error), ""
    if not result.exact:
        return why_undecided(result), ""
    with_work = result.worked if result.sections else 0
    error_note = "".join(
        f" Your worker raised {error_text.rstrip('.')}, in {count:,} of {result.schedules:,}."
        for error_text, count in list(result.raised.items())[:1]
    )
    if with_work < result.schedules:
        without_work = result.schedules - with_work
        return (
            f"No worker enters the critical section in {without_work:,} of {result.schedules:,} "
            f"schedules without injected faults.{error_note}",
            "",
        )
    if not result.dangers[lock_acquired.name] and not result.violating:
        return 'Your lock does not use the key "lock", so it cannot be checked.', ""
    if result.violating:
        return "", f"However, the lock leaks even in a normal run: it is not released.{error_note}"
    if error_note:
        return "", f"However, even a normal run fails:{error_note}"
    if result.undecided:
        return result.undecided, ""
    return "", "In a normal run, the work is always done and the lock is free afterwards."


def _check_case(case: Case, worker: Workers) -> CaseResult:
    try:
        return CaseResult(case, limited(case.explore, worker, **LIMITS))
    except LabkitError as error:
        return CaseResult(case, None, str(error))


@dataclass(frozen=True)
class Comparison:
    """The scorecards of several locks (`cards`, by lock name) for the same cases (`names`)."""

    names: tuple[str, ...]
    cards: Mapping[str, Scorecard]

    def __str__(self) -> str:
        unscored_cells = ("not scored", *[""] * (len(self.names) - 1))
        rows = [
            (name, *(tuple(result.summary for result in card.results) or unscored_cells))
            for name, card in self.cards.items()
        ]
        rows.insert(0, ("", *self.names))
        return "\n".join(table(rows))

    __repr__ = __str__


def compare(workers: Mapping[str, Workers], names: Iterable[str] = DEFAULT_CASES) -> Comparison:
    """Score several locks on the same cases, for display as one table."""
    names = tuple(names)
    return Comparison(names, {name: score(worker, names) for name, worker in workers.items()})
