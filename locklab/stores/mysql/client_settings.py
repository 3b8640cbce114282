"""The session settings of an external program's MySQL connection.

They are attached to every statement, so that it can be replayed on any server connection.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from locklab.engine.model.commands import Argv
from locklab.sql import Dialect
from locklab.stores.sql_commands import decode_session_settings, encode_session_settings

SHOW_ISOLATION = "SHOW VARIABLES LIKE '%isolation'"


class Isolation(NamedTuple):
    """An isolation level, and the value of MariaDB's innodb_snapshot_isolation."""

    isolation: str
    snapshot_isolation: bool

    @classmethod
    def from_variables(cls, rows: Iterable[Sequence[str]]) -> Isolation:
        """Read the result of `SHOW_ISOLATION`. MySQL 8 and MariaDB 11.1 renamed tx_isolation."""
        values = {row[0]: row[1] for row in rows}
        level = values.get("transaction_isolation") or values["tx_isolation"]
        return cls(level.replace("-", " "), values.get("innodb_snapshot_isolation") == "ON")


class ClientSettings(NamedTuple):
    """A connection's session settings, and the options of one statement.

    Attributes:
        flags: the capability flags that affect replies, such as CLIENT_FOUND_ROWS.
        settings: the SET statements so far, in order.
        isolation: the resulting isolation level.
        lock_wait_timeout_ms: how long a statement waits for a row lock, or 0 for no limit.
        starts_transaction: whether the statement implies BEGIN, because autocommit is off.
        prepared: whether it is a prepared statement.
        raw: whether its text is invalid UTF-8 and was decoded as Latin-1.
        now_ms: the virtual time if the statement reads the clock, otherwise None.
        ansi_quotes, backslash_escapes: the quoting rules of the session's sql_mode.
        statement_timeout_ms: MariaDB's max_statement_time, or 0 for no limit.
        select_timeout_ms: MySQL's max_execution_time, or 0 for no limit.
        idle_timeout_ms: MariaDB's idle_transaction_timeout, or 0 for no limit.
        uuid_seed: unique to this statement if it may generate UUIDs, otherwise "".
        snapshot_isolation: MariaDB's innodb_snapshot_isolation.
        time_zone: that of NOW().
    """

    flags: int = 0
    settings: tuple[str, ...] = ()
    isolation: str = ""
    lock_wait_timeout_ms: int = 0
    starts_transaction: bool = False
    prepared: bool = False
    raw: bool = False
    now_ms: int | None = None
    ansi_quotes: bool = False
    backslash_escapes: bool = True
    statement_timeout_ms: int = 0
    select_timeout_ms: int = 0
    idle_timeout_ms: int = 0
    uuid_seed: str = ""
    snapshot_isolation: bool = False
    time_zone: str = ""

    @property
    def dialect(self) -> Dialect:
        return Dialect("mysql", self.ansi_quotes, self.backslash_escapes)

    @property
    def encoded(self) -> bytes:
        """These settings, encoded as the last element of a statement's `Words`."""
        return encode_session_settings(self)


def decode_client_settings(argv: Argv) -> ClientSettings | None:
    """Return the settings attached to a statement, or None if a Python worker sent it."""
    state = decode_session_settings(argv)
    return None if state is None else ClientSettings(*state)
