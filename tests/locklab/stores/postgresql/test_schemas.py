"""Realistic schemas load and restore, and stored code is rejected only when a worker uses it."""

import pytest

from locklab import LabkitError, NotModelled, explore
from locklab.sql import POSTGRESQL
from locklab.stores import postgres
from locklab.stores.sql_commands import command, result
from locklab.stores.sql_script import extract_statements

pytestmark = [
    pytest.mark.server,
    pytest.mark.needs("postgresql"),
    pytest.mark.usefixtures("every_statement_runs"),
]

DUMP = """
SET transaction_timeout = 0;
SELECT pg_catalog.set_config('search_path', '', false);
ALTER TABLE ONLY public.line DROP CONSTRAINT line_fkey;
CREATE OR REPLACE VIEW public.stock AS SELECT NULL::integer AS id;
DROP SCHEMA public;
CREATE SCHEMA public;
CREATE SCHEMA audit AUTHORIZATION shop;
CREATE EXTENSION IF NOT EXISTS "uuid-ossp" WITH SCHEMA public;
CREATE EXTENSION citext;
CREATE TABLE line (id serial PRIMARY KEY, item int, code uuid DEFAULT public.uuid_generate_v4());
CREATE TABLE item (id int PRIMARY KEY, stock int, name citext, luck float DEFAULT random());
CREATE TABLE audit.item (id int) PARTITION BY RANGE (id);
CREATE TABLE audit.low PARTITION OF audit.item FOR VALUES FROM (0) TO (10);
COPY item (id, stock, name) FROM stdin;
1\t5\tit's; here
2\t5\t\\N
\\.
INSERT INTO line (item) VALUES (1), (2);
ALTER TABLE line ADD FOREIGN KEY (item) REFERENCES item ON DELETE CASCADE;
CREATE FUNCTION total() RETURNS bigint STABLE RETURN (SELECT sum(stock) FROM item);
CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NULL; END $$;
CREATE TRIGGER keep BEFORE DELETE ON line FOR EACH ROW WHEN (OLD.item = 2) EXECUTE FUNCTION keep();
CREATE RULE frozen AS ON UPDATE TO line DO INSTEAD NOTHING;
CREATE VIEW stock AS SELECT id, stock FROM item;
CREATE VIEW report AS SELECT total();
CREATE VIEW shuffled AS SELECT id FROM item ORDER BY random();
CREATE MATERIALIZED VIEW offer AS SELECT id FROM item;
CREATE UNIQUE INDEX ON offer (id);
ALTER DEFAULT PRIVILEGES FOR ROLE shop GRANT SELECT ON TABLES TO reports;
"""


def shop(script=DUMP):
    return postgres(*extract_statements(script, "shop.sql", "postgresql"))


def run(store, sql, session="lab"):
    reply = store.execute(command(sql, (), session, "db", dialect=POSTGRESQL), 0)
    return result(reply, lambda *error: RuntimeError(*error)).rows


def check_restoring():
    store = shop().store()
    start = store.snapshot()
    everything = "SELECT i::text FROM item i UNION ALL SELECT l::text FROM line l"
    rows = run(store, everything)
    for sql, changed in [
        *[("UPDATE stock SET stock = 0 WHERE id = 1", {"item 1"})] * 30,  # enough to reclaim space
        ("DELETE FROM item WHERE id = 1", {"item 1", "line 1"}),
        ("INSERT INTO audit.low VALUES (7)", {"audit.item 1"}),
    ]:
        run(store, sql)
        before, after = start.contents(), store.snapshot().contents()
        assert {
            name for name in {*before, *after} if before.get(name) != after.get(name)
        } == changed
        store.restore(start)
        assert run(store, everything) == rows


def test_writes_through_views_cascades_and_partitions_are_seen_and_undone():
    check_restoring()


@pytest.mark.parametrize(
    ("sql", "what"),
    [
        ("DELETE FROM item WHERE id = 2", "the trigger keep ON line"),
        ("UPDATE line SET item = 1", "the rule frozen"),
        ("SELECT * FROM report", "the function total"),
        ("SELECT * FROM shuffled", "random in the definition of shuffled"),
        ("INSERT INTO item (id) VALUES (3)", "random in the default of item.luck"),
    ],
)
def test_stored_code_is_rejected_when_it_is_used(sql, what):
    with pytest.raises(NotModelled, match=what):
        run(shop().store(), sql)


def test_generated_ids_belong_to_their_session_and_repeat_after_a_restore():
    store = shop().store()
    start, insert = store.snapshot(), "INSERT INTO line (item) VALUES (1) RETURNING code"
    first = run(store, insert, "A1")
    assert run(store, insert, "B1") != first
    inserted = store.snapshot()
    store.restore(start)
    with pytest.raises(RuntimeError, match="lastval is not yet defined"):
        run(store, "SELECT lastval()", "A1")
    assert run(store, insert, "A1") == first
    store.restore(inserted)
    assert run(store, "SELECT lastval(), currval('line_id_seq')", "A1") == [(3, 3)]
    assert run(store, "SELECT lastval()", "B1") == [(4,)]


