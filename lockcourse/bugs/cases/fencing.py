"""Bugs in issuing and checking fencing tokens.

A fencing token (`fence`) is a number that increases with each acquisition, so that the protected
resource can reject writes from a stale holder. It is distinct from the owner token (`token`) stored
in the lock. The cases cover a counter that is reset (F24), and fencing tokens that are duplicated
or not checked properly (F25).
"""

import contextlib
from collections.abc import Callable
from typing import Any

from lockcourse.bugs.case import Case
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import (
    event_occurred,
    holder_is_not_refused,
    late_write,
    one_writer_per_token,
    tokens_never_decrease,
    writes_in_acquisition_order,
)
from lockcourse.bugs.workers import (
    COUNTER,
    KEY,
    TTL_MS,
    Worker,
    acquire_with_retry,
    fenced_lock,
    release,
    storage_writer,
    write,
)
from lockcourse.locks import TAKE_AND_COUNT
from locklab.engine.invariants.builtin import no_stale_write, unique_fencing_tokens
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import ConnectionLost, fenced_row, service, sqlite, versioned_row

fencing_invariants = [no_stale_write, tokens_never_decrease]
#: The correct worker: it gets the lock and a fencing token atomically, and the row checks it.
fenced_worker = storage_writer("fenced")


def rows(lab: Lab) -> None:
    """Set up two rows: `fenced` rejects stale fencing tokens, and `plain` only stores them."""
    lab.shared.fenced = fenced_row(100)
    lab.shared.plain = fenced_row(100, compare="nothing")


def setup_services(lab: Lab) -> None:
    """Set up two external services: `fenced` rejects stale fencing tokens, and `plain` does not."""
    lab.shared.fenced = service()
    lab.shared.plain = service(refuses=False)


# -- issuing fencing tokens -----------------------------------------------------------------------


def fenced_writer(acquire: Callable[[Me, str], int | None]) -> Worker:
    """Build a worker that acquires the lock and writes to the fenced row.

    `acquire(me, token)` returns the fencing token, or None if the lock was not acquired.
    """

    def worker(me: Me) -> str:
        token = me.token()
        fence = acquire(me, token)
        if fence is None:
            return "busy"
        me.event("granted", number=fence)
        accepted = write(me, "fenced", me.name, fence)
        release(me, token)
        return "done" if accepted else "refused"

    return worker


def try_lock(me: Me, token: str) -> bool:
    return bool(me.redis.set(KEY, token, nx=True, px=TTL_MS))


def lock_then_increment(me: Me, token: str) -> int | None:
    return int(me.redis.incr(COUNTER)) if try_lock(me, token) else None


def increment_then_lock(me: Me, token: str) -> int | None:
    fence = int(me.redis.incr(COUNTER))
    return fence if try_lock(me, token) else None


def read_counter_after_lock(me: Me, token: str) -> int | None:
    """Lock and increment atomically, but read the counter later, when it may have changed."""
    if me.redis.eval(TAKE_AND_COUNT, 2, KEY, COUNTER, token, TTL_MS) is None:
        return None
    return int(me.redis.get(COUNTER))


def increment_non_atomically(me: Me, token: str) -> int | None:
    if not try_lock(me, token):
        return None
    fence = int(me.redis.get(COUNTER) or 0) + 1
    me.redis.set(COUNTER, fence)
    return fence


def fence_from_clock(me: Me, token: str) -> int | None:
    """Use the current time, in whole seconds, as the fencing token."""
    return int(me.now()) + 1 if try_lock(me, token) else None


#: Gives the counter the lock's TTL, so that both expire together.
ACQUIRE_WITH_EXPIRING_COUNTER = TAKE_AND_COUNT.replace(
    "return number", 'redis.call("PEXPIRE", KEYS[2], ARGV[2])\nreturn number'
)
#: Fail closed: issue no fencing token while the counter is missing. An operator must set it above
#: every token that was ever issued.
ACQUIRE_IF_COUNTER_EXISTS = TAKE_AND_COUNT.replace(
    "local number", 'if redis.call("EXISTS", KEYS[2]) == 0 then\n    return 0\nend\nlocal number'
).replace("take and count", "take and count, if the counter exists")


