"""Schedule counts on PostgreSQL match those of a reference model and of SQLite."""

import random
from collections import Counter
from functools import partial

import pytest

from locklab import explore
from locklab.stores import postgres, sqlite
from tests.locklab.stores.rowlocks import SQL, START, count, is_wrong


def bank(lab, engine=postgres):
    lab.shared.bank = engine(
        "CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL)",
        "INSERT INTO account VALUES (1, 100), (2, 100)",
    )


def saying(program):
    def worker(me):
        replies = []
        for kind, *row in program:
            try:
                found = me.shared.bank.execute(SQL[kind].format(*row))
                replies.append(found.value if found.rows else found.rowcount)
            except me.shared.bank.Error as error:
                replies.append(error.sqlstate)
        return tuple(replies)

    return worker


def ends_wrong(salt):
    def check(lab):
        rows = lab.shared.bank.execute("SELECT id, balance FROM account ORDER BY id").rows
        replies = [lab.returned[letter] for letter in sorted(lab.returned)]
        return "wrong" if is_wrong(salt, rows, replies) else None

    return check


def explored(programs, salt, engine=postgres):
    workers = {letter: saying(program) for letter, program in zip("AB", programs, strict=True)}
    found = explore(workers, check=ends_wrong(salt), setup=partial(bank, engine=engine))
    return found.schedules, found.violating


def program(rng, *, transaction):
    """Up to five statements."""
    kinds = [(kind, row) for kind in ("take", "take", "lock", "read") for row in START]
    some = rng.choices(kinds, k=rng.choice([2, 3]))
    return [("begin",), *some, rng.choice([("commit",), ("rollback",)])] if transaction else some


@pytest.mark.slow
def test_counts_with_row_locks_match_the_reference_model():
    rng, seen = random.Random(3), Counter()
    deadlock = [
        [("begin",), ("take", one), ("take", other), ("commit",)] for one, other in ((1, 2), (2, 1))
    ]
    for salt in range(12):
        drawn = [program(rng, transaction=rng.random() < 0.8) for _ in "AB"]
        programs = drawn if salt else deadlock
        wanted = count(programs, salt)
        assert explored(programs, salt) == wanted, programs
        seen["schedules"] += wanted[0]
        seen["wrong"] += wanted[1]
    assert seen["schedules"] > 500
    assert seen["wrong"] > 100


def test_counts_without_transactions_match_sqlite():
    rng = random.Random(4)
    for salt in range(4):
        programs = [
            [step for step in program(rng, transaction=False) if step[0] != "lock"] for _ in "AB"
        ]
        assert explored(programs, salt) == explored(programs, salt, sqlite)