def test_an_untouched_table_is_not_reread():
    store = shop("CREATE TABLE a (n int); CREATE TABLE b AS SELECT 1 AS n").store()
    untouched = store.snapshot().committed.tables[1]
    run(store, "INSERT INTO a SELECT n FROM b")
    assert store.snapshot().committed.tables[1] is untouched


@pytest.mark.parametrize(
    ("script", "error"),
    [
        ("CREATE EXTENSION absent;\nCREATE TABLE t (a shape)", "line 2.*not be created: absent"),
        ("CREATE\u00a0TABLE t (a int)", "invisible no-break space"),
        ("CREATE TABLE t (a int); COPY t FROM stdin;\n1\nx\n\\.\n", "COPY t, line 2, column a"),
        ("CREATE TABLE t (a int); COPY t FROM PROGRAM 'true'", "must not use files or programs"),
    ],
)
def test_a_load_error_gives_its_cause(script, error):
    with pytest.raises(LabkitError, match=error):
        shop(script).store()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("preamble", "outcomes"),
    [
        (["LOCK TABLE n"], {2}),
        (["LOCK n IN ROW EXCLUSIVE MODE"], {1, 2}),
        (["SELECT * FROM n", "LOCK TABLE n"], {1, 2, "40P01"}),
        (["SET TRANSACTION ISOLATION LEVEL REPEATABLE READ"], {1, 2, "40001"}),
    ],
)
def test_table_locks_and_isolation_levels_take_effect(preamble, outcomes):
    seen = set()

    def setup(lab):
        lab.shared.db = postgres("CREATE TABLE n AS SELECT 0 AS n")

    def increment(me):
        db = me.shared.db
        try:
            for sql in ("BEGIN", *preamble):
                db.execute(sql)
            db.execute("UPDATE n SET n = ?", db.execute("SELECT n FROM n").value + 1)
            db.execute("COMMIT")
        except db.OperationalError as error:
            seen.add(error.sqlstate)

    explore(
        increment,
        setup=setup,
        check=lambda lab: seen.add(lab.shared.db.execute("SELECT n FROM n").value),
    )
    assert seen - {0, 3} == outcomes  # The checker also tries no workers, and a third one.


@pytest.mark.parametrize(
    "code",
    [
        "COPY (SELECT 1) TO PROGRAM 'touch {}'",
        "COPY (SELECT 1) TO '{}'",
        "RESET SESSION AUTHORIZATION; RESET ROLE; COPY (SELECT 1) TO '{}'",
    ],
)
def test_a_schema_cannot_run_programs_or_write_files(code, tmp_path):
    # The message shows that the server's privilege check failed, not the file system's.
    with pytest.raises(LabkitError, match=r"line 1.* to COPY to.*as a superuser"):
        shop(f"DO $$ BEGIN {code.format(tmp_path / 'marker')}; END $$").store()
    assert not (tmp_path / "marker").exists()


def test_restores_and_workers_do_not_run_a_schemas_code_as_a_superuser():
    check = "CHECK (current_setting('is_superuser') = 'off')"
    store = shop(f"CREATE TABLE t (n int {check}); INSERT INTO t VALUES (1)").store()
    start = store.snapshot()
    run(store, "UPDATE t SET n = 2")
    store.restore(start)
    assert len(run(store, "SELECT n FROM t WHERE n = 1")) == 1


def test_harmless_statements_that_need_a_superuser_still_load():
    store = shop("""
        CREATE EXTENSION earthdistance WITH SCHEMA public CASCADE;
        CREATE EXTENSION postgres_fdw;
        CREATE SERVER archive FOREIGN DATA WRAPPER postgres_fdw;
        CREATE FOREIGN TABLE old_place (id int) SERVER archive;
        CREATE EVENT TRIGGER audit ON ddl_command_end EXECUTE FUNCTION audit();
        CREATE TABLE place (id int PRIMARY KEY, parent int REFERENCES place, location earth);
        ALTER TABLE public.place DISABLE TRIGGER ALL;
        INSERT INTO place VALUES (1, 2);
        INSERT INTO place VALUES (2, 1);
        ALTER TABLE public.place ENABLE TRIGGER ALL;
    """).store()
    with pytest.raises(RuntimeError, match="ForeignKeyViolation"):
        run(store, "INSERT INTO place VALUES (3, 4)")


def test_dropping_the_scratch_schema_is_explained():
    with pytest.raises(LabkitError, match="Remove DROP SCHEMA"):
        postgres("DROP SCHEMA public CASCADE").store()
