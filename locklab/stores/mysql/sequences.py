"""Read and restore MariaDB's sequences, which are not transactional. MySQL has none."""

from collections.abc import Mapping
from typing import Any

from locklab.stores.mysql.backend import Backend
from locklab.stores.mysql.dialect import quoted


class Sequences:
    """The sequences of the current database. Disables their caches, which hide the next value."""

    def __init__(self, admin: Backend) -> None:
        self._admin = admin
        rows = admin.run_sql("SHOW FULL TABLES")[0]
        self._names = sorted(str(name) for name, kind in rows if kind == "SEQUENCE")
        for name in self._names:
            admin.run_sql(f"ALTER SEQUENCE {quoted(name)} NOCACHE")

    def read(self) -> tuple[tuple[str, Any], ...]:
        """Return the name and the next value of each sequence."""
        select = "SELECT next_not_cached_value FROM "
        return tuple(
            (name, self._admin.run_sql(select + quoted(name))[0][0][0]) for name in self._names
        )

    def restore(self, counters: Mapping[str, Any]) -> None:
        """Set the next values. No transaction may be open."""
        for name, value in self.read():
            if int(value) != counters[name]:
                self._admin.run_sql(f"ALTER SEQUENCE {quoted(name)} RESTART WITH {counters[name]}")
