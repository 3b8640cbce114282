"""Decide whether a statement uses a trigger, a routine, an event or a view that cannot be modelled.

Code inside the server has steps that no schedule covers. It is no obstacle until it is used.
"""

from collections.abc import Collection
from dataclasses import dataclass, field
from typing import NamedTuple

from locklab.engine.model.errors import NotModelled
from locklab.sql import Statement, parse
from locklab.stores.mysql.dialect import NAMED_LOCK_FUNCTIONS, nondeterministic_calls
from locklab.stores.single_database import without_qualifiers

_KINDS = ("trigger", "function", "procedure", "event", "view")
_DATA_VERBS = {"SELECT", "WITH", "VALUES", "DO", "INSERT", "REPLACE", "UPDATE", "DELETE"}


class StoredObject(NamedTuple):
    """Names are in lower case.

    Attributes:
        tables: a trigger's table, or all names in the definition of another object.
        operation: what fires a trigger: "insert", "update" or "delete".
        problem: a clause that says why it was not created, if it was not.
    """

    kind: str
    name: str
    tables: frozenset[str] = frozenset()
    operation: str = ""
    problem: str = ""

    def is_named_in(self, names: set[str]) -> bool:
        """Whether a statement with these names could use it. This saves parsing most of them."""
        return (
            bool(self.tables & names) if self.kind in ("trigger", "event") else self.name in names
        )

    def __str__(self) -> str:
        return f"the {self.kind} {self.name}"


def without_definer(statement: Statement) -> Statement:
    """Remove a DEFINER clause, because the account does not exist on the scratch server."""
    words, stop = statement.words, _kind_index(statement)
    if stop and words[stop - 3 : stop - 1] == ("sql", "security"):
        stop -= 3
    for index in range(stop):
        if statement.starts_with("definer =", at=index):
            return parse(statement.rewrite([(index, stop, "")]), statement.dialect)
    return statement


def _kind_index(statement: Statement) -> int:
    """Return the position of a word such as TRIGGER in CREATE, ALTER or DROP, otherwise 0."""
    if statement.verb in ("CREATE", "ALTER", "DROP"):
        for index, word in enumerate(statement.words):
            if word in ("table", "tables", "index", "sequence", "database", "schema", "user", ";"):
                break
            if word in _KINDS and statement.words[index - 1] != "=":
                return index
    return 0


def stored_object_of(statement: Statement) -> StoredObject | None:
    """Return the object that a statement creates, alters or drops. None if it is malformed."""
    index = _kind_index(statement)
    if not index:
        return None
    words = statement.words
    kind, index = words[index], index + 1
    while statement.starts_with("if", "not", "exists", at=index):
        index += 1
    names = [
        token.name or token.text.strip('"').lower()
        for position, token in enumerate(statement.tokens[index:], start=index)
        if "." not in words[position : position + 2]
    ]
    match kind, statement.verb, names:
        case "trigger", "CREATE", [name, _, operation, "on", table, *_]:
            return StoredObject(kind, name, frozenset([table]), operation)
        case "trigger", "CREATE", _:
            return None
    return StoredObject(kind, names[0], frozenset(names[1:])) if names else None


@dataclass
class StoredCode:
    """Objects that must not be used, and the views through which they could be reached."""

    objects: list[StoredObject] = field(default_factory=list)
    views: dict[str, Statement] = field(default_factory=dict)
    other_databases: set[str] = field(default_factory=set)

    @property
    def functions(self) -> list[str]:
        return [item.name for item in self.objects if item.kind == "function"]

    def forget(self, stored: StoredObject) -> None:
        self.objects = [item for item in self.objects if str(item) != str(stored)]

    def resolve_events(self, tables: set[str]) -> None:
        """Find the tables that each event may use, directly or through routines and views."""
        for index, event in enumerate(self.objects):
            if event.kind == "event":
                names, size = set(event.tables), 0
                while size < len(names):
                    called = [item.tables for item in self.objects if item.name in names]
                    names, size = self.through_views(names.union(*called)), len(names)
                self.objects[index] = event._replace(tables=frozenset(names & tables))

    def reject_use(self, statement: Statement) -> None:
        """Raise `NotModelled` if a worker's statement uses stored code or another database."""
        self._reject_other_databases(statement)
        if not self.objects and not self.views:
            return
        if used := self.used_by(statement):
            if used.kind == "view":
                raise NotModelled(f'"{statement}" uses {used}, {used.problem}')
            relation = "uses a table of" if used.kind == "event" else "uses"
            raise NotModelled(
                f'"{statement}" {relation} {used}, and code that runs inside the server is not '
                f"modelled. If your program works without it, add DROP {used.kind.upper()} "
                f"{used.name} after the schema."
            )
        for name in sorted(self._tables(statement) & self.views.keys()):
            view = self.views[name]
            calls = [
                *view.clock_calls.values(),
                *nondeterministic_calls(view),
                *sorted(view.functions & NAMED_LOCK_FUNCTIONS),
            ]
            if calls:
                raise NotModelled(
                    f'"{statement}" uses the view {name}, whose call of {calls[0]} cannot be '
                    "replayed. Query the view's tables directly."
                )

    def _reject_other_databases(self, statement: Statement) -> None:
        names = self.through_views(statement.names)
        sources = [statement, *(self.views[name] for name in names & self.views.keys())]
        for database in sorted(names & self.other_databases):
            if any(without_qualifiers(source, [database]) != source.text for source in sources):
                raise NotModelled(
                    f'"{statement}" uses the database {database}, but only the default database '
                    "is compared and restored. Create and use the tables without a database name."
                )

    def used_by(self, statement: Statement) -> StoredObject | None:
        """Return an object that the statement may use, directly or through views."""
        if not self.objects:
            return None
        names = self.through_views(statement.names)
        candidates = (item for item in self.objects if item.is_named_in(names))
        return next((item for item in candidates if self._uses(statement, item)), None)

    def _uses(self, statement: Statement, item: StoredObject) -> bool:
        if item.kind == "procedure":
            return statement.contains("call") and item.name in statement.names
        if item.kind == "trigger":
            fires = statement.contains(item.operation) or statement.verb == "REPLACE"
            tables = self._tables(statement, written=True) if fires else set()
            return statement.contains("rename") or bool(item.tables & tables)
        tables = self._tables(statement)
        if item.kind == "function":
            views = (self.views[name] for name in tables & self.views.keys())
            return any(item.name in caller.functions for caller in (statement, *views))
        return item.name in tables if item.kind == "view" else bool(item.tables & tables)

    def _tables(self, statement: Statement, *, written: bool = False) -> set[str]:
        """Return a superset of the tables and views that the statement uses or writes."""
        if statement.verb not in _DATA_VERBS:
            has_query = statement.contains("select") and not written
            return self.through_views(statement.names if has_query else ())
        access = parse(statement.text, statement.dialect).access
        tables = access.tables_written if written else access.tables
        return self.through_views(statement.names if access.problem else tables)

    def through_views(self, names: Collection[str]) -> set[str]:
        """Add the names that occur in the definitions of the views among them."""
        reached = set(names).union(*(self.views[name].names for name in self.views.keys() & names))
        return reached if len(reached) == len(names) else self.through_views(reached)