def acquire_with_script(source: str) -> Callable[[Me, str], int | None]:
    """Build an acquire function from a Lua script.

    The script returns the fencing token, nil if the lock is busy, or 0 if the counter is missing.
    """

    def acquire(me: Me, token: str) -> int | None:
        fence = me.redis.eval(source, 2, KEY, COUNTER, token, TTL_MS)
        if fence == 0:
            me.event("no counter")
        return int(fence) if fence else None

    return acquire


def fence_in_lock_value(me: Me, token: str) -> int | None:
    """Keep the counter in the lock's value, so that it restarts at 1 whenever the lock is free."""
    source = 'return redis.call("GET", KEYS[1]) or redis.call("SET", KEYS[1], ARGV[1], "PX", 100)'
    reply = str(me.redis.eval(f"-- take\n{source}", 1, KEY, f"{token} 1"))
    return 1 if reply.endswith("OK") else None


def reseed_counter_from_row(me: Me, token: str) -> int | None:
    """Acquire the lock, restarting a missing counter from the fencing token stored in the row."""
    stored_fence = me.shared.fenced.execute("SELECT fence FROM data WHERE id = 1").value
    fence = me.redis.eval(
        TAKE_AND_COUNT.replace(
            "local number", 'redis.call("SET", KEYS[2], ARGV[3], "NX")\nlocal number'
        ),
        2,
        KEY,
        COUNTER,
        token,
        TTL_MS,
        stored_fence,
    )
    return None if fence is None else int(fence)


def setup_existing_counter(lab: Lab) -> None:
    """Set up a counter that has issued token 7, and a row that has accepted it."""
    lab.redis.set(COUNTER, 7)
    lab.shared.fenced = fenced_row(100)
    lab.shared.fenced.write(100, 7)


def restart(me: Me) -> None:
    """Simulate a restart without persistence, or a cache flush."""
    me.redis.flushdb()


RESTORE = """\
-- restore, with a manually set counter
redis.call("FLUSHDB")
redis.call("SET", KEYS[1], ARGV[1])
"""


def with_backup_restore(counter: int, *, row_first: bool = True) -> dict[str, Worker]:
    """Build two writers and an operator (R) who restores the row from a backup.

    The backup has fencing token 5, although 7 was already issued. R also empties Redis and sets the
    counter to `counter`, after restoring the row if `row_first` and before it if not.
    """

    def restore(me: Me) -> None:
        if not row_first:
            me.redis.eval(RESTORE, 1, COUNTER, counter)
        me.shared.fenced.execute("UPDATE data SET value = 100, fence = 5 WHERE id = 1")
        if row_first:
            me.redis.eval(RESTORE, 1, COUNTER, counter)

    return {"A": fenced_worker, "B": fenced_worker, "R": restore}


FAILOVER = """\
-- fail over to a replica that missed the last acquisition
if redis.call("DEL", KEYS[1]) == 1 then
    redis.call("DECR", KEYS[2])
end
"""


def fail_over(me: Me) -> None:
    me.redis.eval(FAILOVER, 2, KEY, COUNTER)


def setup_duplicate_token(lab: Lab) -> None:
    """Set up two rows: `fenced` rejects a duplicate fencing token, and `equal` accepts it."""
    lab.shared.fenced = fenced_row(100)
    lab.shared.equal = fenced_row(100, compare="<=")


def with_failover(worker: Worker) -> dict[str, Worker]:
    return {"A": worker, "B": worker, "F": fail_over}


def with_restart(acquire: Callable[[Me, str], int | None]) -> dict[str, Worker]:
    return {"A": fenced_writer(acquire), "B": fenced_writer(acquire), "R": restart}


# -- checking fencing tokens ----------------------------------------------------------------------


def check_fence_then_write(me: Me) -> str:
    """Compare the fencing token in Python, so that the check and the write are not atomic."""
    lock = fenced_lock(me)
    grant = acquire_with_retry(me, lock)
    if grant is None:
        return "busy"
    stored_fence = me.shared.plain.execute("SELECT fence FROM data WHERE id = 1").value
    if stored_fence < grant.fence:
        write(me, "plain", me.name, grant.fence)
    else:
        me.event("refused")
    lock.release(grant)
    return "done"


