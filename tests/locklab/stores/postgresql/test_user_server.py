"""With LABKIT_POSTGRES_URL, nothing outside the scratch tables changes, whatever the role."""

import contextlib
import os
import sys
from urllib.parse import quote

import pytest
from psycopg.conninfo import conninfo_to_dict, make_conninfo

from lockcourse.bugs import named
from locklab import LabkitError, process
from locklab.engine.model.errors import NondeterminismError
from locklab.stores import postgres
from locklab.stores.postgresql import server as servers
from locklab.stores.postgresql import tables
from locklab.stores.postgresql.backend import Backend
from locklab.stores.postgresql.dump import dump_database
from locklab.stores.sql_script import extract_statements
from tests.locklab.servers.test_launcher import wait_until
from tests.locklab.stores.postgresql.test_schemas import check_restoring
from tests.locklab.stores.user_server import (
    TABLES,
    check_clock_agrees_with_python,
    exit_handlers,
    lock_and_subtract,
    outcome,
    run_process,
    search,
    withdraw,
    withdraw_locked,
)

pytestmark = [
    pytest.mark.server,
    pytest.mark.needs("postgresql"),
    pytest.mark.skipif(sys.platform == "win32", reason="uses Unix sockets and signals"),
    pytest.mark.slow,
]

APPLICATION = "ALTER TABLE sales.item OWNER TO me"
ROLES = {
    "superuser": "ALTER ROLE me SUPERUSER",
    "createrole": f"ALTER ROLE me CREATEROLE CREATEDB; {APPLICATION}",
    "createdb": f"ALTER ROLE me CREATEDB; {APPLICATION}",
    "minimal": "",
}
each_role = pytest.mark.parametrize("role", ROLES)


@pytest.fixture(scope="module")
def server():
    """A separate server that requires passwords, with real data in the database `shop`."""
    with pytest.MonkeyPatch.context() as patch, exit_handlers(patch, servers):
        patch.setattr(servers, "SOCKET_PATH_MAX", 0)
        server = servers._start_private_server()
        patch.undo()
        with contextlib.closing(Backend(server, "", "public")) as session:
            session.run_sql("CREATE DATABASE shop")
            session.run_sql("CREATE DATABASE archive")
        yield server


@pytest.fixture
def admin(server):
    with contextlib.closing(Backend(server, "shop", "public")) as session:
        session.run_sql("""
            CREATE ROLE me LOGIN PASSWORD 'secret'; CREATE SCHEMA sales;
            ALTER DATABASE shop OWNER TO me; ALTER DATABASE archive OWNER TO me;
            GRANT USAGE ON SCHEMA sales TO me; CREATE TABLE sales.item (id SERIAL PRIMARY KEY);
            INSERT INTO sales.item VALUES (1), (2), (3)
        """)
        yield session.run_sql
        session.run_sql("DROP SCHEMA sales CASCADE; REASSIGN OWNED BY me TO labkit; DROP ROLE me")


def snapshot(admin):
    return admin("""
        SELECT datname, datconnlimit FROM pg_database ORDER BY 1; TABLE pg_db_role_setting;
        SELECT rolname, rolpassword FROM pg_authid ORDER BY 1; TABLE pg_largeobject_metadata;
        SELECT nspname FROM pg_namespace ORDER BY 1; SELECT count(*) FROM pg_class;
        TABLE sales.item; TABLE sales.item_id_seq
    """)


@pytest.fixture
def log_in(server, admin, monkeypatch):
    """Use a role with the given privileges, and check afterwards that the server is unchanged."""

    def use(grants):
        if grants:
            admin(grants)
        url = make_conninfo(server.url, user="me", password="secret", dbname="shop")
        monkeypatch.setenv(servers.URL, url)

    monkeypatch.setattr(servers, "_running", {})
    before = snapshot(admin)
    with exit_handlers(monkeypatch, tables):
        yield use
    assert snapshot(admin) == before


@pytest.mark.parametrize(
    ("role", "name"),
    [
        ("createdb", "write-skew"),
        ("minimal", "rows-in-two-orders"),
        ("createrole", "locked-through-a-pool"),
    ],
)
def test_searches_give_the_same_results_as_on_a_private_server(log_in, role, name):
    log_in(ROLES[role])
    case = named(name)
    report = case.explore(case.buggy)
    assert (report.violating, report.schedules) == case.violation_counts


