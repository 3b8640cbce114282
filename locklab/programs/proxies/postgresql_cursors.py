"""The cursors that a program declares on one PostgreSQL connection.

Every PostgreSQL cursor is insensitive: it returns the rows of the snapshot that DECLARE took,
whatever any transaction writes later, including its own. DECLARE therefore runs as its query, and
FETCH hands out the stored rows.

In a transaction, the server evaluates the query only as far as the program has fetched. Running it
at once is the same only if nothing depends on when a row is evaluated, so these are refused:

* a query that locks rows, changes something, or reads a value that can differ by then;
* a query that fails, because the server might never have reached the offending row;
* SERIALIZABLE, where reading more rows takes more predicate locks and aborts more transactions.

Outside a transaction, DECLARE ... WITH HOLD evaluates the whole query at once, and the server
itself forbids only a locking clause.
"""

from dataclasses import dataclass
from typing import NamedTuple

from locklab.engine.model.errors import NotModelled
from locklab.sql import POSTGRESQL, Statement, parse
from locklab.stores.postgresql.generated_ids import SESSION_FUNCTIONS, UUID_FUNCTIONS
from locklab.stores.postgresql.protocol import Column, Reply, Row

_OPTIONS = {"asensitive", "insensitive", "no", "scroll", "cursor", "with", "without", "hold"}
#: Functions with a side effect, or whose value can change within a transaction.
_VOLATILE = {
    *SESSION_FUNCTIONS,
    *UUID_FUNCTIONS,
    *("nextval", "setval", "set_config", "current_setting"),
    *("clock_timestamp", "statement_timestamp"),
}
_ADVICE = "Send the query without a cursor. In Django, set DISABLE_SERVER_SIDE_CURSORS."


def refusal(statement: Statement, what: str) -> NotModelled:
    return NotModelled(f'"{statement}": {what} is not modelled. {_ADVICE}')


def _refuse_server_side_use(statement: Statement) -> None:
    """Refuse a statement that needs the server to know a cursor. Only the proxy does."""
    if "pg_cursors" in statement.names:
        raise refusal(statement, "listing the open cursors")
    if statement.contains("where current of"):
        raise refusal(statement, "WHERE CURRENT OF")


def _identifier(statement: Statement, index: int) -> str:
    """Return a name as the server does, which keeps its case only if it is quoted."""
    text = statement.tokens[index].text
    return text[1:-1].replace('""', '"') if text.startswith('"') else text.lower()


class Declaration(NamedTuple):
    """The parts of a DECLARE statement. `holds` stands for WITH HOLD."""

    name: str
    holds: bool
    query: Statement

    @classmethod
    def of(cls, statement: Statement) -> Declaration:
        words = statement.words
        end = next((index for index, word in enumerate(words[:-1]) if word == "for"), 0)
        options = words[2:end]
        if "cursor" not in options or not _OPTIONS.issuperset(options):
            raise refusal(statement, "this form of DECLARE")
        query = parse(statement.text[statement.tokens[end + 1].start :], POSTGRESQL)
        if query.access.tables_written or query.verb not in ("SELECT", "VALUES", "WITH"):
            raise refusal(statement, "a cursor for anything but a query")
        if query.access.locks:
            raise refusal(statement, "a cursor that locks rows")
        return cls(_identifier(statement, 1), "with" in options, query)

    @property
    def depends_on_fetch_time(self) -> bool:
        """Whether it matters when the server evaluates a row."""
        functions = self.query.functions
        return bool(
            self.query.access.problem
            or functions & _VOLATILE
            or any(name.startswith("pg_") for name in functions)
        )


@dataclass
class Cursor:
    """An open cursor.

    Attributes:
        result: the complete result of its query.
        holds: whether it survives the commit of the transaction that declared it.
        savepoints: the savepoints that preceded it, or None once that transaction has committed.
        position: how many rows the program has fetched or skipped.
    """

    result: Reply
    holds: bool
    savepoints: frozenset[str] | None
    position: int = 0

    def advance(self, statement: Statement) -> tuple[Row, ...]:
        """Return the rows that a FETCH or MOVE passes."""
        direction = [word for word in statement.words[1:-1] if word not in ("from", "in")]
        match direction[1:] if direction[:1] == ["forward"] else direction:
            case [] | ["next"]:
                count = 1
            case ["all"]:
                count = len(self.result.rows)
            case [number] if number.isdecimal() and int(number):  # 0 fetches a row again
                count = int(number)
            case _:
                raise refusal(statement, "moving a cursor other than forward")
        rows = self.result.rows[self.position : self.position + count]
        self.position += len(rows)
        return rows


class Cursors:
    """The open cursors of a session. When in doubt it forgets one, whose use is then refused.

    Attributes:
        may_be_serializable: whether a statement of the session has named that isolation level.
    """

    def __init__(self) -> None:
        self._open: dict[str, Cursor] = {}
        self._savepoints: frozenset[str] = frozenset()
        self.may_be_serializable = False

    def __contains__(self, name: str) -> bool:
        return name in self._open

    def add(self, declaration: Declaration, result: Reply, *, in_transaction: bool) -> None:
        savepoints = self._savepoints if in_transaction else None
        self._open[declaration.name] = Cursor(result, declaration.holds, savepoints)

    def columns(self, name: str) -> tuple[Column, ...]:
        return self._open[name].result.columns

    def used_by(self, statement: Statement) -> Cursor:
        """Return the cursor that a FETCH, MOVE or CLOSE names."""
        if cursor := self._open.get(_identifier(statement, -1)):
            return cursor
        raise refusal(statement, "using a cursor that is closed, or was opened before a SET,")

    def close(self, statement: Statement) -> None:
        if statement.is_exactly("close all"):
            self._open.clear()
        else:
            self.used_by(statement)
            del self._open[_identifier(statement, -1)]

    def observe(self, statement: Statement, values: tuple[object, ...]) -> None:
        """Follow the savepoints and settings of the session."""
        if self._open:
            _refuse_server_side_use(statement)
        sets = statement.verb in ("SET", "RESET") or "set_config" in statement.functions
        if sets or statement.verb in ("BEGIN", "START"):
            self.may_be_serializable |= "serializable" in statement.display(values).lower()
        if sets:  # a setting such as TimeZone would apply to the remaining rows
            self._open.clear()
        elif statement.verb == "SAVEPOINT":
            self._savepoints |= {_identifier(statement, -1)}
        elif statement.verb == "ROLLBACK" and statement.contains("to"):
            savepoint = _identifier(statement, -1)
            for name, cursor in list(self._open.items()):
                if savepoint in (cursor.savepoints or ()):
                    del self._open[name]

    def end_transaction(self, *, committed: bool) -> None:
        """Close the cursors of the transaction, except those that a commit holds."""
        self._savepoints = frozenset()
        for name, cursor in list(self._open.items()):
            if cursor.savepoints is None or (committed and cursor.holds):
                cursor.savepoints = None
            else:
                del self._open[name]
