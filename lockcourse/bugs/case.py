"""`Case`, an entry in the bug catalogue: a buggy worker, its fix and the expected results."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from locklab.engine.explore import explore
from locklab.engine.invariants.builtin import Danger
from locklab.engine.report import Exploration
from locklab.engine.runtime.handles import Lab, Me

Workers = Callable[[Me], Any] | Mapping[str, Callable[[Me], Any]]


@dataclass(frozen=True)
class Case:
    """A reproducible concurrency bug. The tests verify the recorded schedule and counts.

    The catalogue's cases do not declare `counterexample` and the two counts. They get them from
    `results.with_results`.

    Attributes:
        name: a unique ID for URLs and commands, such as "late-delete".
        fault: the ID of its bug class in `catalogue.FAULTS`, such as "F04".
        text: a one-line description of the bug.
        buggy, fixed: the worker with and without the bug.
        check: the invariant, or list of invariants, that `buggy` violates and `fixed` satisfies.
        danger: a coverage condition: the event that `fixed` must survive. Counting it shows that
            the invariant does not hold vacuously.
        counterexample: the shortest counterexample for `buggy`.
        violation_counts: (violating schedules, all schedules) for `buggy`.
        coverage_counts: (schedules in which `danger` occurs, all schedules) for `fixed`.
        mutants: variants of `fixed`, keyed by the safeguard that they lack. Each must fail.
            `buggy` is not repeated here, so a fix with a single safeguard may have none.
        setup, workers, pauses, faults: as for `explore`.
        title: the short name that users see, such as "Release without an owner check".
    """

    name: str
    fault: str
    text: str
    buggy: Workers
    fixed: Workers
    check: Any
    danger: Danger
    counterexample: str = ""
    violation_counts: tuple[int, int] = (0, 0)
    coverage_counts: tuple[int, int] = (0, 0)
    mutants: Mapping[str, Workers] = field(default_factory=dict)
    setup: Callable[[Lab], Any] | None = None
    workers: str = "AB"
    pauses: int = 1
    faults: str | Mapping[str, int] = field(default="")
    title: str = ""

    @property
    def checks(self) -> list[Any]:
        """The invariants, followed by the coverage condition."""
        invariants = self.check if isinstance(self.check, list) else [self.check]
        return [*invariants, self.danger]

    def explore(self, worker: Workers, **limits: Any) -> Exploration:
        """Model-check any worker with this case's setup, invariants and bounds.

        Args:
            limits: `moves_max`, `states_max` and `seconds_max`, as for `locklab.explore`.
        """
        return explore(
            worker,
            check=self.checks,
            setup=self.setup,
            workers=self.workers,
            pauses=self.pauses,
            faults=self.faults,
            **limits,
        )

    def __str__(self) -> str:
        return f"{self.name} ({self.fault}): {self.text}"

    __repr__ = __str__
