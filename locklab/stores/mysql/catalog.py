"""Read the definitions of a database's tables, and the dependencies between them.

Triggers and routines play no part, because `stored_code` rejects the statements that use them.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from locklab.sql import MYSQL, Statement, outline
from locklab.stores.mysql.backend import Backend
from locklab.stores.mysql.dialect import quoted
from locklab.stores.write_scope import WriteScope, reachable

_TABLES = """
SELECT table_name, table_type, engine FROM information_schema.tables
WHERE table_schema = DATABASE() AND table_type IN ('BASE TABLE', 'SYSTEM VERSIONED')
ORDER BY table_name;
SELECT table_name, column_name, column_type, LOWER(extra), LOWER(COALESCE(column_default, ''))
FROM information_schema.columns WHERE table_schema = DATABASE() ORDER BY ordinal_position;
SELECT table_name, index_name, COALESCE(column_name /*!80013 , expression */), non_unique
FROM information_schema.statistics
WHERE table_schema = DATABASE() ORDER BY index_name, seq_in_index
"""
_DEPENDENCIES = """
SELECT referenced_table_name, table_name, update_rule, delete_rule
FROM information_schema.referential_constraints WHERE constraint_schema = DATABASE();
SELECT table_name, view_definition FROM information_schema.views WHERE table_schema = DATABASE()
"""


class Layout(NamedTuple):
    """A table definition.

    Attributes:
        create_sql: the output of SHOW CREATE TABLE.
        writable: the positions of the columns that are not generated.
        types: the column types, such as "int(11) unsigned".
        keys: the positions of the primary key columns.
        unique: the columns of each unique index, in lower case.
        indexed: the columns of all secondary indexes, in lower case.
        derived: the positions of the columns that are generated or have an ON UPDATE clause.
        timestamped: the positions of the columns that the server sets to the current time.
        is_versioned: whether it was created WITH SYSTEM VERSIONING.
        auto_increment: the name of the AUTO_INCREMENT column, or "".
    """

    name: str
    create_sql: str
    columns: tuple[str, ...]
    writable: tuple[int, ...]
    types: tuple[str, ...]
    keys: tuple[int, ...]
    unique: tuple[frozenset[str], ...]
    indexed: frozenset[str]
    derived: tuple[int, ...] = ()
    timestamped: tuple[int, ...] = ()
    engine: str = "InnoDB"
    is_versioned: bool = False
    auto_increment: str = ""

    @property
    def in_any_index(self) -> list[int]:
        """The positions of the columns in the primary key or a secondary index."""
        columns = enumerate(self.columns)
        return [n for n, column in columns if n in self.keys or column.lower() in self.indexed]


class Writes(NamedTuple):
    """The tables that a statement may change, and whether it leaves all index entries in place."""

    tables: frozenset[str]
    in_place: bool


class Catalog:
    """The schema of the session's current database. `keys` has each table's unique keys."""

    def __init__(self, session: Backend, layouts: tuple[Layout, ...] | None = None) -> None:
        self.layouts = _read_layouts(session) if layouts is None else layouts
        self.keys = {layout.name.lower(): list(layout.unique) for layout in self.layouts}
        foreign_keys, views = session.run_sql(_DEPENDENCIES)
        self._scope = _write_scope(self.layouts, foreign_keys, views)
        self._innodb = {each.name.lower() for each in self.layouts if each.engine == "InnoDB"}
        self._linked: defaultdict[str, set[str]] = defaultdict(set)
        self._parents: defaultdict[str, set[str]] = defaultdict(set)
        for parent, child, *_ in foreign_keys:
            self._parents[child.lower()].add(parent.lower())
            self._linked[parent.lower()].add(child.lower())
            self._linked[child.lower()].add(parent.lower())
        self._writes: dict[str, Writes] = {}

    def writes(self, statement: Statement) -> Writes:
        if statement.text not in self._writes:
            in_place = self._updates_in_place(statement)
            names = self._scope.of(statement, may_change_keys=not in_place)
            tables = frozenset(each.name for each in self.layouts if each.name.lower() in names)
            self._writes[statement.text] = Writes(tables, in_place)
        return self._writes[statement.text]

    def related_tables(self, statement: Statement) -> frozenset[str] | None:
        """Return the tables that it may read or lock, apart from its `checked_parents`.

        Return None unless it names only InnoDB tables.
        """
        access = statement.access
        if access.problem or not access.tables <= self._innodb:
            return None
        if statement.verb == "SELECT" or only_inserts(statement) or self.writes(statement).in_place:
            return access.tables
        return frozenset(reachable(access.tables, self._linked))

    def checked_parents(self, statement: Statement) -> frozenset[str]:
        """Return the tables in which a plain INSERT takes shared locks to check foreign keys."""
        target = statement.access.target
        return frozenset(self._parents[target] if target and only_inserts(statement) else ())

    def _updates_in_place(self, statement: Statement) -> bool:
        if statement.verb != "UPDATE" or statement.names & self._scope.opaque:
            return False
        access = statement.access
        targets = [layout for layout in self.layouts if layout.name.lower() == access.target]
        if access.problem or access.compound or len(targets) != 1:
            return False
        (layout,) = targets
        return not any(
            position in layout.derived
            or layout.columns[position].lower() in access.assigned_columns
            for position in layout.in_any_index
        )


def only_inserts(statement: Statement) -> bool:
    """Whether it is an INSERT that cannot change or replace an existing row."""
    return statement.verb == "INSERT" and not statement.contains("update")


def _grouped(rows: Iterable[Sequence[Any]]) -> defaultdict[str, list[Any]]:
    """Group rows by their first column."""
    groups: defaultdict[str, list[Any]] = defaultdict(list)
    for name, *rest in rows:
        groups[name].append(rest)
    return groups


def _read_layouts(session: Backend) -> tuple[Layout, ...]:
    tables, *details = session.run_sql(_TABLES)
    columns, indexes = map(_grouped, details)
    return tuple(
        _layout(session, name, columns[name], indexes[name])._replace(
            engine=engine,
            is_versioned=kind == "SYSTEM VERSIONED",
        )
        for name, kind, engine in tables
    )


def _layout(session: Backend, name: str, column_rows: list[Any], index_rows: list[Any]) -> Layout:
    columns, types, extras, defaults = zip(*(map(str, row) for row in column_rows), strict=True)
    positions, indexes = range(len(columns)), _grouped(index_rows)
    generated = {n for n in positions if " generated" in extras[n]}
    return Layout(
        name,
        create_sql=str(session.run_sql(f"SHOW CREATE TABLE {quoted(name)}")[0][0][1]),
        columns=columns,
        writable=tuple(n for n in positions if n not in generated),
        types=types,
        # System versioning adds a hidden column to the primary key.
        keys=tuple(columns.index(key) for key, _ in indexes.get("PRIMARY", ()) if key in columns),
        unique=tuple(
            frozenset(member.lower() for member, _ in members)
            for members in indexes.values()
            if not int(members[0][1])
        ),
        indexed=frozenset(
            column.lower()
            for index, member, _ in index_rows
            if index != "PRIMARY"
            for column in columns
            if column == member or quoted(column) in member  # a functional index's expression
        ),
        derived=tuple(n for n in positions if n in generated or "on update" in extras[n]),
        timestamped=tuple(n for n in positions if "current_timestamp" in defaults[n] + extras[n]),
        auto_increment=next((columns[n] for n in positions if "auto_increment" in extras[n]), ""),
    )


def _write_scope(
    layouts: Sequence[Layout], foreign_keys: Iterable[Any], views: Iterable[Any]
) -> WriteScope:
    scope = WriteScope(layout.name.lower() for layout in layouts)
    for parent, child, *rules in foreign_keys:
        for paths, rule in zip((scope.on_update, scope.on_delete), rules, strict=True):
            if rule not in ("RESTRICT", "NO ACTION"):
                paths[parent.lower()].add(child.lower())
    for name, definition in views:
        scope.parts[name.lower()] |= outline(definition, MYSQL).names
        if not definition:  # the account may not read it
            scope.opaque.add(name.lower())
    for layout in layouts:
        if layout.engine.upper() == "MRG_MYISAM":  # shares its rows with the tables that it lists
            scope.opaque |= outline(layout.create_sql, MYSQL).names & scope.tables
    return scope
