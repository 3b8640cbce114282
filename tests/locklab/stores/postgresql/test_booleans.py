"""True and False are numbers only where PostgreSQL would reject a boolean."""

import pytest

from locklab import explore
from locklab.stores.postgresql.booleans import Booleans
from locklab.stores.sql_commands import command, encode_error
from tests.locklab.stores.everyday import PGLITE, POSTGRES, declaring, on, run

TABLES = (
    "CREATE TABLE t (id SERIAL PRIMARY KEY, n INT, flag BOOLEAN, note TEXT, data JSONB)",
    "INSERT INTO t (n) VALUES (0)",
)


@on(POSTGRES, PGLITE)
def test_a_boolean_suits_a_number_without_disturbing_the_transaction(database):
    def body(db, me):
        db.execute("BEGIN")
        db.execute("INSERT INTO t (n, flag) SELECT ?, ?", True, False)
        db.execute("INSERT INTO t (n, flag, note) VALUES (?, ?, ?)", False, True, True)
        db.execute("UPDATE t SET n = COALESCE(?, n) WHERE id = 1 AND n = ?", True, False)
        db.execute("COMMIT")
        return db.execute("SELECT id, n, flag, note FROM t ORDER BY id").rows

    expected = [(1, 1, None, None), (2, 1, False, None), (3, 0, True, "true")]
    assert repr(run(database, body, TABLES)) == repr(expected)


@on(POSTGRES, PGLITE)
def test_a_boolean_keeps_its_type_and_its_errors_elsewhere(database):
    def body(db, me):
        with pytest.raises(db.ProgrammingError, match="jsonb but expression is of type boolean"):
            db.execute("UPDATE t SET data = ?", True)
        with pytest.raises(db.ProgrammingError, match="text = boolean"):
            db.execute("SELECT id FROM t WHERE note = ?", True)
        sql = "SELECT ?, ? AND n = 0, COALESCE(?, flag), to_jsonb(?), CAST(? AS TEXT) FROM t"
        return db.execute(sql, [True] * 5).rows

    assert repr(run(database, body, TABLES)) == repr([(True, True, True, "true", "true")])


@on(POSTGRES, PGLITE)
def test_a_race_on_a_numeric_flag_is_found_and_its_fix_passes(database):
    def claim(clause):
        def worker(me):
            db = me.shared.db
            db.execute("BEGIN")
            if db.execute(f"SELECT id FROM t WHERE id = 1 AND n = ? {clause}", False).rows:
                db.execute("UPDATE t SET n = ? WHERE id = 1", True)
                me.redis.incr("claims")
            db.execute("COMMIT")

        return worker

    def once(lab):
        return None if lab.redis.get("claims") == "1" else "not claimed once"

    with declaring(database, TABLES) as setup:
        assert explore(claim(""), setup=setup, check=once).counterexample
        assert (
            explore(claim("FOR UPDATE"), setup=setup, check=once).verdict == "holds within bounds"
        )


def test_the_server_is_asked_once_for_each_statement_with_a_boolean_and_each_set_of_types():
    booleans, asked = Booleans(), []

    def run_alone(argv):
        asked.append(argv[2:4])
        return encode_error("InvalidDatetimeFormat", "22007", "invalid input syntax")

    for values in [(1, 2), (True, 2), (False, 3), (True, "a")]:
        (argv,) = command("SELECT ?, ?", values, "A1", "db").argvs
        assert booleans.convert(argv, run_alone) == argv
    assert asked == [(b"t1", b"i2"), (b"t1", b"sa")]
