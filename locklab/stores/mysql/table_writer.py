"""Write a table's rows back to the server.

A deleted index entry affects gap locks until it is purged, which happens at an unpredictable time.
So a table that may contain such entries is rebuilt. Otherwise, only the differences are written.
"""

from collections.abc import Iterable, Iterator, Sequence

from locklab.stores.mysql.backend import Backend
from locklab.stores.mysql.catalog import Layout
from locklab.stores.mysql.dialect import quoted
from locklab.stores.mysql.table_reader import LARGE_TABLE_ROWS
from locklab.stores.rows import Row

#: Accepts every value that a dump can load, such as an ID of 0, an empty ENUM or a zero date.
RESTORE_SQL_MODE = "SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES'"
#: The characters per INSERT, well below the default max_allowed_packet.
_BATCH_SIZE = 1 << 18
#: Key types that may not compare equal to their value as a string literal.
_INEXACT_TYPES = "float", "double", "decimal", "bit"


class TableWriter:
    """Restores one table, on a session with `RESTORE_SQL_MODE` and without foreign key checks."""

    def __init__(self, session: Backend, layout: Layout) -> None:
        self._session, self._layout = session, layout
        self._name = quoted(layout.name)

    def restore(self, present: Sequence[Row], wanted: Sequence[Row], *, rebuild: bool) -> bool:
        """Replace the rows, and return whether that may have changed the AUTO_INCREMENT counter.

        Args:
            rebuild: whether the table may already contain deleted index entries.
        """
        layout = self._layout
        changed = set(present).symmetric_difference(wanted) if present is not wanted else set()
        if not changed and not rebuild:
            return False
        removed, added = (list(filter(changed.__contains__, rows)) for rows in (present, wanted))
        old_entries, new_entries = map(self._index_entries, (removed, added))
        can_patch = layout.keys and layout.engine == "InnoDB"
        exact_keys = not any(layout.types[key].startswith(_INEXACT_TYPES) for key in layout.keys)
        if can_patch and not rebuild and old_entries <= new_entries:
            self._insert(added, update=True)
            return old_entries != new_entries
        if can_patch and exact_keys and len(wanted) > LARGE_TABLE_ROWS > len(removed):
            self._delete(removed)
            self._insert(added)
            self._session.run_sql(f"ALTER TABLE {self._name} FORCE")
        else:
            self._session.run_sql(f"TRUNCATE {self._name}")
            self._insert(wanted)
        return True

    def create(self, rows: Sequence[Row]) -> None:
        self._session.run_sql(self._layout.create_sql)
        self._insert(rows)

    def _index_entries(self, rows: Iterable[Row]) -> set[Row]:
        positions = self._layout.in_any_index
        return {tuple(row[position + 1] for position in positions) for row in rows}

    def _delete(self, rows: Iterable[Row]) -> None:
        for row in rows:
            condition = " AND ".join(
                f"{quoted(self._layout.columns[key])} = {self._session.literal(row[key + 1])}"
                for key in self._layout.keys
            )
            self._session.run_sql(f"DELETE FROM {self._name} WHERE {condition}")

    def _insert(self, rows: Iterable[Row], *, update: bool = False) -> None:
        writable = self._layout.writable
        columns = [quoted(self._layout.columns[position]) for position in writable]
        assignments = ", ".join(f"{column} = VALUES({column})" for column in columns)
        values = (", ".join(self._session.literal(row[n + 1]) for n in writable) for row in rows)
        for batch in _batches(values):
            self._session.run_sql(
                f"INSERT INTO {self._name} ({', '.join(columns)}) VALUES ({'), ('.join(batch)})"
                + (f" ON DUPLICATE KEY UPDATE {assignments}" if update else "")
            )


def _batches(texts: Iterable[str]) -> Iterator[list[str]]:
    batch: list[str] = []
    size = 0
    for text in texts:
        batch.append(text)
        size += len(text)
        if size > _BATCH_SIZE:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch
