"""Read the loaded schema from the system catalogs, and derive what a statement can reach.

Statements are matched by unqualified lower-case names. If two schemas have a table of the same
name, a statement is assumed to reach both, and only their common unique keys count.
"""

import json
from collections import Counter, defaultdict
from collections.abc import Iterable
from typing import Any, NamedTuple

from locklab.sql import Statement
from locklab.stores.postgresql.backend import Backend
from locklab.stores.rows import Table
from locklab.stores.write_scope import WriteScope, reachable

_TABLES = """
SELECT n.nspname, c.relname, c.relkind = 'p', c.relkind = 'r' AND c.relhassubclass,
    ARRAY(SELECT json_build_array(attname, attgenerated = '') FROM pg_attribute
        WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped ORDER BY attnum),
    ARRAY(SELECT json_build_array(indisprimary, ARRAY(
            SELECT attname FROM unnest(indkey::int2[]) WITH ORDINALITY k (number, place)
            JOIN pg_attribute ON attrelid = c.oid AND attnum = number
            WHERE place <= indnkeyatts ORDER BY place))
        FROM pg_index WHERE indrelid = c.oid AND indisunique AND indisvalid AND indpred IS NULL
        AND 0 <> ALL (indkey::int2[]) ORDER BY indexrelid)
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE c.relkind IN ('r', 'p') AND NOT c.relispartition AND n.oid IN ({schemas}) ORDER BY c.oid
"""
_SEQUENCES = """
SELECT format('%s.%I', relnamespace::regnamespace, relname), ARRAY(
    SELECT relname FROM pg_class WHERE oid IN (
        SELECT refobjid FROM pg_depend
        WHERE classid = 'pg_class'::regclass AND objid = s.oid AND deptype = 'i'
        UNION SELECT adrelid FROM pg_depend JOIN pg_attrdef d ON d.oid = objid
        WHERE classid = 'pg_attrdef'::regclass AND refclassid = 'pg_class'::regclass
        AND refobjid = s.oid))
FROM pg_class s WHERE relkind = 'S' AND relnamespace IN ({schemas}) ORDER BY oid
"""
_LOCKABLE = """
SELECT relname, format('%s.%I', relnamespace::regnamespace, relname) FROM pg_class
WHERE relkind IN ('r', 'p', 'v') AND relnamespace IN ({schemas})
"""
#: Pairs of relations where a statement on the first also uses the second.
_PARTS = """
SELECT a.relname, b.relname FROM (
    SELECT inhparent, inhrelid FROM pg_inherits UNION SELECT inhrelid, inhparent FROM pg_inherits
    UNION SELECT ev_class, refobjid FROM pg_rewrite r JOIN pg_depend ON objid = r.oid
    WHERE classid = 'pg_rewrite'::regclass AND refclassid = 'pg_class'::regclass
) pair (whole, part) JOIN pg_class a ON a.oid = whole JOIN pg_class b ON b.oid = part
WHERE a.relkind IN ('r', 'p', 'v') AND a.relnamespace IN ({schemas})
"""
#: Any column can change a generated key.
_FOREIGN_KEYS = """
SELECT parent.relname, child.relname, confupdtype IN ('c', 'n', 'd'),
    confdeltype IN ('c', 'n', 'd'),
    ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = confrelid AND (attnum = ANY (confkey)
        OR EXISTS (SELECT FROM pg_attribute
            WHERE attrelid = confrelid AND attnum = ANY (confkey) AND attgenerated <> '')))
FROM pg_constraint JOIN pg_class parent ON parent.oid = confrelid
JOIN pg_class child ON child.oid = conrelid WHERE contype = 'f' AND connamespace IN ({schemas})
"""


def quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def schemas_query(schema: str) -> str:
    """A query for the OIDs of a workspace's schemas. With "public", it has the whole database."""
    condition = "!~ '^pg_|^information_schema$'" if schema == "public" else f"= '{schema}'"
    return f"SELECT oid FROM pg_namespace WHERE nspname {condition}"


def query_catalog(session: Backend, sql: str, schema: str) -> list[list[Any]]:
    """Run a query with `{schema}` and `{schemas}` filled in, and return Python values."""
    query = sql.format(schema=schema, schemas=schemas_query(schema))
    rows = session.run_sql(f"SELECT row_to_json(result) FROM ({query}) result")[0]
    return [[value for _, value in json.loads(str(row), object_pairs_hook=list)] for (row,) in rows]


class Layout(NamedTuple):
    """A table and its columns. A partitioned table includes the rows of its partitions.

    Attributes:
        name: the name in traces, which includes the schema only if it is ambiguous otherwise.
        bare_name: the name in a statement's `Access`.
        source: the table in a FROM clause, without the tables that inherit from it.
        writable, keys: the positions of the non-generated and of the primary key columns.
    """

    name: str
    bare_name: str
    source: str
    columns: tuple[str, ...]
    writable: tuple[int, ...]
    keys: tuple[int, ...]

    @property
    def qualified_name(self) -> str:
        return self.source.removeprefix("ONLY ")


