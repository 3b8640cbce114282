"""Reading the files that `--sql` names. No server is involved."""

import gzip
import itertools
from pathlib import Path

import pytest

from locklab.command import database
from locklab.command.database import load_database
from locklab.engine.model.errors import LabkitError
from locklab.sql.detection import detect_dialect
from locklab.stores import dump_limits, load_progress
from locklab.stores.sql_script import extract_statements

TRIGGER = "CREATE TRIGGER a BEFORE INSERT ON t FOR EACH ROW BEGIN IF NEW.end THEN DO 1; END IF; END"


@pytest.fixture
def read(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def read(files, *sources, dialect=None):
        for name, data in files.items():
            Path(name).parent.mkdir(parents=True, exist_ok=True)
            Path(name).write_bytes(data.encode() if isinstance(data, str) else data)
        return load_database(sources or list(files), None, dialect).statements

    return read


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (f"DELIMITER $$\n{TRIGGER}$$\ndelimiter ;\nDO '$$'", [TRIGGER, "DO '$$'"]),
        ("DELIMITER //\nUNLOCK TABLES; DO 1//", ["UNLOCK TABLES; DO 1"]),
        ("DO 1,\\\n2,\\\r\n\\N", ["DO 1, \n2, \r\n\\N"]),
        (f"{TRIGGER}; DO 2", [TRIGGER, "DO 2"]),
        ("/*M!999999\\- enable the sandbox mode */\n--it's\nuse shop\nDO 1--1", ["DO 1--1"]),
        ("-- migrate:up\nDO 1\n-- migrate:down\nDROP TABLE t;", ["DO 1"]),
        ("CREATE USER a; GRANT ALL ON b.* TO a; SELECT\nsource FROM t", ["SELECT\nsource FROM t"]),
        (
            r"SET sql_mode='NO_BACKSLASH_ESCAPES'; DO '\'; DO '#'",
            ["SET sql_mode='NO_BACKSLASH_ESCAPES'", r"DO '\'", "DO '#'"],
        ),
        (
            "CREATE SCHEMA a COLLATE = x; CREATE SCHEMA b COLLATE y; UPDATE `a`.a SET a.n = 'a.a'",
            ["ALTER DATABASE COLLATE x", "UPDATE a SET a.n = 'a.a'"],
        ),
    ],
)
def test_mysql_scripts(text, expected):
    assert list(extract_statements(text, "a.sql")) == expected


def test_a_file_of_skipped_statements_is_refused_after_a_copied_database(read, monkeypatch):
    copied = "postgresql", ("CREATE TABLE t (a INT)",)
    monkeypatch.setattr(database, "_copy_database", lambda *arguments: copied)
    files = {"owners.sql": "ALTER TABLE t OWNER TO forge;"}
    with pytest.raises(LabkitError, match="owners.sql contains no SQL statements"):
        read(files, "postgresql://localhost/shop", "owners.sql")


def test_copy_data_is_decoded_and_distinguishes_statements(read):
    script = b"SET client_encoding = 'LATIN1';\nCOPY t FROM stdin;\n%s\n\\.\nCREATE SCHEMA a;"
    copy, schema = read({"a": script % b"\\N\tK\xf6ln's; --"})
    assert (copy.copy_data, schema.location) == ("\\N\tKöln's; --\n", "a, line 5")
    assert read({"a": script % b"1"}) != (copy, schema)


def test_migrations_are_sorted_by_version_without_down_migrations(read):
    up = ["V1__a.sql", "V1.1__a.sql", "2/up.sql", "3_up.sql", "10_count_down.sql", "R__a.sql"]
    others = ["U1__a.sql", "2/down.sql", "3_down.sql", "4.down.sql", "._1.sql"]
    statements = read({f"m/{name}": "DO 1" for name in up + others}, "m")
    assert [Path(sql.file) for sql in statements] == [Path("m", name) for name in up]


def test_prisma_migrations_are_sorted_as_text(read):
    files = {"m/20250301120000_a/migration.sql": "DO 1", "m/20250302_b/migration.sql": "DO 2"}
    assert read(files, "m") == ("DO 1", "DO 2")


def test_a_missing_absolute_include_is_found_beside_the_file(read, tmp_path, capsys):
    assert read({"d/a": f"source {tmp_path}/absent/b", "d/b": "DO 1"}, "d/a") == ("DO 1",)
    assert "is included instead" in capsys.readouterr().err


