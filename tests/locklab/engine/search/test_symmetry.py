"""With `symmetry=True`, workers that have only sent BEGIN are interchangeable."""

from contextlib import closing, suppress

import pytest

from locklab import explore
from locklab.engine.model.schedule import LOST_REQUEST, Move
from locklab.engine.search.state_space import PASS_TIME, StateSpace
from locklab.stores import ConnectionLost, mariadb, postgres, sqlite

TABLE = "CREATE TABLE t (n INTEGER)", "INSERT INTO t VALUES (0)"
A, B = Move("", "A"), Move("", "B")


def increment(me):
    db = me.shared.db
    db.execute("BEGIN")
    db.execute("UPDATE t SET n = ?", db.execute("SELECT n FROM t").value + 1)
    db.execute("COMMIT")


def machine(worker, database=None, others=None, **options):
    def setup(stores):
        stores.declare("db", database or sqlite(*TABLE))

    workers = {"A": worker, "B": worker, **(others or {})}
    return closing(StateSpace(workers, setup=setup, **options))


def next_workers(space, *schedule):
    state = space.start
    for move in schedule:
        state = space.after(state, move)
    return [move.worker for move, _ in space.successors(state) if not move.kind]


@pytest.mark.slow
@pytest.mark.parametrize(
    "product",
    [
        pytest.param(mariadb, marks=[pytest.mark.needs("mariadb"), pytest.mark.stack("mariadb")]),
        pytest.param(
            postgres, marks=[pytest.mark.needs("postgresql"), pytest.mark.stack("postgres")]
        ),
    ],
)
def test_the_counts_stay_exact(product):
    def all_counted(lab):
        return None if lab.shared.db.execute("SELECT n FROM t").value == 3 else "one was lost"

    def setup(lab):
        lab.shared.db = product(*TABLE)

    each, together = (
        explore(increment, workers="ABC", setup=setup, check=all_counted, symmetry=symmetry)
        for symmetry in (False, True)
    )
    assert (together.schedules, together.violating) == (each.schedules, each.violating)
    assert together.states * 2 < each.states


def test_only_a_request_for_symmetry_extends_it_past_begin():
    with machine(increment, symmetry=True) as space:
        assert next_workers(space, A, B) == ["A", "A"]
    with machine(increment) as space:
        assert next_workers(space, A, B) == ["A", "B"]
        probe = StateSpace(space.reply_tree.workers, symmetry=True, stores_of=space)
        assert next_workers(probe, A, B) == ["A", "B"]


@pytest.mark.parametrize(
    ("statements", "schedule"),
    [(["SELECT 1"], [A, B]), (["SELECT 1", "BEGIN"], [A, A, B, B])],
    ids=["no BEGIN", "a later BEGIN"],
)
def test_any_other_statement_ends_the_symmetry(statements, schedule):
    def worker(me):
        for sql in (*statements, "SELECT 2"):
            me.shared.db.execute(sql)

    with machine(worker, symmetry=True) as space:
        assert next_workers(space, *schedule) == ["A", "B"]


def test_a_lost_begin_ends_the_symmetry():
    def worker(me):
        with suppress(ConnectionLost):
            me.shared.db.execute("BEGIN")
        me.shared.db.execute("SELECT 1")

    with machine(worker, symmetry=True, faults=[LOST_REQUEST]) as space:
        assert next_workers(space, Move(LOST_REQUEST, "A"), B) == ["A", "B"]


def test_an_older_begin_ends_the_symmetry():
    def sleeper(me):
        me.sleep(1)

    with machine(increment, others={"C": sleeper}, symmetry=True) as space:
        assert next_workers(space, A, PASS_TIME, B) == ["A", "B"]


def test_an_event_after_the_begin_ends_the_symmetry():
    def worker(me):
        me.shared.db.execute("BEGIN")
        with me.critical_section():
            me.shared.db.execute("SELECT 1")

    with machine(worker, symmetry=True) as space:
        assert next_workers(space, A, B) == ["A", "B"]


@pytest.mark.needs("postgresql")
def test_pooled_connections_are_not_interchangeable():
    with machine(increment, postgres(*TABLE, pooled=2), symmetry=True) as space:
        assert next_workers(space, A, B) == ["A", "B"]
