"""Parse lock waits from the output of SHOW ENGINE INNODB STATUS.

This source is always current. The lock tables in information_schema are cached for 100 ms, and the
process list shows "Updating" for both running and blocked statements. Lock holders are listed only
if innodb_status_output_locks is on. On MySQL, this is only the fallback for `data_locks`.
"""

import re
from collections.abc import Callable, Collection, Iterator, Sequence
from typing import Any, NamedTuple

#: Captures the schema of each row lock that a transaction is waiting for.
_ROW_REQUEST = re.compile(
    r"^------- TRX HAS BEEN WAITING .*\nRECORD LOCKS .* of table `?(\w*)", re.MULTILINE
)
_THREAD = re.compile(r"^(?:MariaDB|MySQL) thread id (\d+),", re.MULTILINE)
_LOCK = re.compile(
    r"(?:RECORD LOCKS space id (\d+) page no (\d+) .*? index (.+?) of|TABLE LOCK) table (\S+) "
    r"(?:/\* .*? \*/ )?trx id \d+ lock.mode (.+)"  # the comment names a partition
)
_RECORD = re.compile(r"Record lock, heap no (\d+)")
_FIELD = re.compile(r" \d+: len \d+; hex ([0-9a-f]*);")


class Lock(NamedTuple):
    """A record, gap or table lock.

    Attributes:
        location: identifies the record by tablespace, page, index and heap number, or the table.
        key: the index name, or "" for a table lock.
        mode: InnoDB's description, such as "X locks gap before rec".
        fields: the fields of the index record, raw or formatted by the server. Empty for the
            supremum, after the last record. None for a table, or if InnoDB has omitted them, which
            it does while another thread, such as the purge, is changing their page.
    """

    location: tuple[str, ...]
    table: str
    key: str
    mode: str
    fields: tuple[bytes | str, ...] | None

    @property
    def gap(self) -> bool:
        """Whether the lock covers only the gap before the record."""
        return "gap before rec" in self.mode or "insert intention" in self.mode

    def blocks(self, requested: Lock) -> bool:
        """Return whether this lock conflicts with another transaction's request."""
        if self.location != requested.location or (self.mode[0] == requested.mode[0] == "S"):
            return False
        if "insert intention" in self.mode:
            return False
        return (
            "but not gap" not in self.mode if requested.gap else "gap before rec" not in self.mode
        )


class LockWait(NamedTuple):
    """A requested lock, and the IDs of the connections that hold conflicting locks."""

    lock: Lock
    holders: list[int]


def waits(status: str, among: Collection[int] | None = None) -> dict[int, LockWait]:
    """Return the lock waits by connection ID, optionally only `among` the given connections."""
    requested: dict[int, Lock] = {}
    held: list[tuple[int, Lock]] = []
    for part in status.partition("LIST OF TRANSACTIONS")[2].split("---TRANSACTION")[1:]:
        thread = _THREAD.search(part)
        if thread and (among is None or int(thread[1]) in among):
            pid, head = int(thread[1]), part[: thread.start()]
            for lock in _locks(part[thread.end() :]):
                if not lock.mode.endswith("waiting"):
                    held.append((pid, lock))
                elif "LOCK WAIT" in head:
                    requested[pid] = lock
    return {
        pid: LockWait(
            lock, [other for other, held_lock in held if other != pid and held_lock.blocks(lock)]
        )
        for pid, lock in requested.items()
    }


def lists_only_real_waits(
    status: str, query: Callable[[str], Sequence[Any]], schema_prefix: str = ""
) -> bool:
    """Whether every transaction that `status` lists as waiting for a row is asleep.

    On MariaDB, SKIP LOCKED and an UPDATE at READ COMMITTED (a semi-consistent read) queue a request
    for each locked row, and withdraw it to skip the row. The status lists that as a wait, but the
    server's counter includes only transactions that sleep. MySQL queues no such request.
    The counter also omits some waits within a foreign key's cascade, so False proves nothing.

    Known gap: the counter covers the whole server, so another application's sleeping transaction
    can be mistaken for one of ours.

    Args:
        query: runs SQL on the same server, and returns its rows.
        schema_prefix: selects the waits, so that other clients' scans cannot hide ours.
    """
    listed = sum(schema.startswith(schema_prefix) for schema in _ROW_REQUEST.findall(status))
    if not listed or "MariaDB thread id" not in status:
        return True
    sleeping = int(query("SHOW GLOBAL STATUS LIKE 'Innodb_row_lock_current_waits'")[0][1])
    return sleeping >= listed


def _locks(text: str) -> Iterator[Lock]:
    """Yield the locks of one transaction. One header line can cover several records."""
    current_header: re.Match[str] | None = None
    location: tuple[str, ...] = ()
    fields: list[bytes] = []

    def lock() -> Lock:
        assert current_header is not None
        table = current_header[4].rpartition(".")[2].strip("`")
        values = () if fields == [b"supremum"] else tuple(fields) or None
        return Lock(location, table, current_header[3] or "", current_header[5], values)

    for line in [*text.split("\n"), "TABLE LOCK"]:
        record, lock_header = _RECORD.match(line), _LOCK.match(line)
        if location and (record or line.startswith(("RECORD LOCKS", "TABLE LOCK", "---"))):
            yield lock()
            location, fields = (), []
        if lock_header:
            current_header = lock_header
            if not lock_header[3]:
                location = (lock_header[4],)
        elif record and current_header:
            location = (*current_header.group(1, 2, 3), record[1])
        elif location and (field := _FIELD.match(line)):
            fields.append(bytes.fromhex(field[1]))