def payment_sender(service_name: str) -> Worker:
    """Build a worker that sends an irreversible payment, with its fencing token, to a service."""

    def worker(me: Me) -> str:
        lock = fenced_lock(me)
        grant = acquire_with_retry(me, lock)
        if grant is None:
            return "busy"
        accepted = getattr(me.shared, service_name).send(me.name, grant.fence)
        me.event("accepted" if accepted else "refused", resource=service_name, number=grant.fence)
        lock.release(grant)
        return "done"

    return worker


def account(lab: Lab) -> None:
    """Set up a balance of 100 twice: in a fenced row, and in a row with a version column."""
    lab.shared.fenced = fenced_row(100)
    lab.shared.versioned = versioned_row(100)


def balance_matches_withdrawals(lab: Lab) -> str | None:
    """The balance has dropped by 30 for each successful withdrawal.

    A worker that crashed or raised an error may or may not have withdrawn.
    """
    withdrawals = sum(result == "done" for result in lab.returned.values())
    unknown_outcomes = len(lab.outcome) - len(lab.returned)
    balance = min(lab.shared.fenced.read(), lab.shared.versioned.read()[0])
    if balance in [100 - 30 * (withdrawals + extra) for extra in range(unknown_outcomes + 1)]:
        return None
    expected = 100 - 30 * withdrawals
    return f"{withdrawals} workers took 30 each, and {balance} is left instead of {expected}"


def withdrawal_worker(take: Callable[[Any, int], bool]) -> Worker:
    """Build a worker that withdraws 30 under a fenced lease.

    `take(shared, fence)` is one of the functions below. It performs the withdrawal and returns
    whether the write was accepted.
    """

    def worker(me: Me) -> str:
        lock = fenced_lock(me)
        grant = acquire_with_retry(me, lock)
        if grant is None:
            return "busy"
        accepted = take(me.shared, grant.fence)
        me.event("accepted" if accepted else "refused", resource="account", number=grant.fence)
        lock.release(grant)
        return "done" if accepted else "refused"

    return worker


def check_in_the_client(shared: Any, fence: int) -> bool:
    """Unsafe: compare the fencing token in Python, then write unconditionally."""
    row = shared.fenced
    if row.execute("SELECT fence FROM data WHERE id = 1").value > fence:
        return False
    row.execute("UPDATE data SET value = ?, fence = ? WHERE id = 1", row.read() - 30, fence)
    return True


def check_on_write(shared: Any, fence: int) -> bool:
    """Unsafe: fence only the write, so a stale holder can still write after this worker's read."""
    return bool(shared.fenced.write(shared.fenced.read() - 30, fence))


def advance_fence_then_read(shared: Any, fence: int) -> bool:
    """Safe: advance the row's fencing token first, to shut out stale holders before the read."""
    row = shared.fenced
    return row.raise_to(fence) and row.write_as(row.read() - 30, fence)


def read_then_advance_fence(shared: Any, fence: int) -> bool:
    """Unsafe: read the balance before stale holders have been shut out."""
    row = shared.fenced
    balance = row.read()
    return row.raise_to(fence) and row.write_as(balance - 30, fence)


def overwrite_fence(shared: Any, fence: int) -> bool:
    """Unsafe: store the fencing token even if the row has a higher one."""
    row = shared.fenced
    row.execute("UPDATE data SET fence = ? WHERE id = 1", fence)
    return bool(row.write_as(row.read() - 30, fence))


def compare_and_set(shared: Any, fence: int) -> bool:
    """Safe: use optimistic locking, which needs no fencing token."""
    value, version = shared.versioned.read()
    return bool(shared.versioned.write(value - 30, version))


def read_version_after_value(shared: Any, fence: int) -> bool:
    """Unsafe: read the version after the value, so it may belong to a newer value."""
    value, _ = shared.versioned.read()
    _, version = shared.versioned.read()
    return bool(shared.versioned.write(value - 30, version))


# -- several writes with one fencing token --------------------------------------------------------

FENCE_LESS = "fence < ?"
FENCE_LESS_OR_EQUAL = "fence <= ?"
FENCE_AND_SEQUENCE_LESS = "(fence, seq) < (?, ?)"


