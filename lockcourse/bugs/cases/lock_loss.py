"""Cases in which Redis loses a lock that is still held.

Covers failover (F23), and eviction, cache flushes and restarts (F26). The holder uses the lock
correctly, so the fixes lie elsewhere: fencing tokens from durable storage, a dedicated lock server,
or a delay after a restart.
"""

import re
from collections.abc import Callable
from typing import Any

from lockcourse.bugs.case import Case
from lockcourse.bugs.cases.fencing import (
    ACQUIRE_WITH_EXPIRING_COUNTER,
    acquire_with_script,
    fenced_writer,
    fencing_invariants,
    rows,
)
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import (
    holder_is_not_refused,
    late_release,
    late_write,
    workers_in_section,
    writes_in_acquisition_order,
)
from lockcourse.bugs.workers import (
    KEY,
    TTL_MS,
    Worker,
    acquire_with_retry,
    correct_worker,
    fenced_lock,
    lock_worker,
    raw_lock_worker,
    release,
    storage_writer,
    without_owner_check,
    write,
)
from lockcourse.locks import COMPARE_AND_DELETE, COMPARE_AND_RENEW, CompareAndDelete
from locklab.engine.invariants.builtin import Danger, mutual_exclusion, only_the_owner_releases
from locklab.engine.model.transitions import Transition
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import fenced_row, redis_server, sqlite

# -- F23: a failover ------------------------------------------------------------------------------

NEXT_FENCE = "UPDATE number SET last = last + 1 RETURNING last"


def setup_rows_and_counter(lab: Lab) -> None:
    """Set up a counter in SQLite, and rows that check tokens with <, with <= or not at all."""
    rows(lab)
    lab.shared.equal = fenced_row(100, compare="<=")
    lab.shared.numbers = sqlite(
        "CREATE TABLE number (last INTEGER)", "INSERT INTO number VALUES (0)"
    )


def database_fenced_worker(row: str, *, looks_again: bool = True) -> Worker:
    """Build a worker that gets its lock from Redis and its fencing token from the database.

    The two steps are not atomic, so with `looks_again` the worker verifies that it still holds the
    lock before it writes to the shared row named `row`.
    """

    def worker(me: Me) -> str:
        token = me.token()
        if not me.redis.set(KEY, token, nx=True, px=TTL_MS):
            return "busy"
        fence = me.shared.numbers.execute(NEXT_FENCE).value
        me.event("granted", number=fence)
        if looks_again and me.redis.get(KEY) != token:
            return "lost"
        accepted = write(me, row, me.name, fence)
        release(me, token)
        return "done" if accepted else "refused"

    return worker


def setup_replica(lab: Lab) -> None:
    """Set up a replica that acknowledges writes. The injected failover promotes a different one."""
    setup_rows_and_counter(lab)
    lab.shared.replica = redis_server()


def write_after_replica_ack(me: Me) -> str:
    """Write once one replica has the lock, as if `WAIT 1` had returned 1."""
    lock = fenced_lock(me)
    grant = acquire_with_retry(me, lock)
    if grant is None:
        return "busy"
    me.shared.replica.set(KEY, grant.token, px=TTL_MS)
    write(me, "plain", me.name, grant.fence)
    lock.release(grant)
    return "done"


def setup_split_brain(lab: Lab) -> None:
    """Set up an old primary and a promoted replica, both of which have A's lock."""
    lab.shared.old = redis_server()
    for redis in (lab.redis, lab.shared.old):
        redis.set(KEY, "A-1", px=TTL_MS)
    rows(lab)


