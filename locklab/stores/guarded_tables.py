"""Single-row SQLite tables that reject stale writes, by fencing token or by version.

Each method runs one statement, so the check and the write are atomic. The stored token or version
starts at 0.
"""

from collections.abc import Callable
from typing import Any, Literal

from locklab.engine.model.commands import SendCommand
from locklab.engine.model.errors import LabkitError
from locklab.engine.runtime.patching import fake_of
from locklab.stores.connection import Connection
from locklab.stores.sqlite_database import sqlite

#: The operator in `stored token <op> writer's token`. "nothing" disables the check.
Compare = Literal["<", "<=", "nothing"]


@fake_of()
class FencedRow:
    """A worker's handle to a row that holds a value and a fencing token.

    Attributes:
        execute: runs any other statement on the same connection.
    """

    def __init__(self, connection: Connection, compare: Compare) -> None:
        self.execute = connection.execute
        self._where = "" if compare == "nothing" else f" AND fence {compare} ?"

    def read(self) -> Any:
        """Return the row's value."""
        return self.execute("SELECT value FROM data WHERE id = 1").value

    def write(self, value: Any, fence: int) -> bool:
        """Write the value with a fencing token. Return whether the write was accepted."""
        where_parameters = [fence] if self._where else []
        sql = f"UPDATE data SET value = ?, fence = ? WHERE id = 1{self._where}"
        return self.execute(sql, value, fence, *where_parameters).rowcount == 1

    def raise_to(self, fence: int) -> bool:
        """Advance the stored token to `fence`. Return False if it is already that high.

        Call this before reading, so that no stale holder can write after the read. Then write with
        `write_as`.
        """
        return (
            self.execute(
                "UPDATE data SET fence = ? WHERE id = 1 AND fence < ?", fence, fence
            ).rowcount
            == 1
        )

    def write_as(self, value: Any, fence: int) -> bool:
        """Write only if the stored token equals `fence`. Return whether it did."""
        return (
            self.execute(
                "UPDATE data SET value = ? WHERE id = 1 AND fence = ?", value, fence
            ).rowcount
            == 1
        )


@fake_of()
class VersionedRow:
    """A worker's handle to a row that is protected by optimistic locking."""

    def __init__(self, connection: Connection) -> None:
        self.execute = connection.execute

    def read(self) -> tuple[Any, int]:
        """Return the value and its version."""
        value, version = self.execute("SELECT value, version FROM data WHERE id = 1").rows[0]
        return value, int(version or 0)

    def write(self, value: Any, version: int) -> bool:
        """Write only if the row still has this version. Return whether it did."""
        sql = "UPDATE data SET value = ?, version = version + 1 WHERE id = 1 AND version = ?"
        return self.execute(sql, value, version).rowcount == 1


class _Row(sqlite):
    def __init__(self, value: Any, guard: str) -> None:
        if not isinstance(value, int | str):
            raise LabkitError(
                f"The row's initial value must be a number or a string, not {value!r}."
            )
        text = "'" + value.replace("'", "''") + "'" if isinstance(value, str) else str(int(value))
        super().__init__(
            f"CREATE TABLE data (id INTEGER PRIMARY KEY, value, {guard} INTEGER NOT NULL)",
            f"INSERT INTO data VALUES (1, {text}, 0)",
        )


class fenced_row(_Row):  # noqa: N801  (used like a function)
    """Declare a row that checks fencing tokens, to be assigned to `lab.shared.<name>`.

    Args:
        value: the initial value.
        compare: "<" requires a higher token for every write, "<=" also accepts the current token,
            and "nothing" stores the token without checking it.

    Raises:
        LabkitError: if `value` is not an integer or a string, or `compare` is unknown.
    """

    def __init__(self, value: int | str, compare: Compare = "<") -> None:
        super().__init__(value, "fence")
        if compare not in ("<", "<=", "nothing"):
            raise LabkitError(f'compare={compare!r}: expected "<", "<=" or "nothing".')
        self._compare = compare

    def handle(self, ask: SendCommand, new_session: Callable[[], str], name: str) -> Any:
        return FencedRow(Connection(ask, new_session, name), self._compare)


class versioned_row(_Row):  # noqa: N801
    """Declare a row with optimistic locking, to be assigned to `lab.shared.<name>`.

    Args:
        value: the initial value.

    Raises:
        LabkitError: if `value` is not an integer or a string.
    """

    def __init__(self, value: int | str) -> None:
        super().__init__(value, "version")

    def handle(self, ask: SendCommand, new_session: Callable[[], str], name: str) -> Any:
        return VersionedRow(Connection(ask, new_session, name))