def setup_wallet(lab: Lab) -> None:
    """Set up a row that stores the fencing token and the sequence number of its last write."""
    lab.shared.wallet = sqlite(
        "CREATE TABLE data (id INTEGER PRIMARY KEY, value INTEGER, seq INTEGER, fence INTEGER)",
        "INSERT INTO data VALUES (1, 100, 0, 0)",
    )


def each_debit_applied_once(lab: Lab) -> str | None:
    """Each successful worker has debited 10 exactly twice."""
    balance = lab.shared.wallet.execute("SELECT value FROM data WHERE id = 1").value
    spent = 20 * sum(result == "done" for result in lab.returned.values())
    return (
        None
        if balance == 100 - spent
        else f"{spent} of 100 was spent, but the balance is {balance}"
    )


def two_debit_worker(where: str) -> Worker:
    """Build a worker that makes two debits with one fencing token, retrying after a lost reply.

    `where` is the SQL condition under which the row accepts a debit.
    """

    def spend(me: Me, fence: int, sequence: int) -> bool:
        sql = f"UPDATE data SET value = value - 10, fence = ?, seq = ? WHERE id = 1 AND {where}"
        where_values = (fence, sequence) if where == FENCE_AND_SEQUENCE_LESS else (fence,)
        try:
            accepted = me.shared.wallet.execute(sql, fence, sequence, *where_values).rowcount == 1
        except ConnectionLost:
            me.event("repeated")
            accepted = me.shared.wallet.execute(sql, fence, sequence, *where_values).rowcount == 1
            # A rejected retry means that the first attempt succeeded, or that both were stale. The
            # token stored in the row tells the two apart, unless a newer holder has written since.
            query = "SELECT fence FROM data WHERE id = 1"
            return accepted or me.shared.wallet.execute(query).value == fence
        if not accepted:
            me.event("refused")
        return accepted

    def worker(me: Me) -> str:
        lock = fenced_lock(me)
        grant = acquire_with_retry(me, lock)
        if grant is None:
            return "busy"
        both_accepted = spend(me, grant.fence, 1) and spend(me, grant.fence, 2)
        with contextlib.suppress(ConnectionLost):
            lock.release(grant)
        return "done" if both_accepted else "refused"

    return worker


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "number-ignored",
        "F25",
        "the row stores the fencing token but never rejects a stale one",
        title="Fencing token stored but not checked",
        buggy=storage_writer("plain"),
        fixed=fenced_worker,
        setup=rows,
        check=fencing_invariants,
        danger=late_write,
        mutants={"checked in Python first": check_fence_then_write},
    ),
    Case(
        "asked-before-the-write",
        "F25",
        "the fencing token is checked in Python, and the check is out of date by the UPDATE",
        title="Fencing token checked in the client",
        buggy=check_fence_then_write,
        fixed=fenced_worker,
        setup=rows,
        check=fencing_invariants,
        danger=late_write,
        mutants={"without the fencing check": storage_writer("plain")},
    ),
    Case(
        "service-ignores-the-number",
        "F25",
        "an external service receives the fencing token but does not check it",
        title="External service ignores the fencing token",
        buggy=payment_sender("plain"),
        fixed=payment_sender("fenced"),
        setup=setup_services,
        check=fencing_invariants,
        danger=late_write,
    ),
    Case(
        "lock-and-number-apart",
        "F25",
        "locking and INCR are separate, so a stale holder can get the higher fencing token",
        title="Lock and fencing token not acquired atomically",
        buggy=fenced_writer(lock_then_increment),
        fixed=fenced_worker,
        setup=rows,
        check=holder_is_not_refused,
        danger=late_write,
        mutants={"increments before locking": fenced_writer(increment_then_lock)},
    ),
    Case(
        "number-read-back",
        "F25",
        "the counter is read after locking, so it may return the next holder's fencing token",
        title="Fencing token read after locking",
        buggy=fenced_writer(read_counter_after_lock),
        fixed=fenced_worker,
        setup=rows,
        check=unique_fencing_tokens,
        danger=late_write,
        mutants={
            "GET, add 1, SET": fenced_writer(increment_non_atomically),
            "a clock instead of a counter": fenced_writer(fence_from_clock),
        },
    ),
    Case(
        "equal-numbers",
        "F25",
        "a failover reissues a fencing token, and `<=` accepts writes from both holders",
        title="Duplicate fencing token after a failover",
        buggy=with_failover(storage_writer("equal")),
        fixed=with_failover(fenced_worker),
        setup=setup_duplicate_token,
        workers="ABF",
        check=one_writer_per_token,
        danger=late_write,
        pauses=0,
    ),
    Case(
        "second-write-refused",
        "F25",
        "`<` accepts only one write per fencing token, but the holder needs to write twice",
        title="Fencing rejects the holder's second write",
        buggy=two_debit_worker(FENCE_LESS),
        fixed=two_debit_worker(FENCE_AND_SEQUENCE_LESS),
        setup=setup_wallet,
        check=holder_is_not_refused,
        danger=late_write,
    ),
    Case(
        "repeat-accepted",
        "F25",
        "`<=` accepts every write with the current fencing token, including a duplicate",
        title="Fencing accepts a duplicate write",
        buggy=two_debit_worker(FENCE_LESS_OR_EQUAL),
        fixed=two_debit_worker(FENCE_AND_SEQUENCE_LESS),
        setup=setup_wallet,
        check=[each_debit_applied_once, tokens_never_decrease],
        faults="?",
        pauses=0,
        danger=event_occurred("a write was retried after a lost reply", "repeated"),
    ),
    Case(
        "checked-on-write-only",
        "F25",
        "only the write is fenced, so a stale write can land between the read and the write",
        title="Fenced write after an unfenced read",
        buggy=withdrawal_worker(check_on_write),
        fixed=withdrawal_worker(advance_fence_then_read),
        setup=account,
        check=[balance_matches_withdrawals, tokens_never_decrease],
        danger=late_write,
        mutants={
            "checked in the client": withdrawal_worker(check_in_the_client),
            "reads before advancing the token": withdrawal_worker(read_then_advance_fence),
            "overwrites the token without comparing": withdrawal_worker(overwrite_fence),
        },
    ),
    Case(
        "no-version-compared",
        "F25",
        "the write checks the fencing token, but not whether the row has changed since the read",
        title="Fenced write without a version check",
        buggy=withdrawal_worker(check_on_write),
        fixed=withdrawal_worker(compare_and_set),
        setup=account,
        check=balance_matches_withdrawals,
        danger=late_write,
        mutants={"the version is read later": withdrawal_worker(read_version_after_value)},
    ),
    Case(
        "counter-expires",
        "F24",
        "the counter expires with the lock, so fencing tokens start again at 1",
        title="Fencing counter expires with the lock",
        buggy=fenced_writer(acquire_with_script(ACQUIRE_WITH_EXPIRING_COUNTER)),
        fixed=fenced_worker,
        setup=rows,
        check=unique_fencing_tokens,
        danger=late_write,
        mutants={"counter stored in the lock": fenced_writer(fence_in_lock_value)},
    ),
    Case(
        "counter-lost",
        "F24",
        "a restart without persistence resets fencing tokens to 1 after the row has accepted 7",
        title="Fencing counter lost in a restart",
        buggy=with_restart(acquire_with_script(TAKE_AND_COUNT)),
        fixed=with_restart(acquire_with_script(ACQUIRE_IF_COUNTER_EXISTS)),
        setup=setup_existing_counter,
        workers="ABR",
        pauses=0,
        check=[holder_is_not_refused, unique_fencing_tokens, *fencing_invariants],
        danger=event_occurred(
            "no fencing token was issued because the counter was missing", "no counter"
        ),
        mutants={"counter reseeded from the row": with_restart(reseed_counter_from_row)},
    ),
    Case(
        "row-from-a-backup",
        "F24",
        "after a restore from backup, new fencing tokens are lower than those already issued",
        title="Fencing counter restored from a backup",
        buggy=with_backup_restore(5),
        fixed=with_backup_restore(1000),
        setup=setup_existing_counter,
        workers="ABR",
        pauses=0,
        check=writes_in_acquisition_order,
        danger=late_write,
        mutants={
            "counter reset before the row is restored": with_backup_restore(1000, row_first=False)
        },
    ),
)
