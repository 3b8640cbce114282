"""Grade database code on PostgreSQL by comparing it with a sequential model.

An answer is correct if every schedule gives the same return values and data as running the
model's calls one after the other. A call that crashes must take effect completely or not at all.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import permutations
from typing import Any

from lockcourse.exercises.marking import LEFT_OPEN, Criterion, Mark, ends_its_transaction, mark_fix
from locklab.engine.report import Exploration
from locklab.engine.runtime.handles import Lab
from locklab.stores import postgres
from locklab.stores.sql_commands import Result, verb_of

#: A readable label, such as "credit of customer 1", and its value.
State = dict[str, Any]

_LOCKING_READ = re.compile(r"\bFOR\s+(NO\s+KEY\s+)?(UPDATE|SHARE)\b", re.IGNORECASE)
_POSTGRESQL_ONLY = re.compile(r"\bpg_\w*advisory\w*|\bREPEATABLE\s+READ", re.IGNORECASE)
_SUBQUERY = re.compile(r"\(\s*SELECT\b", re.IGNORECASE)
_READS_TABLE = re.compile(r"\bFROM\b", re.IGNORECASE)


@dataclass(frozen=True)
class Scenario:
    """Concurrent calls, as one tuple of arguments per worker, and what to say if they fail."""

    feedback: str
    calls: Sequence[tuple[Any, ...]]
    faults: str = ""


@dataclass(frozen=True)
class Task:
    """The specification of an exercise.

    Attributes:
        schema: the statements that create and fill the tables.
        state_query: returns the relevant data as (label, value) rows.
        model: takes a state and a call's arguments, updates the state and returns the result.
    """

    schema: Sequence[str]
    state_query: str
    model: Callable[..., Any]
    scenarios: Sequence[Scenario]

    def grade(self, answer: Callable[..., Any], praise: str) -> Mark:
        """Run `answer(db, *arguments)` in every scenario, and report the first failure."""
        for scenario in self.scenarios:
            mark = self._grade_scenario(answer, scenario)
            if not mark.solved:
                return mark
        return Mark(True, praise)

    def _grade_scenario(self, answer: Callable[..., Any], scenario: Scenario) -> Mark:
        calls = dict(zip("ABC", scenario.calls, strict=False))
        initial: State = {}
        problems: set[str] = set()

        def setup(lab: Lab) -> None:
            lab.shared.db = postgres(*self.schema)
            initial.update(lab.shared.db.execute(self.state_query).rows)

        def worker(me: Any) -> Any:
            db = _PortabilityCheck(me.shared.db, problems.add)
            result = answer(db, *calls[me.name])
            if db.in_transaction:
                problems.add(LEFT_OPEN)
            return result

        def matches_model(lab: Lab) -> str | None:
            """The result is the same as if the calls had run one after the other."""
            for name, outcome in lab.outcome.items():
                if outcome not in ("returned", "crashed"):
                    return f"worker {name} did not finish: {outcome.reason}"
            results = lab.returned
            state = dict(lab.shared.db.execute(self.state_query).rows)
            if (results, state) not in self._serial_outcomes(initial, calls, set(results)):
                return _describe(results, initial, state)
            return None

        bounds = {
            "check": [matches_model, ends_its_transaction],
            "setup": setup,
            "workers": "".join(calls),
            "pauses": 0,
            "faults": scenario.faults,
        }
        mark = mark_fix(worker, [_DeadlockCriterion(scenario.feedback, bounds)], "")
        return Mark(False, min(problems)) if mark.solved and problems else mark

    def _serial_outcomes(
        self, initial: State, calls: dict[str, tuple[Any, ...]], finished: set[str]
    ) -> Iterator[tuple[dict[str, Any], State]]:
        for count in range(len(finished), len(calls) + 1):
            for names in filter(finished.issubset, permutations(calls, count)):
                state = dict(initial)
                results = {name: self.model(state, *calls[name]) for name in names}
                yield {name: results[name] for name in finished}, state


class _DeadlockCriterion(Criterion):
    """A criterion that shows the schedule behind a deadlock, not just the exception."""

    def failure(self, exploration: Exploration) -> Mark | None:
        counterexample = exploration.counterexample
        if counterexample is not None and "DeadlockDetected" in counterexample.reason:
            evidence = f'Schedule "{counterexample.schedule}" leads to a deadlock.'
            return Mark(False, f"{self.feedback}\n{evidence}", counterexample.trace)
        return super().failure(exploration)


def _has_plain_subquery(sql: str) -> bool:
    """Whether a locking read has a subquery without a locking clause of its own."""
    return len(_SUBQUERY.findall(sql)) >= len(_LOCKING_READ.findall(sql)) > 0


def _describe(results: dict[str, Any], before: State, after: State) -> str:
    returned = [f"{name} returned {result!r}" for name, result in sorted(results.items())]
    changes = [
        f"the {label} went from {before.get(label, 'none')} to {after.get(label, 'none')}"
        for label in sorted(before | after)
        if before.get(label) != after.get(label)
    ]
    return "; ".join(returned + (changes or ["the data did not change"]))


class _PortabilityCheck:
    """A connection that reports code that is safe on PostgreSQL but not on MySQL.

    The main case is "plain read, lock, plain read" within one transaction. At MySQL's default
    level, the second read reuses the first one's snapshot and misses the previous holder's commit.
    """

    def __init__(self, connection: Any, report: Callable[[str], None]) -> None:
        self._connection = connection
        self._phase = "autocommit"
        self._report = report

    @property
    def in_transaction(self) -> bool:
        return self._phase != "autocommit"

    def execute(self, sql: str, *parameters: Any) -> Result:
        result: Result = self._connection.execute(sql, *parameters)
        if match := _POSTGRESQL_ONLY.search(sql):
            self._report(f"{match[0]} would not protect this code on MySQL. Use a row lock.")
        self._track_snapshot(sql)
        return result

    def _track_snapshot(self, sql: str) -> None:
        verb = verb_of(sql)
        if verb in ("BEGIN", "START"):
            self._phase = "begun"
        elif verb in ("COMMIT", "END", "ROLLBACK"):
            self._phase = "autocommit"
        elif verb in ("INSERT", "UPDATE", "DELETE", "LOCK") or _LOCKING_READ.search(sql):
            takes_snapshot = self._phase == "begun" and _has_plain_subquery(sql)
            if takes_snapshot or self._phase == "has snapshot":
                self._phase = "locked after snapshot"
        elif _READS_TABLE.search(sql):
            if self._phase == "locked after snapshot":
                self._report(
                    "This works on PostgreSQL, but on MySQL a plain SELECT before the lock, even "
                    "in a subquery, makes a plain SELECT after it return old data. "
                    "Acquire the lock first."
                )
            elif self._phase == "begun":
                self._phase = "has snapshot"

    def __getattr__(self, name: str) -> Any:
        return getattr(self._connection, name)