def test_only_several_waiters_for_one_row_make_a_pass_undecided(log_in):
    def lock_both(me):
        me.shared.db.execute("BEGIN")
        me.shared.db.execute("UPDATE account SET balance = balance + 1")
        me.shared.db.execute("COMMIT")

    def lock_own(me):
        me.shared.db.execute("UPDATE account SET balance = 0 WHERE id = ?", "BC".index(me.name) + 1)

    log_in(ROLES["createdb"])
    resource = postgres(*TABLES, "INSERT INTO account VALUES (2, 100)")
    assert search(resource, withdraw_locked).verdict == "holds within bounds"
    for_two_rows = search(resource, {"A": lock_both, "B": lock_own, "C": lock_own}, "ABC")
    assert for_two_rows.verdict == "holds within bounds"
    assert f"Unset {servers.URL}" in search(resource, lock_and_subtract, "ABC").undecided


def test_waiters_for_one_unique_key_race_too(log_in):
    def insert(me):
        me.shared.db.execute("BEGIN")
        me.shared.db.execute("INSERT INTO account VALUES (2, 0) ON CONFLICT DO NOTHING")
        me.shared.db.execute("ROLLBACK" if me.name == "A" else "COMMIT")

    log_in(ROLES["createdb"])
    assert f"Unset {servers.URL}" in search(postgres(*TABLES), insert, "ABC").undecided


def withdraw_in_a_transaction(me):
    me.shared.db.execute("BEGIN")
    withdraw(me)
    me.shared.db.execute("COMMIT")


def test_a_bug_is_found_although_waiters_race(log_in):
    log_in(ROLES["createdb"])
    assert search(postgres(*TABLES), withdraw_in_a_transaction, "ABC").verdict == "violated"


def test_a_failure_that_another_winner_does_not_repeat_is_undecided(log_in, monkeypatch):
    def differs(*_):
        raise NondeterminismError("The second time, C got the row.")

    log_in(ROLES["createdb"])
    monkeypatch.setattr("locklab.engine.bounded_search.confirm", differs)
    report = search(postgres(*TABLES), withdraw_in_a_transaction, "ABC")
    assert f"Unset {servers.URL}" in report.undecided


@each_role
def test_ordinary_schema_statements_load(log_in, role):
    log_in(ROLES[role])
    resource = postgres(
        "BEGIN",
        *TABLES,
        "COMMIT",
        "CREATE TYPE state AS ENUM ('open'); CREATE VIEW v AS TABLE account;",
        "CREATE TABLE log (id SERIAL, a INT REFERENCES account, at DATE DEFAULT now(), note TEXT)",
        "CREATE INDEX ON log (a); COMMENT ON TABLE log IS $$it's 100%$$; ANALYZE account",
    )
    assert search(resource, withdraw).violating == 4
    insert = "INSERT /* into */ INTO log (at, note) VALUES (NULL, $$put into$$)"
    assert "create tables" not in outcome(resource, insert)


@each_role
def test_a_schema_cannot_reach_outside(log_in, role):
    log_in(ROLES[role])
    for sql in (
        "DROP TABLE sales.item",
        "RESET SESSION AUTHORIZATION; SET ROLE me; TRUNCATE sales.item",
        "DROP DATABASE archive",
        "ALTER DATABASE shop CONNECTION LIMIT 50",
        "ALTER ROLE me PASSWORD 'changed'",
        "ALTER ROLE me SET work_mem = '1MB'; COMMIT",
        "DO 'BEGIN ALTER DATABASE archive RENAME TO other; END'",
        "CREATE ROLE other",
        "ALTER SYSTEM SET work_mem = '1MB'",
    ):
        with pytest.raises(LabkitError, match="statement 3.*fails"):
            postgres(*TABLES, sql).store()


def test_the_owner_of_a_database_cannot_leave_the_scratch_schema(log_in):
    log_in(ROLES["minimal"])
    for sql in (
        "CREATE TABLE public.item (id INT)",
        "ALTER TABLE account SET SCHEMA public",
        "CREATE SCHEMA other",
        "DROP SCHEMA public CASCADE",
        "COMMENT ON SCHEMA public IS 'changed'",
    ):
        with pytest.raises(LabkitError, match="it would change .*scratch tables"):
            postgres(*TABLES, sql).store()


@each_role
def test_a_python_worker_cannot_reach_outside(log_in, role):
    log_in(ROLES[role])
    denied = "permission denied" if role == "minimal" else "does not exist"
    for sql, error in {
        "DELETE FROM sales.item WHERE id = 1": denied,
        "SELECT nextval('sales.item_id_seq')": denied,
        "SELECT 1 INTO public.other": "create tables where",
        "EXPLAIN ANALYZE CREATE TABLE public.other AS SELECT 1": "create tables where",
        "SELECT lo_create(0)": "effects outside the tables",
    }.items():
        assert error in outcome(postgres(*TABLES), sql)


