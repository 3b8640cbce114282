"""Grade database code by comparing it with a sequential model.

An answer is correct if every schedule gives the same return values and data as running the
model's calls one after the other. A call that crashes must take effect completely or not at all.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import permutations
from typing import Any

from lockcourse.exercises import grading_progress
from lockcourse.exercises.databases import Database, resolve
from lockcourse.exercises.marking import (
    Criterion,
    Mark,
    ends_its_transaction,
    mark_fix,
    mark_for_mutex,
    with_alternative,
)
from lockcourse.exercises.php import DB, WorkerFactory, grade_function
from lockcourse.exercises.sql_answers import Answer, with_hints
from lockcourse.exercises.sql_review import SqlReview
from locklab.engine.report import Exploration
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores.sql_commands import Result, verb_of

#: A readable label, such as "credit of customer 1", and its value.
State = dict[str, Any]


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
        php_function: the function that an answer in PHP defines.
        alternative: what to write instead of an answer that the checker cannot judge.
    """

    schema: Sequence[str]
    state_query: str
    model: Callable[..., Any]
    scenarios: Sequence[Scenario]
    php_function: str = ""
    alternative: str = (
        "Try plain statements that each use one table and find their row by its key, as in "
        "WHERE id = ?. Keep intermediate values in your own variables."
    )

    def grade(self, answer: Answer, praise: str, *, database: str | None = None) -> Mark:
        """Run `answer(db, *arguments)` in every scenario, and report the first failure."""
        server = resolve(database, "postgresql")
        if refused := mark_for_mutex(answer):
            return refused
        review = SqlReview(server)

        def grade_scenarios(worker: WorkerFactory) -> Mark:
            for scenario in grading_progress.numbered(self.scenarios):
                mark = self._grade_scenario(worker, scenario, server, review)
                if not mark.solved:
                    return mark
            # A solved mark has a trace if the answer printed something.
            return review.applied_to(replace(mark, sentence=praise), must_suit_mysql=True)

        function = _with_connection(answer) if callable(answer) else answer
        mark = grade_function(function, grade_scenarios, self.php_function, DB)
        return with_alternative(with_hints(mark, answer, server), self.alternative)

    def _grade_scenario(
        self, worker: WorkerFactory, scenario: Scenario, database: Database, review: SqlReview
    ) -> Mark:
        calls = dict(zip("ABC", scenario.calls, strict=False))
        initial: State = {}

        def setup(lab: Lab) -> None:
            lab.shared.db = database.declare(*self.schema)
            initial.update(lab.shared.db.execute(self.state_query).rows)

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
            "check": [matches_model, ends_its_transaction, review.observer],
            "setup": setup,
            "pauses": 0,
            "faults": scenario.faults,
        }
        workers = {name: worker(*arguments) for name, arguments in calls.items()}
        return mark_fix(workers, [_DeadlockCriterion(scenario.feedback, bounds)], "")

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
        if counterexample is not None and "deadlock" in counterexample.reason.lower():
            evidence = f'Schedule "{counterexample.schedule}" leads to a deadlock.'
            return Mark(False, f"{self.feedback}\n{evidence}", counterexample.trace)
        return super().failure(exploration)


def _describe(results: dict[str, Any], before: State, after: State) -> str:
    returned = [f"{name} returned {result!r}" for name, result in sorted(results.items())]
    changes = [
        f"the {label} went from {before.get(label, 'none')} to {after.get(label, 'none')}"
        for label in sorted(before | after)
        if before.get(label) != after.get(label)
    ]
    return "; ".join(returned + (changes or ["the data did not change"]))


def _with_connection(answer: Callable[..., Any]) -> Callable[..., Any]:
    """Adapt a function whose first parameter is the connection instead of `me`."""

    def call(me: Me, *arguments: Any) -> Any:
        return answer(_Connection(me.shared.db), *arguments)

    return call


class _Connection:
    """Adds `in_transaction`, the counterpart of PDO's `inTransaction()`, to a connection."""

    def __init__(self, connection: Any) -> None:
        self._connection = connection
        self.in_transaction = False

    def execute(self, sql: str, *parameters: Any) -> Result:
        result: Result = self._connection.execute(sql, *parameters)
        if (verb := verb_of(sql)) in ("BEGIN", "START", "COMMIT", "END", "ROLLBACK"):
            self.in_transaction = verb in ("BEGIN", "START")
        return result

    def __getattr__(self, name: str) -> Any:
        return getattr(self._connection, name)
