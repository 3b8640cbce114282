"""The committed data of one store, kept in Python. `replay` copies it to PGlite when needed."""

import functools
from dataclasses import replace
from types import SimpleNamespace

from lockcourse.publish.browser.pglite import schema
from lockcourse.publish.browser.pglite.replay import Transaction
from locklab.engine.model.timestamps import start_s
from locklab.sql import Statement
from locklab.stores.postgresql.committed import Committed


class Workspace:
    """Has the members of `postgresql.tables.Workspace` that the store uses.

    Attributes:
        base: the data before the first of the `commits`.
        commits: the transactions that a statement with an earlier snapshot must not see.
        counters: the current values of the sequences, which no rollback undoes.
    """

    server = SimpleNamespace(name="PostgreSQL (PGlite)")
    schema = schema.NAME
    broken = False

    def __init__(self, statements: tuple[str, ...]) -> None:
        self.tables = _load(statements, start_s())
        self.catalog, self.stored_code = self.tables.catalog, self.tables.stored_code
        self.initial = self.tables.initial
        self.current: Committed | None = self.initial
        self.restore(self.initial)

    def restore(self, committed: Committed) -> None:
        self.base = self._latest = committed
        self.commits: tuple[Transaction, ...] = ()
        self.counters = committed.counters

    def rebuild(self) -> None:
        """The next `restore` replaces all that an interrupt could have damaged."""
        self.broken = False

    def commit(self, transaction: Transaction, result: Committed) -> None:
        self.commits += (transaction,)
        self._latest = result

    def read(self) -> Committed:
        if self._latest.counters != self.counters:
            self._latest = replace(self._latest, counters=self.counters)
        return self._latest

    def user_sequences(self, statement: Statement) -> list[str]:
        """Report none. They matter only for lastval() and currval(), which are refused."""
        return []

    def count_row_versions(self, versions: int) -> None:
        """Do nothing, because `replay` counts the versions that it writes."""


@functools.lru_cache(maxsize=32)
def _load(statements: tuple[str, ...], loaded_at_s: int) -> schema.Schema:
    """The start time is part of the key, because the statements may read the clock."""
    return schema.Schema(statements)