def split_brain_workers(row: str, *, rechecks: bool = False) -> dict[str, Worker]:
    """Build A, which renews on the old primary, and B, which acquires on the new one.

    A has fencing token 1 and B gets 2. With `rechecks`, A verifies its lock again before writing.
    """

    def holder(me: Me) -> str:
        me.event("granted", number=1)
        me.work(0.06)
        if not me.shared.old.eval(COMPARE_AND_RENEW, 1, KEY, "A-1", TTL_MS):
            return "lost"
        me.work(0.06)
        if rechecks and me.shared.old.get(KEY) != "A-1":
            return "lost"
        accepted = write(me, row, me.name, 1)
        me.shared.old.eval(COMPARE_AND_DELETE, 1, KEY, "A-1")
        return "done" if accepted else "refused"

    def waiter(me: Me) -> str:
        token = me.token()
        for attempt in range(2):
            if attempt:
                me.sleep(0.11)
            if me.redis.set(KEY, token, nx=True, px=TTL_MS):
                me.event("granted", number=2)
                write(me, row, me.name, 2)
                release(me, token)
                return "done"
        return "gave up"

    return {"A": holder, "B": waiter}


# -- F26: eviction, a cleared cache, a restart ----------------------------------------------------


def flush_database(me: Me) -> None:
    """Flush the current database, as an application's "clear cache" command does."""
    me.redis.flushdb()


def flush_all_databases(me: Me) -> None:
    me.redis.flushall()


def with_flush(worker: Worker, flush: Worker = flush_database) -> dict[str, Worker]:
    return {"A": worker, "B": worker, "C": flush}


def setup_lock_server(lab: Lab) -> None:
    """Set up a dedicated Redis server for locks."""
    lab.shared.locks = redis_server()


def worker_with_client(client: Callable[[Me], Any], key: str = KEY) -> Worker:
    """Build a correct worker that keeps its lock wherever `client(me)` connects to."""
    return lock_worker(lambda me: CompareAndDelete(client(me), key, ttl_ms=TTL_MS, token=me.token))


ACQUIRE_IF_OPEN = """\
-- acquire, if the open flag is set
if redis.call("EXISTS", KEYS[2]) == 0 then
    return false
end
return redis.call("SET", KEYS[1], ARGV[1], "NX", "PX", ARGV[2])
"""


def setup_open_flag(lab: Lab) -> None:
    """Set the `open` key, which allows locks to be acquired and is lost in a restart."""
    lab.redis.set("open", 1)


def polling_worker(*, checks_open_flag: bool = True) -> Worker:
    """Build a worker that tries three times, 60 ms apart, and then works for 80 ms."""

    def worker(me: Me) -> str:
        token = me.token()
        for attempt in range(3):
            if attempt:
                me.sleep(0.06)
            if checks_open_flag:
                acquired = me.redis.eval(ACQUIRE_IF_OPEN, 2, KEY, "open", token, TTL_MS)
            else:
                acquired = me.redis.set(KEY, token, nx=True, px=TTL_MS)
            if acquired:
                with me.critical_section():
                    me.work(0.08)
                release(me, token)
                return "done"
        return "gave up"

    return worker


def with_restart(worker: Worker, closed_ms: int = TTL_MS + 1) -> dict[str, Worker]:
    """Build two workers and a restart (R) that empties Redis and sets `open` after `closed_ms`.

    The default delay is long enough for every lost lease to have expired.
    """

    def restart(me: Me) -> None:
        me.redis.flushall()
        me.sleep(closed_ms / 1000)
        me.redis.set("open", 1)

    return {"A": worker, "B": worker, "R": restart}


def _is_flush_while_held(transition: Transition, in_critical_section: frozenset[str]) -> bool:
    """Return whether this step empties Redis while a worker is in the critical section.

    A script is displayed by its first comment; "without its keys" matches the one in `quorum`.
    """
    return (
        bool(in_critical_section)
        and re.search("FLUSH|without its keys", str(transition.command)) is not None
    )


flushed_while_held = Danger(
    "Redis was emptied while a worker was in the critical section",
    _is_flush_while_held,
    workers_in_section,
)

# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "failover-loses-the-lock",
        "F23",
        "a failover promotes a replica that never received the lock, so it is granted again",
        title="Failover before the lock is replicated",
        buggy=storage_writer("plain"),
        fixed=database_fenced_worker("fenced"),
        setup=setup_rows_and_counter,
        check=[writes_in_acquisition_order, holder_is_not_refused],
        faults="f",
        pauses=0,
        danger=late_write,
        mutants={
            "fencing token from Redis": storage_writer("fenced"),
            "Redis token, compared with <=": storage_writer("equal"),
            "without rechecking the lock": database_fenced_worker("fenced", looks_again=False),
            "without the fencing check": database_fenced_worker("plain"),
        },
    ),
    Case(
        "acknowledged-by-another-replica",
        "F23",
        "WAIT confirms that one replica has the lock, but a different replica is promoted",
        title="Failover to a replica that WAIT did not cover",
        buggy=write_after_replica_ack,
        fixed=database_fenced_worker("fenced"),
        setup=setup_replica,
        check=writes_in_acquisition_order,
        faults="f",
        pauses=0,
        danger=late_write,
        mutants={"without the fencing check": database_fenced_worker("plain")},
    ),
    Case(
        "freed-after-a-failover",
        "F23",
        "two workers hold the lock after a failover, and the first to finish deletes the other's",
        title="Wrong lock released after a failover",
        buggy=without_owner_check,
        fixed=correct_worker,
        check=only_the_owner_releases,
        faults="f",
        pauses=0,
        danger=late_release,
        mutants={"one token for all workers": raw_lock_worker(token=lambda me: "taken")},
    ),
    Case(
        "two-primaries",
        "F23",
        "A renews successfully on the old primary while its lease expires on the new one",
        title="Split brain: renewal on the old primary",
        buggy=split_brain_workers("plain"),
        fixed=split_brain_workers("fenced"),
        setup=setup_split_brain,
        check=writes_in_acquisition_order,
        pauses=1,
        danger=late_write,
        mutants={"rechecks the old primary": split_brain_workers("plain", rechecks=True)},
    ),
    Case(
        "lock-evicted",
        "F26",
        "under memory pressure, Redis evicts keys that have a TTL, including locks",
        title="Lock evicted under memory pressure",
        buggy=storage_writer("plain"),
        fixed=storage_writer("fenced"),
        setup=rows,
        faults="e",
        pauses=0,
        check=[*fencing_invariants, holder_is_not_refused],
        danger=late_write,
        mutants={
            "a counter that has a TTL": fenced_writer(
                acquire_with_script(ACQUIRE_WITH_EXPIRING_COUNTER)
            )
        },
    ),
    Case(
        "cache-cleared",
        "F26",
        "locks share a database with the cache, so clearing the cache deletes them",
        title="Clearing the cache deletes the lock",
        buggy=with_flush(worker_with_client(lambda me: me.redis)),
        fixed=with_flush(worker_with_client(lambda me: me.shared.locks)),
        setup=setup_lock_server,
        workers="ABC",
        check=mutual_exclusion,
        pauses=0,
        danger=flushed_while_held,
        mutants={
            "only a separate key prefix": with_flush(
                worker_with_client(lambda me: me.redis, "locks:1")
            ),
            "a separate database, with FLUSHALL": with_flush(
                worker_with_client(lambda me: me.client(db=1)), flush_all_databases
            ),
        },
    ),
    Case(
        "restarted-empty",
        "F26",
        "Redis restarts without its data and grants a lock that another worker still holds",
        title="Lock lost in a restart without persistence",
        buggy=with_restart(polling_worker(checks_open_flag=False)),
        fixed=with_restart(polling_worker()),
        setup=setup_open_flag,
        workers="ABR",
        check=mutual_exclusion,
        pauses=0,
        danger=flushed_while_held,
        mutants={"reopens after half the TTL": with_restart(polling_worker(), TTL_MS // 2)},
    ),
)
