"""Schedule counts on MariaDB match those of an explorer that runs each schedule from the start.

`python -m tests.locklab.stores.mysql.test_counts 500` compares 500 program pairs per isolation
level.
"""

import random
import sys
from contextlib import closing

import pytest

from locklab import explore
from locklab.stores import mariadb
from tests.locklab.stores.from_scratch import SQL, TABLES, Circle, FromScratch, program

pytestmark = pytest.mark.needs("mariadb")

LEVELS = ["REPEATABLE READ", "READ COMMITTED"]


def saying(statements):
    """A worker that says these, and returns what it was told, as `FromScratch` notes it."""

    def worker(me):
        replies = []
        for kind, *row in statements:
            sql = SQL[kind].format(*row)
            try:
                found = me.shared.bank.execute(sql)
                replies.append(found.rows if sql.startswith("SELECT") else max(found.rowcount, 0))
            except me.shared.bank.Error as error:
                replies.append(error.args[0])
        return str(replies)

    return worker


def explored(programs, level, snapshot_isolation=False):
    seen = set()

    def note(lab):
        rows = tuple(lab.shared.bank.execute("SELECT * FROM account ORDER BY id").rows)
        seen.add((rows, lab.returned.get("A"), lab.returned.get("B")))

    def setup(lab):
        lab.shared.bank = mariadb(
            *TABLES, isolation=level, innodb_snapshot_isolation=snapshot_isolation
        )

    workers = {letter: saying(one) for letter, one in zip("AB", programs, strict=True)}
    return explore(workers, check=note, setup=setup, pauses=0).schedules, seen


def compared(rng, count, most, level, snapshot_isolation=False):
    """How many schedules were compared; stops at the first difference."""
    schedules = 0
    with closing(FromScratch(level, snapshot_isolation)) as plain:
        for _ in range(count):
            programs = [program(rng, most) for _ in "AB"]
            try:
                wanted = plain.schedules(programs)
            except Circle:  # an undetected deadlock has no final state to compare
                continue
            assert explored(programs, level, snapshot_isolation) == wanted, programs
            schedules += wanted[0]
    return schedules


@pytest.mark.parametrize("level", LEVELS)
def test_counts_and_final_states_match_runs_from_scratch(level):
    assert compared(random.Random(7), 6, 2, level) > 50


@pytest.mark.mariadb_only
@pytest.mark.parametrize("level", ["REPEATABLE READ", "SERIALIZABLE", "READ UNCOMMITTED"])
def test_they_also_match_with_snapshot_isolation(level):
    assert compared(random.Random(7), 6, 2, level, snapshot_isolation=True) > 50


if __name__ == "__main__":
    for level in LEVELS:
        rng, programs = random.Random(1), int(sys.argv[1])
        schedules = compared(rng, programs, 2, level)
        print(f"{level}: {programs} pairs of programs, {schedules} schedules, equal", flush=True)
