"""The standard isolation anomalies have the same results in the checker as on the bare server."""

import re
from typing import NamedTuple

import pytest

from locklab import explore, replay, stores
from tests.locklab.stores.plain import Plain
from tests.locklab.stores.plain_mariadb import PlainMariaDB

TABLES = (
    "CREATE TABLE bin (id INTEGER PRIMARY KEY, n INTEGER NOT NULL)",
    "INSERT INTO bin VALUES (1, 5), (2, 5)",
)
SQL = {
    "r": "SELECT n FROM bin WHERE id = {}",
    "w": "UPDATE bin SET n = {1} WHERE id = {0}",
    "i": "INSERT INTO bin VALUES ({}, 9)",
    "scan": "SELECT id FROM bin WHERE n = 9 ORDER BY id",
    "commit": "COMMIT",
    "abort": "ROLLBACK",
}
FINAL = "SELECT * FROM bin ORDER BY id"
LEVELS = ("READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE")
UNCOMMITTED, COMMITTED, REPEATABLE, SERIALIZABLE = range(4)


class Anomaly(NamedTuple):
    """A history, and the weakest level that prevents it in InnoDB and in PostgreSQL.

    "A:w1,7" sets row 1 to 7. "B:r1=7" reads row 1, and the anomaly requires the value 7.
    """

    history: str
    innodb: int
    postgresql: int


ANOMALIES = {
    "dirty write": Anomaly("A:w1,6 B:w1,7 B:commit A:r1=7 A:commit", UNCOMMITTED, UNCOMMITTED),
    "aborted read": Anomaly("A:w1,6 B:r1=6 A:abort B:commit", COMMITTED, UNCOMMITTED),
    "intermediate read": Anomaly("A:w1,6 B:r1=6 A:w1,7 A:commit B:commit", COMMITTED, UNCOMMITTED),
    "circular information flow": Anomaly(
        "A:w1,6 B:w2,7 A:r2=7 B:r1=6 A:commit B:commit", COMMITTED, UNCOMMITTED
    ),
    "nonrepeatable read": Anomaly("A:r1=5 B:w1,6 B:commit A:r1=6 A:commit", REPEATABLE, REPEATABLE),
    "phantom": Anomaly("A:scan= B:i3 B:commit A:scan=3 A:commit", REPEATABLE, REPEATABLE),
    "read skew": Anomaly("A:r1=5 B:w1,4 B:w2,6 B:commit A:r2=6 A:commit", REPEATABLE, REPEATABLE),
    "lost update": Anomaly(
        "A:r1=5 B:r1=5 A:w1,6 B:w1,7 A:commit B:commit", SERIALIZABLE, REPEATABLE
    ),
    "write skew": Anomaly(
        "A:r2=5 B:r1=5 A:w1,0 B:w2,0 A:commit B:commit", SERIALIZABLE, SERIALIZABLE
    ),
    "predicate write skew": Anomaly(
        "A:scan= B:scan= A:i3 B:i4 A:commit B:commit", SERIALIZABLE, SERIALIZABLE
    ),
    "read-only anomaly": Anomaly(
        "A:r2=5 B:w2,6 B:commit C:r2=6 C:r1=5 C:commit A:w1,0 A:commit", SERIALIZABLE, SERIALIZABLE
    ),
}
DECLARATIONS = {"MySQL": stores.mysql, "MariaDB": stores.mariadb, "PostgreSQL": stores.postgres}
pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize(
        "product",
        [
            pytest.param("MySQL", marks=[pytest.mark.needs("mysql"), pytest.mark.stack("MySQL")]),
            pytest.param("MariaDB", marks=[pytest.mark.mariadb_only, pytest.mark.stack("MariaDB")]),
            pytest.param("PostgreSQL", marks=pytest.mark.needs("postgresql")),
        ],
    ),
]


class Step(NamedTuple):
    worker: str
    sql: str
    anomalous_rows: list | None = None


