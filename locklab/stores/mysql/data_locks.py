"""Read MySQL's lock waits from the Performance Schema.

MySQL's InnoDB status output omits transactions that have not written, so it misses their shared
locks. MariaDB has no such tables; see `lock_waits`.
"""

import csv

from locklab.stores.mysql.backend import Backend, QueryError
from locklab.stores.mysql.lock_waits import Lock, LockWait

#: The tables in performance_schema on which the account needs SELECT.
TABLES = ("data_locks", "data_lock_waits", "threads")
UNREADABLE_HINT = (
    "It may be waiting for a shared lock, which MySQL reports only in the Performance Schema. "
    "Enable that, and grant the account SELECT ON performance_schema.*"
)
#: A row lock's thread can be that of a waiter, which made the holder's implicit lock explicit.
#: Table locks are always taken by their own thread, so they identify a transaction's connection.
_QUERIES = """
SELECT requesting_engine_lock_id, blocking_engine_transaction_id, blocking_engine_lock_id
FROM performance_schema.data_lock_waits;
SELECT engine_transaction_id, processlist_id
FROM performance_schema.data_locks JOIN performance_schema.threads USING (thread_id)
WHERE lock_type = 'TABLE' AND processlist_id IS NOT NULL;
SELECT engine_lock_id, engine_transaction_id, object_name, index_name, lock_mode, lock_data
FROM performance_schema.data_locks WHERE lock_status = 'WAITING'
"""


def is_readable(session: Backend) -> bool:
    """Whether the server maintains these tables, and the account may read them."""
    try:
        return bool(int(session.run_sql(f"SELECT @@performance_schema; {_QUERIES}")[0][0][0]))
    except QueryError:
        return False


def waits(session: Backend) -> dict[int, LockWait]:
    """Return the lock waits by connection ID. Holders come before earlier waiters in the queue.

    The tables can change between the queries. A wait that is missing from any of them is omitted,
    so the caller sees a running statement and asks again.
    """
    edges, transactions, requests = session.run_sql(_QUERIES)
    pids = {transaction: int(pid) for transaction, pid in transactions}
    queued = {request[0] for request in requests}
    result = {}
    for lock_id, transaction, table, index, mode, data in requests:
        blockers = sorted(
            (blocking_lock in queued, pids[blocker])
            for requested, blocker, blocking_lock in edges
            if requested == lock_id and blocker in pids
        )
        if blockers and transaction in pids:
            mode = mode.replace(",INSERT_INTENTION", " insert intention")
            lock = Lock((lock_id,), table, index or "", mode, _key_values(data))
            result[pids[transaction]] = LockWait(lock, [pid for _, pid in blockers])
    return result


def _key_values(lock_data: str | None) -> tuple[str, ...] | None:
    """Split LOCK_DATA, which is NULL if the row's page is busy or not in the buffer pool.

    >>> _key_values("7, 'it''s, ok'")
    ('7', "it's, ok")
    """
    if lock_data is None:
        return None
    if lock_data == "supremum pseudo-record":
        return ()
    return tuple(next(csv.reader([lock_data], quotechar="'", skipinitialspace=True)))
