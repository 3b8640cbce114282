"""Each cache of the comparison returns what its function would compute again."""

import functools
import time
import types
from collections import Counter

import pytest

from locklab import explore, serializable_outcome
from locklab.engine.invariants.serial.comparison import references, states
from locklab.engine.invariants.serial.comparison.records import Cell, Kind, Record
from locklab.engine.invariants.serial.generated_ids import GeneratedIds, Position
from locklab.engine.invariants.serial.outcome import endings
from locklab.engine.model.verdict import Verdict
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
        "CREATE TABLE log (message TEXT, n INT)",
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


def key(name, value):
    return Record(Kind.VALUE, "", name, (Cell("", value),), location=(name, ""))


def test_known_references_follow_the_ids_of_later_serial_runs():
    ids, position = GeneratedIds(), Position("", "order:#", 0)
    ids.record(position, "1", generated=True)
    known = references.References(ids, {}, [key("order:7104", "paid"), key("last", "7104")])
    assert known.ids_in(key("last", "1")) and known.ids_in(key("order:1", "paid"))
    ids.record(position, "7104", generated=True)
    assert not known.ids_in(key("last", "1"))
    ids.record(position, "1", generated=False)
    assert not known.ids_in(key("order:1", "paid"))
