"""The reduction for reads of data that no worker writes preserves every final state."""

import random

import pytest

from locklab import explore, serializable
from locklab.engine.search import context_bounding
from locklab.stores import mariadb
from tests.locklab.engine import brute

READS = [("do", ("GET", key), stop, True) for key in brute.KEYS for stop in ("", "something")]
OTHERS = [
    ("do", ("INCR", brute.KEYS[0]), "", False),
    ("do", ("SET", brute.KEYS[1], "7"), "", True),
    ("acquire", brute.KEYS[0], 50, 1, 0),
    ("sleep", 51),
    ("late", 1),
]


@pytest.fixture
def always_reduce(monkeypatch):
    """Reduce small programs too, without prior knowledge of their writes, and skip the probes."""
    monkeypatch.setattr(context_bounding, "_ROUNDS", ())
    monkeypatch.setattr(context_bounding.ContextBoundedSearch, "free_steps", 1)
    monkeypatch.setattr("locklab.engine.bounded_search.BoundedSearch._assess", lambda self: None)


@pytest.mark.slow
def test_final_states_match_the_brute_force_oracle(always_reduce, monkeypatch):
    finals, reduced = set(), 0
    monkeypatch.setattr(brute, "_is_wrong", lambda *final: bool(finals.add(repr(final))))

    def record(lab):
        brute.check(0)(lab)
        lab.has_read_time = False  # Otherwise, the engine calls the check again with the time 0.

    for seed in range(40):
        draw = random.Random(seed)
        programs = {name: tuple(draw.choices(READS * 2 + OTHERS, k=4)) for name in "AB"}
        faults = dict.fromkeys(draw.choice(["", "", "", "", "?", "!"]), 1)
        bounds = {"pauses": draw.choice([0, 1, 1, 2]), "faults": faults, "moves_max": 40}
        finals.clear()
        brute.enumerate_all(programs, salt=0, nodes_max=10**6, **bounds)
        expected = set(finals)
        finals.clear()
        result = explore(brute.as_workers(programs), check=record, first=True, **bounds)
        assert finals == expected, (programs, bounds)
        reduced += result.reads_reduced
    assert reduced > 10


@pytest.mark.slow
def test_constant_reads_neither_multiply_states_nor_use_up_steps():
    def worker(me):
        for number in range(20):
            me.redis.get(f"setting:{number}")
        me.redis.incr("n")

    result = explore(worker, check=serializable, first=True, moves_max=20)
    assert (result.verdict, result.exact, result.states) == ("holds within bounds", False, 45)
    assert "Skipped: other orders of reads" in str(result)
    assert explore(worker, check=serializable, first=True, reductions="off").exact


SCHEMA = (
    "CREATE TABLE setting (id INT PRIMARY KEY)",
    "CREATE TABLE parent (id INT PRIMARY KEY, n INT)",
    "CREATE TABLE child (id INT PRIMARY KEY, "
    "FOREIGN KEY (id) REFERENCES parent (id) ON DELETE CASCADE)",
    "CREATE VIEW parents AS SELECT id FROM parent",
    "INSERT INTO parent VALUES (1, 0)",
    "INSERT INTO child VALUES (1)",
)
SETTING = "SELECT id FROM setting"


@pytest.mark.slow
@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    "statements",
    [
        ("SELECT id FROM child",),
        ("SELECT id FROM parents",),
        ("BEGIN", SETTING, "SELECT id FROM parent", "SELECT id FROM parent FOR UPDATE", "COMMIT"),
    ],
    ids=["cascade", "view", "snapshot"],
)
def test_indirect_dependencies_in_sql_are_preserved(always_reduce, statements):
    workers = {
        "A": lambda me: [me.shared.db.execute(sql).rows for sql in (SETTING, *statements, SETTING)],
        "B": lambda me: me.shared.db.execute("DELETE FROM parent WHERE id = 1").rows,
    }
    database, seen = mariadb(*SCHEMA), {False: set(), True: set()}
    for first, outcomes in seen.items():
        result = explore(
            workers,
            setup=lambda lab: setattr(lab.shared, "db", database),
            check=lambda lab, outcomes=outcomes: outcomes.add(repr(lab.returned["A"])),
            first=first,
        )
        assert result.reads_reduced == first
    assert seen[True] == seen[False]
    assert len(seen[True]) > 1
