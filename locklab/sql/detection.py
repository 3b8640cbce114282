"""Detect the database server that SQL files were written for."""

from collections.abc import Sequence

from locklab.sql.statement import outline
from locklab.sql.tokens import MYSQL, Kind, tokenize

_SAMPLE_CHARACTERS = 100_000
_MYSQL_PHRASES = ("auto_increment", ") engine", "unsigned", "tinyint", "on duplicate key")
_POSTGRESQL_PHRASES = (
    *("jsonb", "bytea", "bigserial", "timestamptz", "with time zone", "without time zone", ": :"),
    *("create extension", "create type", "create domain", "pg_catalog .", "set search_path"),
    *("from stdin", "as identity", "on conflict", "plpgsql", "gen_random_uuid (", "[ ]"),
    *("\\ i", "\\ ir", "\\ connect", "\\ set", "create table ?", "create table if not exists ?"),
    *("nextval ( ?", "comment on table", "comment on column", "materialized view", "deferrable"),
    *("tsvector", "smallserial", "using gin", "using gist", "using brin", "index concurrently"),
    *("returns trigger", "returns setof", "returns void", ") inherits (", "unlogged table"),
)


def detect_dialect(texts: Sequence[str]) -> str | None:
    """Return "postgresql", "mysql" or "mariadb", or None if the start of the files is ambiguous."""
    sample = "\n".join(text[:_SAMPLE_CHARACTERS] for text in texts)[: 2 * _SAMPLE_CHARACTERS]
    has_mysql_syntax = False
    for token in tokenize(sample, MYSQL, fold_rows=True):
        has_mysql_syntax |= token.kind in (Kind.VERSION_MARK, Kind.QUOTED_NAME)
        if token.kind is Kind.COMMENT and (dialect := _from_header(token.text.lower())):
            return dialect
    code = outline(sample, MYSQL)
    if any("_uca1400_" in name for name in code.names):
        return "mariadb"
    if any(name.startswith("utf8mb4_") and "_0900_" in name for name in code.names):
        return "mysql"
    if has_mysql_syntax or code.contains(*_MYSQL_PHRASES) or "sql_mode" in code.names:
        return None
    return "postgresql" if code.contains(*_POSTGRESQL_PHRASES) else None


def _from_header(comment: str) -> str | None:
    """Either client can dump either server, so only the server's version is conclusive."""
    comment = comment.lstrip("-# ")
    if comment.startswith("postgresql database"):
        return "postgresql"
    if comment.startswith("server version"):
        return "mariadb" if "mariadb" in comment else "mysql"
    return None