class Catalog:
    """The tables and sequences of a workspace, and their dependencies.

    Attributes:
        keys: each table's unique keys.
        sequences: each sequence's qualified name, and the tables whose defaults use it.
    """

    def __init__(self, session: Backend, schema: str) -> None:
        self._lockable: dict[str, list[str]] = defaultdict(list)
        for name, qualified_name in query_catalog(session, _LOCKABLE, schema):
            self._lockable[name.lower()].append(qualified_name)
        self.tables: list[Layout] = []
        self.keys: dict[str, list[frozenset[str]]] = {}
        self._add_tables(query_catalog(session, _TABLES, schema), schema)
        self.sequences = {
            name: {table.lower() for table in tables}
            for name, tables in query_catalog(session, _SEQUENCES, schema)
        }
        self._scope = WriteScope(self._lockable)
        for whole, part in query_catalog(session, _PARTS, schema):
            self._scope.parts[whole.lower()].add(part.lower())
        self._referencing: dict[str, set[str]] = defaultdict(set)
        self._referenced_columns: dict[str, set[str]] = defaultdict(set)
        for parent, child, updates, deletes, columns in query_catalog(
            session, _FOREIGN_KEYS, schema
        ):
            self._referencing[parent.lower()].add(child.lower())
            if deletes:
                self._scope.on_delete[parent.lower()].add(child.lower())
            if updates:
                self._scope.on_update[parent.lower()].add(child.lower())
                self._referenced_columns[parent.lower()].update(map(str.lower, columns))

    def _add_tables(self, rows: list[list[Any]], default_schema: str) -> None:
        counts = Counter(name for _, name, *_ in rows)
        for schema, name, partitioned, inherited, columns, indexes in rows:
            names = tuple(column for column, _ in columns)
            primary_key = next((key for is_primary, key in indexes if is_primary), ())
            layout = Layout(
                name if counts[name] == 1 or schema == default_schema else f"{schema}.{name}",
                name.lower(),
                f"{'' if partitioned else 'ONLY '}{quoted(schema)}.{quoted(name)}",
                names,
                tuple(position for position, (_, writable) in enumerate(columns) if writable),
                tuple(map(names.index, primary_key)),
            )
            self.tables.append(layout)
            # A unique index does not cover the tables that inherit from its table.
            keys = [frozenset(map(str.lower, key)) for _, key in indexes if not inherited]
            earlier = self.keys.get(layout.bare_name, keys)
            self.keys[layout.bare_name] = [key for key in keys if key in earlier]

    def used_by(self, statement: Statement) -> set[str]:
        """The relations that a statement refers to, directly or through views and partitions."""
        access = statement.access
        return reachable(statement.names if access.problem else access.tables, self._scope.parts)

    def writes(self, statement: Statement) -> frozenset[str]:
        """The relations that a statement may change."""
        return self._scope.of(statement, may_change_keys=not self._keeps_keys(statement))

    def _keeps_keys(self, statement: Statement) -> bool:
        """Whether it is an UPDATE that cannot set off a foreign key action."""
        if statement.verb != "UPDATE" or statement.access.problem or statement.access.compound:
            return False
        columns = statement.access.assigned_columns
        return not any(
            name in self._scope.parts or columns & self._referenced_columns[name]
            for name in statement.access.tables_written
        )

    def advanced_by(self, statement: Statement) -> list[str]:
        """The sequences that a statement may change."""
        if statement.functions & {"nextval", "setval"}:
            return [*self.sequences]
        written = self.writes(statement) if statement.contains("insert", "default") else None
        if not written:
            return []
        # The catalogs do not record every use of a sequence, such as nextval('name'::text).
        return [name for name, tables in self.sequences.items() if tables & written or not tables]

    def with_referencing(self, names: Iterable[str]) -> set[str]:
        """Add the tables whose foreign keys refer to these, directly or indirectly."""
        return reachable(names, self._scope.parts, self._referencing)

    def read_locks(self, statement: Statement) -> set[str] | None:
        """The qualified names of the tables that a query locks, or None if that is uncertain."""
        matches = [self._lockable.get(name, []) for name in statement.access.tables]
        if (
            any(len(names) > 1 for names in matches)
            or statement.access.tables & self._scope.parts.keys()
        ):
            return None
        return {name for names in matches for name in names}

    def single_row_tables(self, tables: Iterable[Table]) -> set[str]:
        """The names under which a statement can find at most one row."""
        pairs = zip(self.tables, tables, strict=True)
        larger = {layout.bare_name for layout, table in pairs if len(table.rows) > 1}
        return self.keys.keys() - larger - self._scope.parts.keys()