def test_plpgsql_is_not_installed_again(read):
    script = "CREATE LANGUAGE plpgsql; CREATE PROCEDURAL LANGUAGE 'plpgsql'; CREATE LANGUAGE plperl"
    assert read({"a": script}) == ("CREATE LANGUAGE plperl",)


@pytest.mark.parametrize(("dialect", "line"), [("mysql", "source b;"), ("postgresql", r"\ir 'b'")])
def test_includes_and_later_files_are_read_in_order(read, dialect, line):
    files = {"d/a": f"DO 1;\n{line}\nDO 3", "d/b": "DO 2", "c.gz": gzip.compress(b"DO 4")}
    assert read(files, "d/a", "c.gz", dialect=dialect) == ("DO 1", "DO 2", "DO 3", "DO 4")


@pytest.mark.parametrize(
    ("data", "message"),
    [
        ("DO 1;\n\\! touch x", "a, line 2: shell commands are never executed"),
        ("system touch x", "shell commands"),
        ("\\set a `touch x`", "shell commands"),
        ("\\copy t from t.csv", "client command .* is not supported"),
        ("source a", "cycle"),
        ("source missing", "a, line 1: cannot include missing"),
        ("COPY t FROM stdin;\n1\n", "does not end with"),
        ("USE a; DROP TABLE t;\nUSE b; DROP TABLE t", r"several databases: a .*; b \(a, line 2\)"),
        ("USE a; CREATE TABLE t (n INT); DROP DATABASE a", "drops the database a"),
        pytest.param(gzip.compress(b"DO 1")[:-5], "damaged", id="truncated"),
        pytest.param("DO 1".encode("utf-16")[:-1], "damaged", id="half a character"),
        ("PGDMP", "pg_restore"),
    ],
)
def test_unusable_input_is_rejected(read, data, message):
    with pytest.raises(LabkitError, match=message):
        read({"a": data})


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_file_is_decoded(read, encoding):
    assert read({"a": "DO 1;\r\nDO 'Köln';".encode(encoding)}) == ("DO 1", "DO 'Köln'")


def test_other_bytes_are_kept_for_the_encoding_that_the_file_declares(read):
    assert read({"a": b"SET NAMES latin1; DO 'K\xf6ln'"})[-1] == "DO 'K\udcf6ln'"


def test_the_size_limit_covers_all_files_after_decompression(read, monkeypatch):
    monkeypatch.setattr(dump_limits, "MAX_BYTES", 1000)
    with pytest.raises(LabkitError, match="b.gz: the SQL exceeds the limit"):
        read({"a": " " * 600, "b.gz": gzip.compress(b" " * 600)})


def test_slow_work_reports_progress(read, monkeypatch, capsys):
    monkeypatch.setattr(load_progress, "monotonic", itertools.count(step=2).__next__)
    read({"a": "DO 1;\nDO 2;\nDO 3"})
    assert capsys.readouterr().err == "Reading a, line 2 ...\n"


@pytest.mark.parametrize(
    ("text", "dialect"),
    [
        ("-- MySQL dump 10.13\n-- Server version\t5.5.5-10.11.2-MariaDB", "mariadb"),
        ("-- Server version: 8.4.0", "mysql"),
        ("CREATE TABLE t (a TEXT) COLLATE=utf8mb4_0900_ai_ci", "mysql"),
        ("CREATE INDEX i ON t USING gin (a)", "postgresql"),
        ('CREATE TABLE "t" (a INT)', "postgresql"),
        ("CREATE TABLE t (id SERIAL, a TEXT DEFAULT 'jsonb') -- bytea", None),
    ],
)
def test_dialect_detection(text, dialect):
    assert detect_dialect([text]) == dialect


def test_a_file_can_drop_what_was_copied_from_a_url(read, monkeypatch):
    create, drop = "CREATE TABLE t (n int UNIQUE)", "ALTER TABLE t DROP CONSTRAINT t_n_key"
    monkeypatch.setattr("locklab.stores.postgresql.dump.dump_database", lambda *_: (create,))
    assert read({"a.sql": drop}, "postgresql://db.invalid/shop", "a.sql") == (create, drop)