class Scenario:
    def __init__(self, name, product, level):
        self.product, self.level, anomaly = product, level, ANOMALIES[name]
        self.is_postgresql = product == "PostgreSQL"
        prevented_at = anomaly.postgresql if self.is_postgresql else anomaly.innodb
        self.is_allowed = LEVELS.index(level) < prevented_at
        self.workers = "".join(sorted({step[0] for step in anomaly.history.split()}))
        begin = f"BEGIN ISOLATION LEVEL {level}" if self.is_postgresql else "BEGIN"
        self.steps = [Step(worker, begin) for worker in self.workers]
        for step in anomaly.history.split():
            worker, verb, arguments, value = re.fullmatch(
                r"(.):([a-z]+)([\d,]*)(?:=(\d?))?", step
            ).groups()
            rows = None if value is None else [(int(digit),) for digit in value]
            self.steps.append(Step(worker, SQL[verb].format(*arguments.split(",")), rows))

    def steps_of(self, worker):
        return [step for step in self.steps if step.worker == worker]

    def setup(self, lab):
        options = {} if self.is_postgresql else {"isolation": self.level}
        lab.shared.db = DECLARATIONS[self.product](*TABLES, **options)

    def worker(self, me):
        replies = []
        for step in self.steps_of(me.name):
            try:
                replies.append(list(me.shared.db.execute(step.sql).rows))
            except me.shared.db.Error as error:
                replies.append(error.sqlstate if self.is_postgresql else error.args[0])
        return replies

    def is_anomalous(self, replies):
        return all(
            isinstance(reply, list) and step.anomalous_rows in (None, reply)
            for worker in self.workers
            for step, reply in zip(self.steps_of(worker), replies[worker], strict=True)
        )

    def on_bare_server(self):
        """Postpone the steps of blocked workers. Return the schedule, replies and final rows."""
        bare = (
            Plain(TABLES)
            if self.is_postgresql
            else PlainMariaDB(TABLES, self.level, self.product, retry=False)
        )
        remaining, schedule = list(self.steps), []
        with bare:
            while remaining:
                step = next(s for s in remaining if "waits" not in bare.replies().get(s.worker, ()))
                remaining.remove(step)
                schedule.append(step.worker)
                bare.say(step.worker, step.sql)
            bare.say("final", FINAL)
            replies = {
                who: [*map(self._rows_or_code, outcomes)]
                for who, outcomes in bare.replies().items()
            }
        (final,) = replies.pop("final")
        return schedule, replies, final

    def replay(self, steps, **options):
        return replay(
            self.worker, " ".join(steps), workers=self.workers, setup=self.setup, **options
        )

    def with_write_steps(self, schedule):
        """PostgreSQL's statements can take two steps. Run the second right after the first."""
        if not self.is_postgresql:
            return schedule
        steps = []
        for worker in schedule:
            steps.append(worker)
            pending = str(self.replay(steps, partial=True).pending[worker])
            if pending.endswith("writes)"):
                steps.append(worker)
        return steps

    def _rows_or_code(self, reply):
        if isinstance(reply, tuple):
            return reply[1] if self.is_postgresql else reply[0]
        return reply if isinstance(reply, list) else []


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("name", ANOMALIES)
def test_a_replay_matches_the_bare_server(name, product, level):
    scenario, seen = Scenario(name, product, level), []
    schedule, replies, final = scenario.on_bare_server()
    assert scenario.is_anomalous(replies) == scenario.is_allowed

    def record(lab):
        seen.append((dict(lab.returned), list(lab.shared.db.execute(FINAL).rows)))

    scenario.replay(scenario.with_write_steps(schedule), check=record)
    assert seen[-1] == (replies, final)


@pytest.mark.parametrize(
    ("name", "level"),
    [
        ("aborted read", "READ UNCOMMITTED"),
        ("phantom", "READ COMMITTED"),
        ("phantom", "REPEATABLE READ"),
        ("lost update", "REPEATABLE READ"),
        ("write skew", "REPEATABLE READ"),
        ("write skew", "SERIALIZABLE"),
    ],
)
def test_the_search_finds_an_anomaly_only_where_the_level_allows_it(name, product, level):
    scenario = Scenario(name, product, level)

    def no_anomaly(lab):
        return name if scenario.is_anomalous(lab.returned) else None

    result = explore(scenario.worker, setup=scenario.setup, check=no_anomaly, pauses=0)
    assert result.exact
    assert bool(result.violating) == scenario.is_allowed
