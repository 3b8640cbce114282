"""Server-side cursors behave as on a real server, or are refused."""

import sys

import psycopg
import pytest

from locklab import explore, process, serializable
from locklab.engine.model.errors import NotModelled
from locklab.programs.proxies.postgresql_proxy import Proxy
from locklab.stores import postgres
from locklab.stores.postgresql.protocol import cstring, message
from tests.locklab.stores.plain import Plain

pytestmark = [pytest.mark.needs("postgresql"), pytest.mark.usefixtures("every_statement_runs")]
TABLES = "CREATE TABLE t (n INT)", "INSERT INTO t VALUES (1), (2), (3), (4)"
DECLARE = "DECLARE c CURSOR FOR SELECT n FROM t"
HOLD = "DECLARE c CURSOR WITH HOLD FOR SELECT n FROM t"


@pytest.fixture(scope="module")
def database():
    resource = postgres(*TABLES)
    store = resource.store()
    yield store, store.snapshot()
    store.close()


@pytest.fixture
def send(database):
    """Return a function that sends one query through the proxy, and returns its raw response."""
    store, initial = database
    store.restore(initial)
    proxy = Proxy(lambda command: store.execute(command, 0), "A1", "db", store.reference, [])
    proxy.respond(message(b"", b"\0\3\0\0", b"user\0me\0\0"))
    return lambda sql: proxy.respond(message(b"Q", cstring(sql)))


@pytest.mark.parametrize(
    "script",
    [
        f"BEGIN; {DECLARE}; DELETE FROM t; FETCH c; MOVE 1 IN c; FETCH FORWARD 9 FROM c; FETCH c",
        f"BEGIN; {HOLD}; FETCH NEXT FROM C; COMMIT; BEGIN; ROLLBACK; FETCH ALL c; CLOSE c; {HOLD}",
        f"BEGIN; {DECLARE}; SAVEPOINT s; FETCH c; SELECT n / 0 FROM t; FETCH c; ROLLBACK TO s; "
        "FETCH c; CLOSE ALL",
        f"{DECLARE}; {HOLD}_missing; BEGIN; {DECLARE}_missing; {DECLARE}",
    ],
    ids=["insensitive", "held", "savepoint", "errors"],
)
def test_responses_match_a_real_server(send, script):
    with Plain(TABLES) as plain, plain.connect() as real:
        for sql in script.split("; "):
            response = send(sql)
            try:
                cursor = real.execute(sql)
            except psycopg.Error as error:
                assert b"C" + cstring(error.sqlstate) in response, sql
                continue
            rows = cursor.fetchall() if cursor.description else []
            data = b"".join(message(b"D", b"\0\1\0\0\0\1%d" % n) for (n,) in rows)
            assert data + message(b"C", cstring(cursor.statusmessage)) in response, sql
            assert response.count(b"D\0\0\0\x0b") == len(rows), sql


@pytest.mark.parametrize(
    ("script", "reason"),
    [
        (f"BEGIN; {DECLARE} FOR UPDATE", "locks rows"),
        (f"{HOLD} FOR UPDATE", "locks rows"),
        (f"BEGIN; {DECLARE} WHERE pg_try_advisory_lock(n)", "volatile function"),
        (f"BEGIN; {DECLARE} WHERE 1 / (4 - n) >= 0", "division by zero"),
        (f"BEGIN ISOLATION LEVEL SERIALIZABLE; {DECLARE}", "SERIALIZABLE"),
        (f"SET default_transaction_isolation = serializable; BEGIN; {DECLARE}", "SERIALIZABLE"),
        (f"{HOLD}; FETCH PRIOR FROM c", "other than forward"),
        (f"BEGIN; {DECLARE}; COMMIT; FETCH c", "is closed"),
        (f"BEGIN; {HOLD}; ROLLBACK; FETCH c", "is closed"),
        (f"BEGIN; SAVEPOINT s; {DECLARE}; ROLLBACK TO s; FETCH c", "is closed"),
        (f"{HOLD}; SET TimeZone = 'CET'; FETCH c", "before a SET"),
        (f"BEGIN; {DECLARE}; FETCH c; DELETE FROM t WHERE CURRENT OF c", "CURRENT OF is not"),
    ],
)
def test_what_depends_on_lazy_evaluation_is_refused(send, script, reason):
    *accepted, refused = script.split("; ")
    for sql in accepted:
        send(sql)
    with pytest.raises(NotModelled, match=reason):
        send(refused)


@pytest.mark.slow
def test_a_race_behind_a_named_cursor_of_psycopg_is_found():
    code = """
import os, psycopg
db = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True)
with db.cursor(name="Rows", withhold=True, binary=True) as cursor:
    taken = cursor.execute("SELECT n FROM t WHERE n > %s", [3]).fetchall()
if taken == [(4,)]:
    db.execute("INSERT INTO t VALUES (5)")
"""
    result = explore(
        process([sys.executable, "-c", code], database="db"),
        setup=lambda lab: setattr(lab.shared, "db", postgres(*TABLES)),
        check=serializable,
        pauses=0,
        first=True,
    )
    assert result.verdict == "violated"
