"""Locks and transactions on a database connection that outlives its request."""

import pytest

from locklab import explore, request, serializable_outcome
from locklab.stores import mariadb, postgres

pytestmark = [pytest.mark.needs("php", "virtual-time"), pytest.mark.slow]

TABLES = "CREATE TABLE item (id INT PRIMARY KEY, sold INT)", "INSERT INTO item VALUES (1, 0)"
CONNECT = """<?php
$address = getenv('DB_HOST') . ';port=' . getenv('DB_PORT') . ';dbname=' . getenv('DB_DATABASE');
$db = new PDO("%s:host=$address", 'root', '', [PDO::ATTR_PERSISTENT => %s]);
"""
SELL = "UPDATE item SET sold = sold + 1 WHERE id = 1"
SERVERS = {
    "mariadb": (mariadb, "mysql", "SELECT GET_LOCK('item', 5)", "SELECT RELEASE_LOCK('item')"),
    "postgresql": (postgres, "pgsql", "SELECT pg_advisory_lock(1)", "SELECT pg_advisory_unlock(1)"),
}


@pytest.fixture
def search(tmp_path):
    """Return a function that checks two requests to a front controller with this code."""

    def run(code, database):
        def setup(lab):
            lab.shared.db = database(*TABLES)

        (tmp_path / "index.php").write_text(code)
        worker = request(tmp_path / "index.php", "POST /buy", database="db")
        return explore(worker, setup=setup, check=serializable_outcome, pauses=0, first=True)

    return run


def queries(*statements):
    return "".join(f'$db->query("{sql}")->fetchAll();' for sql in statements)


@pytest.mark.parametrize(
    "server", [pytest.param(name, marks=pytest.mark.needs(name)) for name in SERVERS]
)
def test_a_lock_that_outlives_the_request_rules_out_holds(search, server):
    database, driver, lock, unlock = SERVERS[server]
    persistent, closed = CONNECT % (driver, "true"), CONNECT % (driver, "false")
    leaked = search(persistent + queries(lock, lock, SELL, unlock), database)  # they are counted
    assert leaked.verdict == "undecided"
    assert f'a session lock, last requested by "{lock}"' in leaked.undecided
    released = persistent + queries(lock, SELL, unlock) + "$db->beginTransaction();"  # PDO ends it
    for code in (released, closed + queries(lock, SELL)):
        assert search(code, database).verdict == "holds within bounds"


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    ("write", "verdict"),
    [(SELL, "undecided"), ("UPDATE item SET sold = $sold + 1 WHERE id = 1", "violated")],
    ids=["atomic", "a race"],
)
def test_a_transaction_that_outlives_the_request_hides_no_violation(search, write, verdict):
    code = f"""<?php
    $db = new mysqli('p:' . getenv('DB_HOST'), 'root', '', 'shop', getenv('DB_PORT'));
    $sold = $db->query('SELECT sold FROM item')->fetch_row()[0];
    $db->query("{write}");
    $db->begin_transaction();"""
    result = search(code, mariadb)
    assert result.verdict == verdict
    assert verdict == "violated" or "an open transaction, whose last" in result.undecided


@pytest.mark.needs("mariadb")
def test_closing_a_connection_releases_its_lock_before_the_next_command(search):
    redis = "$r = new Redis(); $r->connect(getenv('REDIS_HOST'), getenv('REDIS_PORT'));"
    code = f"""<?php {redis} $r->ping(); ?>{CONNECT % ("mysql", "false")}
    {queries("SELECT GET_LOCK('n', 5)")} $n = $r->get('n'); $db = null; $r->set('n', $n + 1);"""
    assert search(code, mariadb).verdict == "violated"
