"""No row or key may be hidden from the invariants by another one with the same name."""

import itertools

import pytest

from locklab import explore, serializable_outcome
from locklab.stores import mariadb, postgres, sqlite
from locklab.stores.rows import Table, row_key

LOG = "CREATE TABLE visit (worker VARCHAR(1) PRIMARY KEY)"


def increment(me, condition):
    """Lose an update, and also write something that has no race."""
    visits = me.shared.db.execute(f"SELECT visits FROM person WHERE {condition}").value
    me.shared.db.execute(f"UPDATE person SET visits = ? WHERE {condition}", visits + 1)
    me.shared.db.execute("INSERT INTO visit VALUES (?)", me.name)


@pytest.mark.slow
@pytest.mark.parametrize(
    "database",
    [
        sqlite,
        pytest.param(postgres, marks=pytest.mark.needs("postgresql")),
        pytest.param(mariadb, marks=pytest.mark.needs("mariadb")),
    ],
)
@pytest.mark.parametrize("given", ["Mary", "Mary Ann"])
def test_a_lost_update_is_found_if_composite_keys_contain_spaces(database, given):
    def setup(lab):
        lab.shared.db = database(
            "CREATE TABLE person (given VARCHAR(9), family VARCHAR(9), visits INT,"
            " PRIMARY KEY (given, family))",
            "INSERT INTO person VALUES ('Mary', 'Ann Lee', 0), ('Mary Ann', 'Lee', 0)",
            LOG,
        )

    def worker(me):
        increment(me, f"given = '{given}'")

    assert explore(worker, setup=setup, check=serializable_outcome).verdict == "violated"


def test_different_composite_keys_get_different_names():
    texts = ["".join(word) for size in range(4) for word in itertools.product("a '", repeat=size)]
    table = Table("person", ("given", "family"), (0, 1), ())
    names = {row_key(table, (1, *key)) for key in itertools.product(texts, repeat=2)}
    assert len(names) == len(texts) ** 2


@pytest.mark.parametrize("rows", ["(NULL, 1, 0), (NULL, 2, 0)", "(7, 1, 0), ('7', 2, 0)"])
def test_sqlite_rows_whose_keys_read_the_same_give_undecided(rows):
    def setup(lab):
        table = "CREATE TABLE person (id PRIMARY KEY, team INT, visits INT)"
        lab.shared.db = sqlite(table, f"INSERT INTO person VALUES {rows}", LOG)

    result = explore(lambda me: increment(me, "team = 1"), setup=setup, check=serializable_outcome)
    assert result.verdict == "undecided"
    assert 'both named "person ' in str(result)


def test_redis_keys_that_read_the_same_give_undecided():
    def worker(me):
        me.redis.mset({b"key\xff": 1, rb"key\xff": 2})

    result = explore(worker, check=serializable_outcome)
    assert result.verdict == "undecided"
    assert "both named" in str(result)
