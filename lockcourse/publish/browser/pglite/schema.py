"""Load a resource's tables into PGlite, and find and lock rows by their primary keys.

PGlite holds one schema at a time. A `Schema` loads itself again if another has replaced it.
"""

from collections.abc import Iterable, Sequence
from typing import ClassVar, cast

from lockcourse.publish.browser.limits import CannotCheck
from lockcourse.publish.browser.pglite import connection
from locklab.sql import POSTGRESQL, Statement, outline
from locklab.sql.statement import literal
from locklab.stores.postgresql.catalog import Catalog, Layout, quoted
from locklab.stores.postgresql.committed import CommittedData
from locklab.stores.postgresql.generated_ids import UUID_FUNCTIONS
from locklab.stores.postgresql.loader import Loader
from locklab.stores.postgresql.server import PostgresServer
from locklab.stores.postgresql.stored_code import StoredCode
from locklab.stores.postgresql.tables import create_stop_triggers

NAME = "public"
#: Rows, each as its table and an SQL condition on its primary key.
Rows = tuple[tuple[str, str], ...]

_FEATURES = """
SELECT EXISTS (SELECT FROM pg_constraint WHERE condeferrable)
    OR EXISTS (SELECT FROM pg_class WHERE relpersistence = 't'),
    EXISTS (SELECT FROM pg_constraint WHERE contype = 'f');
SELECT lower(relname), count(*) FROM pg_index JOIN pg_class ON oid = indrelid
WHERE (indisunique OR indisexclusion) AND relnamespace <> 'pg_catalog'::regnamespace GROUP BY 1
"""


class Schema:
    """The tables that a list of statements creates.

    Attributes:
        initial: the data just after the tables were created.
        unique_indexes: how many unique and exclusion indexes each table has, if it has any.
    """

    _loaded: ClassVar[Schema | None] = None

    def __init__(self, statements: Sequence[str]) -> None:
        if any(outline(sql, POSTGRESQL).contains("create extension") for sql in statements):
            raise CannotCheck("Extensions need a real PostgreSQL server.")
        self._statements = statements
        self.session = connection.session()
        self._load()
        self.initial = self.data.initial

    def activate(self) -> None:
        """End every transaction, and make sure that these tables are the ones in PGlite."""
        if Schema._loaded is self:
            self.session.roll_back_all()
        else:
            self._load()

    def _load(self) -> None:
        Schema._loaded, session = None, self.session
        session.roll_back_all()
        session.run_sql("DISCARD TEMP; CHECKPOINT")  # PGlite never deletes old WAL by itself
        session.reset_session(NAME)
        Loader(session, NAME, None).load(self._statements, cast(PostgresServer, None), "")
        session.reset_session(NAME)
        [(cannot_prepare, has_foreign_keys)], indexes = session.run_sql(_FEATURES)
        if cannot_prepare == "t":
            raise CannotCheck(
                "Deferrable constraints and temporary tables need a real PostgreSQL server."
            )
        self.has_foreign_keys = has_foreign_keys == "t"
        self.unique_indexes = {table: int(str(count)) for table, count in indexes}
        self.catalog = Catalog(session, NAME)
        self.stored_code = StoredCode(session, NAME, self.catalog)
        create_stop_triggers(session, NAME)
        self.data = CommittedData(session, self.catalog, privileged=True)
        session.run_sql("SET lock_timeout = 1")
        Schema._loaded = self

    def uses_sequences(self, statement: Statement) -> bool:
        uses_uuids = statement.functions & UUID_FUNCTIONS.keys()
        return bool(uses_uuids or self.catalog.advanced_by(statement))

    def set_sequences(self, counters: Iterable[tuple[str, str]]) -> None:
        calls = (
            f"setval({literal(name)}, {value}, '{called}')"
            for name, (value, called) in zip(self.catalog.sequences, counters, strict=True)
        )
        self.session.run_sql(f"SELECT {', '.join(calls)}")

    def rows_locked_since(self, transaction_id: int) -> Rows:
        """Return the rows that later transactions have locked, even if those were rolled back."""
        condition = f"xmax::text::bigint > {transaction_id}"
        return tuple(row for table in self.catalog.tables for row in self._find(table, condition))

    def rows_locked_now(self, tables: Iterable[str]) -> Rows:
        """Return the rows that SKIP LOCKED would skip in these tables."""
        rows: list[tuple[str, str]] = []
        for table in self.catalog.tables:
            if table.bare_name in tables:
                unlocked = f"SELECT ctid FROM {table.source} FOR UPDATE SKIP LOCKED"
                rows += self._find(table, f"ctid NOT IN ({unlocked})")
        return tuple(rows)

    def lock(self, rows: Rows) -> int:
        """Lock those of the rows that no other transaction holds, and return their number."""
        selects = (
            f"SELECT FROM {table} WHERE {condition} FOR UPDATE SKIP LOCKED"
            for table, condition in rows
        )
        return sum(map(len, self.session.run_sql("; ".join(selects)))) if rows else 0

    def _find(self, table: Layout, condition: str) -> Rows:
        keys = ", ".join(quoted(table.columns[position]) for position in table.keys)
        rows = self.session.run_sql(f"SELECT {keys} FROM {table.source} WHERE {condition}")[0]
        if rows and not keys:
            raise CannotCheck(
                f"The table {table.name} has no primary key. Without one, only a real PostgreSQL "
                "server can keep track of its locked rows."
            )
        return tuple((table.source, f"({keys}) = ({', '.join(map(literal, row))})") for row in rows)
