"""Each cache of the comparison returns what its function would compute again."""

import functools
import time
import types
from collections import Counter
from contextlib import closing

import pytest

from locklab import explore, serializable_outcome
from locklab.engine.invariants.serial.comparison import references, states
from locklab.engine.invariants.serial.comparison.records import Cell, Kind, Record
from locklab.engine.invariants.serial.generated_ids import GeneratedIds, Position
from locklab.engine.invariants.serial.outcome import endings
from locklab.engine.invariants.serial.serializability import SerialExecutions
from locklab.engine.invariants.vacuity import Evidence
from locklab.engine.model.timestamps import EPOCH_S, find_timestamps, starting_at
from locklab.engine.model.verdict import Verdict
from locklab.engine.search.state_space import StateSpace
from locklab.stores import sqlite


@pytest.fixture
def hits(monkeypatch):
    """Repeat the computation at each hit of a cache, and count the hits by function."""
    counts = Counter()

    def checked(function):
        results = {}

        def call(*arguments):
            result = function(*arguments)
            counts[function.__name__] += arguments in results
            assert results.setdefault(arguments, result) == result
            return result

        return call

    replaced = vars(functools) | {"cache": checked, "lru_cache": lambda maxsize: checked}
    for module in (states, references, endings):
        monkeypatch.setattr(module, "functools", types.SimpleNamespace(**replaced))
    return counts


def shop(lab):
    lab.shared.db = sqlite(
        "CREATE TABLE orders (id INTEGER PRIMARY KEY, who TEXT, at INT)",
    )


def order(me):
    insert = "INSERT INTO orders (who, at) VALUES (?, ?) RETURNING id"
    number = me.shared.db.execute(insert, me.name, int(time.time())).value
    me.redis.set("last", f"{number} {me.token()}", ex=5)
    return number


@pytest.mark.slow
def test_caches_agree_with_their_functions(hits):
    assert explore(order, setup=shop, check=serializable_outcome).verdict is Verdict.HOLDS
    assert {"_find_terms", "_find_marked", "_find_unix_times", "_compare_all"} <= set(+hits)


def test_what_each_serial_run_does_is_counted_once(hits):
    with closing(StateSpace(dict.fromkeys("AB", lambda me: me.redis.setnx("n", 1)))) as space:
        baseline = endings.Baseline(SerialExecutions(space))
        assert sorted(map(baseline.skips_work, baseline.runs["A"])) == [False, True]
    assert hits["_count_work"]


@pytest.mark.parametrize("padding", ["", " " * 5_000], ids=["cached", "too long to cache"])
def test_a_known_timestamp_follows_the_start_time(padding):
    for delay_s in (0, 5, 0):
        with starting_at(EPOCH_S + delay_s):
            [match] = find_timestamps(f"{EPOCH_S + 10}{padding}")
            assert match.ms == (10 - delay_s) * 1_000


def test_each_new_command_is_searched_for_a_timestamp():
    def stamp(me):
        me.redis.set("seen", "never")
        me.redis.set("seen", EPOCH_S)

    evidence = Evidence({"A": stamp}, pauses=0)
    with closing(StateSpace({"A": stamp}, monitors=[evidence])) as space:
        [(_, state)] = space.successors(space.start)
        assert not evidence.sent_timestamp
        space.successors(state)
        assert evidence.sent_timestamp


def key(name, value):
    return Record(Kind.VALUE, "", name, (Cell("", value),), location=(name, ""))


def test_equal_records_keep_their_own_locations():
    rows = [Record(Kind.ROW, "db.log", "", (), location=(f"db.log {n}", "")) for n in (1, 2)]
    with closing(StateSpace({"A": lambda me: None})) as space:
        serial = SerialExecutions(space)
        items = serial.comparison._items(rows, serial.start)
    assert [item.record.location for item in items] == [row.location for row in rows]


def test_known_references_follow_the_ids_of_later_serial_runs():
    ids, position = GeneratedIds(), Position("", "order:#", 0)
    ids.record(position, "1", generated=True)
    known = references.References(ids, {}, [key("order:7104", "paid"), key("last", "7104")])
    assert known.ids_in(key("last", "1")) and known.ids_in(key("order:1", "paid"))
    ids.record(position, "7104", generated=True)
    assert not known.ids_in(key("last", "1"))
    ids.record(position, "1", generated=False)
    assert not known.ids_in(key("order:1", "paid"))