@pytest.mark.parametrize("role", ["superuser", "createdb"])
def test_an_external_program_cannot_reach_outside(log_in, role):
    log_in(ROLES[role])
    code = """if True:
        import os, psycopg
        db = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True)
        db.execute("UPDATE public.account SET balance = 0 WHERE id = 1")
        try:
            db.execute("DELETE FROM sales.item WHERE id = 1")
        except psycopg.Error as error:
            print(error)
    """
    program = process([sys.executable, "-c", code], database="db")
    result = search(postgres(*TABLES), program, workers="A")
    assert 'relation "sales.item" does not exist' in str(result)


@pytest.mark.parametrize(
    ("grants", "cause"),
    [
        (APPLICATION, "can change sales.item"),
        ("GRANT UPDATE (id) ON sales.item TO PUBLIC", "can change sales.item"),
        ("ALTER ROLE me NOINHERIT; GRANT pg_write_all_data TO me", "can change sales.item"),
        ("ALTER SCHEMA sales OWNER TO me", "can drop"),
        ("ALTER ROLE me CREATEDB; GRANT labkit TO me", "has server-wide privileges as labkit"),
        ("CREATE FUNCTION sales.f() RETURNS INT SECURITY DEFINER RETURN 1", "can call"),
    ],
)
def test_a_role_that_cannot_be_confined_is_rejected(log_in, grants, cause):
    log_in(grants)
    with pytest.raises(LabkitError, match=f"the account {cause}.*\n  CREATE ROLE"):
        postgres("DELETE FROM sales.item").store()


def test_a_superuser_is_rejected_if_the_temporary_role_cannot_log_in(log_in, admin, server):
    log_in(ROLES["superuser"])
    path = server.log.parent / "data/pg_hba.conf"
    original = path.read_text()

    def configure(rules):
        loaded = admin("SELECT pg_conf_load_time()")
        path.write_text(rules)
        admin("SELECT pg_reload_conf()")
        wait_until(lambda: admin("SELECT pg_conf_load_time()") != loaded)

    configure("host all me,labkit 127.0.0.1/32 scram-sha-256\n")
    try:
        with pytest.raises(LabkitError, match="no pg_hba.conf entry"):
            postgres(*TABLES).store()
    finally:
        configure(original)


def test_a_missing_privilege_is_reported(log_in):
    log_in("ALTER DATABASE shop OWNER TO labkit")
    with pytest.raises(LabkitError, match="GRANT CREATE ON DATABASE shop TO me;"):
        postgres(*TABLES).store()


@pytest.mark.parametrize("role", ["createrole", "minimal"])
def test_the_next_run_removes_what_a_killed_one_left_but_nothing_in_use(log_in, admin, role):
    log_in(ROLES[role])
    postgres(*TABLES).store()
    before = snapshot(admin)
    run_process("postgres", killed=True)
    assert snapshot(admin) != before
    wait_until(lambda: len(admin("SELECT pid FROM pg_locks WHERE locktype = 'advisory'")[0]) == 1)
    run_process("postgres", killed=False)
    assert snapshot(admin) == before


def test_copying_a_database_only_reads_it(server, admin, monkeypatch):
    monkeypatch.setenv(
        "PATH", str(next(iter(servers._find_installations().values()))), prepend=os.pathsep
    )
    address = conninfo_to_dict(server.url)
    url = f"postgresql://labkit:{quote(address['password'])}@127.0.0.1:{address['port']}/shop"
    before = admin("SELECT pg_current_snapshot()")  # Any write would use up a transaction ID.
    assert "INSERT INTO sales.item VALUES (3)" in dump_database(url, None)
    assert admin("SELECT pg_current_snapshot()") == before


def test_a_temporary_role_loads_and_restores_a_full_dump(log_in):
    log_in(ROLES["createrole"])
    check_restoring()


@pytest.mark.parametrize("role", ["createrole", "minimal"])
def test_copy_and_functions_are_confined(log_in, role):
    log_in(ROLES[role])

    def load(script):
        return postgres(*TABLES, *extract_statements(script, "a.sql", "postgresql")).store()

    assert "account 9" in load("COPY account FROM stdin;\n9\t1\n\\.\n").snapshot().contents()
    for script in (
        "COPY sales.item FROM stdin;\n9\n\\.\n",
        "CREATE FUNCTION f() RETURNS void LANGUAGE sql AS 'DELETE FROM sales.item'; SELECT f();",
    ):
        with pytest.raises(LabkitError, match="a.sql, line 1"):
            load(script)


def test_the_clock_agrees_with_python_in_any_time_zone(log_in, monkeypatch):
    monkeypatch.setenv("PGTZ", "America/New_York")  # like a server's default, for every connection
    log_in(ROLES["superuser"])
    check_clock_agrees_with_python(postgres, monkeypatch)
