"""Compare nine database techniques ("ways") for paying out a voucher at most once.

Each technique is model-checked with two workers and no pauses. The workers are defined in
`cases.enforcement`, and "engine" means the database product.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from lockcourse.bugs.cases import enforcement
from lockcourse.bugs.cases.transactions import database_was_locked, with_transaction_retry
from lockcourse.bugs.rules import event_occurred
from lockcourse.bugs.workers import Worker
from locklab.engine.explore import explore
from locklab.engine.invariants.builtin import Danger
from locklab.engine.model import resp
from locklab.engine.model.errors import LabkitError, NoServer
from locklab.engine.model.formatting import fill, table
from locklab.engine.replay import simulate
from locklab.engine.report import Exploration
from locklab.engine.runtime.handles import Lab
from locklab.engine.search.state_space import Transition
from locklab.stores import mariadb, postgres, sqlite

SQLITE, POSTGRES, MARIADB = "SQLite", "PostgreSQL", "MariaDB"
ENGINES = {SQLITE: sqlite, POSTGRES: postgres, MARIADB: mariadb}

#: Technique -> its worker for each database. SQLite has neither row locks nor advisory locks. The
#: names are public, because callers pass them to `nine_ways`.
WAYS: dict[str, dict[str, Worker]] = {
    "a unique key": {
        SQLITE: enforcement.unique_key,
        POSTGRES: enforcement.unique_key,
        MARIADB: enforcement.unique_key_mysql,
    },
    "a condition in the statement": dict.fromkeys(ENGINES, enforcement.conditional_update),
    "a transaction": {
        SQLITE: enforcement.transaction("BEGIN IMMEDIATE"),
        **dict.fromkeys((POSTGRES, MARIADB), enforcement.transaction("BEGIN")),
    },
    # Optimistic locking.
    "a version": dict.fromkeys(ENGINES, enforcement.optimistic_locking),
    "a row lock": dict.fromkeys((POSTGRES, MARIADB), enforcement.row_lock),
    "an advisory lock": {POSTGRES: enforcement.advisory_lock, MARIADB: enforcement.named_lock},
    # SERIALIZABLE isolation, retrying after a serialization failure.
    "serializable, and repeated": {
        # SQLite is always serializable.
        SQLITE: with_transaction_retry(enforcement.check_then_pay, on="db"),
        POSTGRES: with_transaction_retry(
            enforcement.check_then_pay, "BEGIN ISOLATION LEVEL SERIALIZABLE", on="db"
        ),
        MARIADB: enforcement.serializable,
    },
    "an idempotency record": {
        SQLITE: enforcement.idempotency_record("BEGIN IMMEDIATE"),
        POSTGRES: enforcement.idempotency_record("BEGIN"),
        MARIADB: enforcement.idempotency_record_mysql,
    },
    "a job that one claims": {
        SQLITE: enforcement.claimed_job(enforcement.NEXT_UNCLAIMED_JOB),
        POSTGRES: enforcement.claimed_job(
            f"{enforcement.NEXT_UNCLAIMED_JOB} FOR UPDATE SKIP LOCKED"
        ),
        MARIADB: enforcement.claimed_job_mysql,
    },
}


#: Technique -> the catalogue case that shows its typical pitfall.
TRAPS = {
    "a unique key": "look-then-insert",
    "a condition in the statement": "refused-and-sold",
    "a transaction": "decided-before-begin",
    "a version": "version-is-a-second",
    "a row lock": "lock-on-a-missing-row",
    "an advisory lock": "locked-through-a-pool",
    "serializable, and repeated": "write-skew",
    "an idempotency record": "record-stuck",
    "a job that one claims": "claimed-for-ever",
}


def ways(engine: str = SQLITE) -> dict[str, Worker]:
    """Return the worker of each technique that a database supports.

    Raises:
        LabkitError: if `engine` is not "SQLite", "PostgreSQL" or "MariaDB".
    """
    if engine not in ENGINES:
        raise LabkitError(f'Unknown database "{engine}". Choose from: {", ".join(ENGINES)}.')
    return {name: variants[engine] for name, variants in WAYS.items() if engine in variants}


def _has_no_effect(transition: Transition) -> bool:
    """Whether a write or SKIP LOCKED query matched no rows, including one that was blocked."""
    exchanges: list[tuple[Any, Any]] = [(transition.command, transition.reply)]
    exchanges += [turn.unblocked for turn in transition.turns if turn.unblocked]
    return any(
        resp.decode(reply) in (0, [])
        for command, reply in exchanges
        if command
        and isinstance(reply, bytes)
        and (command.name in ("INSERT", "UPDATE") or "SKIP LOCKED" in str(command))
    )


def _is_blocked(transition: Transition) -> bool:
    """Whether a statement blocks or, on SQLite, fails with "database is locked"."""
    return bool(transition.blocked_until) or database_was_locked.happens(transition)


#: Events that are counted for the table: a rejected write, a retry and a lock wait.
COUNTED_EVENTS = (
    Danger("refused", _has_no_effect),
    event_occurred("repeated", "again"),
    Danger("waited", _is_blocked),
)


@dataclass(frozen=True)
class Measurement:
    """The measurements for one technique.

    Attributes:
        statements: the number of statements that a worker executes without contention.
        exploration: the search result for two workers.
        event_counts: the number of schedules in which each event in `COUNTED_EVENTS` occurs.
    """

    name: str
    statements: int
    exploration: Exploration
    event_counts: Mapping[str, int]

    @property
    def cost(self) -> tuple[int, int]:
        """The sort key: statements without contention, then the number of schedules."""
        return self.statements, self.exploration.schedules


class TechniqueTable:
    """A table of the unprotected baseline, followed by the techniques in order of cost.

    Attributes:
        predicted_ranking: the reader's predicted ranking, which is shown in the last column.
    """

    def __init__(
        self,
        engine: str,
        baseline: Measurement,
        lines: Sequence[Measurement],
        predicted_ranking: Sequence[str],
    ) -> None:
        self.engine = engine
        self.lines = [baseline, *sorted(lines, key=lambda line: line.cost)]
        self.predicted_ranking = predicted_ranking

    def __repr__(self) -> str:
        titles = (
            "statements",
            "schedules",
            "broken",
            *(event.name for event in COUNTED_EVENTS),
            "yours",
        )
        rows = [("", *titles)]
        for line in self.lines:
            counts = (
                line.statements,
                line.exploration.schedules,
                line.exploration.violating,
                *line.event_counts.values(),
                self._guessed_rank(line.name),
            )
            pairs = zip(counts, titles, strict=True)
            rows.append((line.name, *(str(count).rjust(len(title)) for count, title in pairs)))
        return "\n".join([*table(rows), *self._unsupported_notes()])

    def _guessed_rank(self, name: str) -> str:
        return (
            f"{self.predicted_ranking.index(name) + 1}." if name in self.predicted_ranking else ""
        )

    def _unsupported_notes(self) -> list[str]:
        missing = [name for name in WAYS if name not in ways(self.engine)]
        return [f"{self.engine} does not support {' or '.join(missing)}."] if missing else []


def nine_ways(mine: Sequence[str] = tuple(WAYS), *, engine: str = SQLITE) -> TechniqueTable:
    """Measure every technique that the database supports.

    Args:
        mine: the keys of `WAYS` in the order that the reader predicts, cheapest first.
        engine: "SQLite", "PostgreSQL" or "MariaDB".

    Raises:
        LabkitError: if `mine` does not list each technique once, or the database is unavailable.
    """
    if sorted(mine) != sorted(WAYS):
        raise LabkitError(f"Your ranking must list each technique once: {', '.join(WAYS)}.")
    lines = [_measure(name, worker, engine) for name, worker in ways(engine).items()]
    return TechniqueTable(
        engine, _measure("(look, then pay)", enforcement.check_then_pay, engine), lines, mine
    )


class SideBySide:
    """Failing and total schedules for each technique, on every available database.

    Attributes:
        counts: the explorations, by technique and database.
        missing: the reason why each remaining database is unavailable.
    """

    def __init__(self) -> None:
        baseline = {"(look, then pay)": enforcement.check_then_pay}
        self.counts: dict[str, dict[str, Exploration]] = {name: {} for name in (*baseline, *WAYS)}
        self.missing: dict[str, str] = {}
        for engine in ENGINES:
            try:
                for name, worker in (baseline | ways(engine)).items():
                    self.counts[name][engine] = _explore(worker, engine)
            except NoServer as error:
                self.missing[engine] = str(error)

    def __repr__(self) -> str:
        available = [engine for engine in ENGINES if engine not in self.missing]
        rows = [("", *available)]
        for name, results in self.counts.items():
            cells = {
                engine: f"{result.violating} of {result.schedules}"
                for engine, result in results.items()
            }
            rows.append((name, *(cells.get(engine, "-") for engine in available)))
        notes = [f"The {engine} column is missing. {why}" for engine, why in self.missing.items()]
        if self.missing:
            notes.append(
                "A transaction alone passes on SQLite because BEGIN IMMEDIATE admits one writer "
                "at a time. It is not enough on PostgreSQL or MySQL with their default settings."
            )
        return "\n".join([*table(rows), *map(fill, notes)])


def _explore(worker: Worker, engine: str, *events: Danger) -> Exploration:
    def setup(lab: Lab) -> None:
        enforcement.voucher(lab, ENGINES[engine])

    return explore(worker, check=[enforcement.paid_once, *events], setup=setup, pauses=0)


def _measure(name: str, worker: Worker, engine: str) -> Measurement:
    def setup(lab: Lab) -> None:
        enforcement.voucher(lab, ENGINES[engine])

    uncontended = simulate(worker, workers="A", setup=setup)
    result = _explore(worker, engine, *COUNTED_EVENTS)
    # Events are not counted in violating schedules, so search again without the invariant.
    coverage = (
        result
        if not result.violating
        else explore(worker, check=[lambda lab: None, *COUNTED_EVENTS], setup=setup, pauses=0)
    )
    return Measurement(name, len(uncontended.steps), result, coverage.dangers)
