"""Bugs in measuring how long a lease is valid.

Covers a lease timed from the wrong moment (F13), a jump of the server's clock (F19), comparisons of
skewed or stale clock readings (F20), and workers that disagree about the lease duration (F21). All
workers share one virtual clock, so skew is simulated by adding an offset for each worker.
"""

import time
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

from redis.backoff import NoBackoff
from redis.retry import Retry

from lockcourse.bugs.case import Case
from lockcourse.bugs.cases.fencing import fencing_invariants, rows
from lockcourse.bugs.cases.leases import clock_checking_writer, renew_then_write
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import (
    event_occurred,
    late_write,
    lock_contended,
    on_reply,
    on_timeout_while_locked,
    overrun,
    trusted_lease_is_held,
)
from lockcourse.bugs.workers import (
    KEY,
    TTL_MS,
    Worker,
    correct_worker,
    lease_lock,
    release,
    storage_writer,
)
from lockcourse.locks import Acquired, TokenAwareAcquire
from locklab.engine.invariants.builtin import mutual_exclusion
from locklab.engine.runtime.handles import Lab, Me

# -- F13: the lease is timed from the wrong moment ------------------------------------------------


def queued_job(
    *, enqueued_at_s: float, in_queue_s: float, acquire_when: str, nx: bool = True
) -> Worker:
    """Build a 40 ms job that is enqueued at `enqueued_at_s` and starts `in_queue_s` later.

    `acquire_when` is "queued" or "started". If the lock is busy, the job is retried once,
    after 20 ms.
    """

    def run(me: Me) -> str:
        me.sleep(enqueued_at_s)
        for attempt in range(2):
            if attempt:
                me.sleep(0.02)
            token = me.token()
            if acquire_when == "queued":
                acquired = me.redis.set(KEY, token, nx=nx, px=TTL_MS)
            me.sleep(in_queue_s)
            if acquire_when == "started":
                acquired = me.redis.set(KEY, token, nx=nx, px=TTL_MS)
            if acquired:
                with me.critical_section():
                    me.work(0.04)
                release(me, token)
                return "done"
        return "busy"

    return run


def duplicate_jobs(acquire_when: str, *, nx: bool = True) -> dict[str, Worker]:
    """Build two copies of a job. A is queued for 80 ms; B arrives at 90 ms and starts at once."""
    return {
        "A": queued_job(enqueued_at_s=0, in_queue_s=0.08, acquire_when=acquire_when, nx=nx),
        "B": queued_job(enqueued_at_s=0.09, in_queue_s=0, acquire_when=acquire_when, nx=nx),
    }


def auto_retry_worker(
    timed_from: str, lock_class: Callable[..., Any] = TokenAwareAcquire
) -> Worker:
    """Build a worker whose Redis client retries once after a 60 ms timeout.

    `timed_from` is when the worker assumes that its lease began: at the "request" or at the
    "reply". With "never", it assumes that the lease does not expire.
    """

    def worker(me: Me) -> str:
        client = me.client(socket_timeout=0.06, retry=Retry(NoBackoff(), 1))
        lock = lock_class(client, KEY, ttl_ms=TTL_MS, token=me.token)
        acquisition = lock.acquire()
        if not isinstance(acquisition, Acquired):
            return "busy"
        grant = acquisition.grant
        if timed_from == "reply":
            grant = replace(grant, sent_at=time.monotonic())
        elif timed_from == "never":
            grant = replace(grant, ttl_ms=None)
        for _ in range(2):
            if grant.remaining_ms() > 0:
                me.event("valid")
            me.work(0.05)
        return "done"

    return worker


def polling_worker(timed_from: str) -> Worker:
    """Build a worker that tries three times, 60 ms apart, and discards a lease that seems expired.

    `timed_from` is when the worker assumes that its lease began: "first try" or "last try".
    """

    def worker(me: Me) -> str:
        lock, started_at = lease_lock(me), time.monotonic()
        for attempt in range(3):
            if attempt:
                me.sleep(0.06)
            acquisition = lock.acquire()
            if isinstance(acquisition, Acquired):
                if attempt == 2:
                    me.event("waited")
                sent_at = started_at if timed_from == "first try" else acquisition.grant.sent_at
                if replace(acquisition.grant, sent_at=sent_at).remaining_ms() <= 0:
                    return "not acquired"
                with me.critical_section():
                    me.work(0.09)
                lock.release(acquisition.grant)
                return "done"
        return "gave up"

    return worker


def time_lease_from_startup(me: Me) -> str:
    """Time the lease from the start of the process instead of from the acquisition."""
    me.sleep(0.15)
    lock = lease_lock(me)
    acquisition = lock.acquire()
    if not isinstance(acquisition, Acquired):
        return "gave up"
    if TTL_MS - me.now() * 1000 <= 0:
        return "not acquired"
    with me.critical_section():
        me.redis.incr("work")
    lock.release(acquisition.grant)
    return "done"


def valid_lease_is_used(lab: Lab) -> str | None:
    """No worker discards a valid lease as expired."""
    for name, result in lab.returned.items():
        if result == "not acquired":
            return f"{name} acquired the lock but discarded its valid lease as expired"
    return None


# -- F19: the server's clock jumps ----------------------------------------------------------------

#: Redis stores a key's expiry as an absolute time. If the server's clock jumps forward, the key
#: expires early, although no client's clock has changed. An extra worker simulates that with this
#: script. A backward jump only lengthens the lease, which delays other workers but is safe.
CLOCK_JUMP = """\
-- the server's clock jumps forward and expires the lease
if redis.call("PTTL", KEYS[1]) >= 0 then
    redis.call("DEL", KEYS[1])
end
"""


def jump_server_clock(me: Me) -> None:
    me.redis.eval(CLOCK_JUMP, 1, KEY)


def with_clock_jump(worker: Worker) -> dict[str, Worker]:
    return {"A": worker, "B": worker, "C": jump_server_clock}


# -- F20: clock skew and stale clock readings -----------------------------------------------------

SKEW_B_AHEAD_S: Mapping[str, float] = {"A": 0.0, "B": 0.2}
SKEW_A_BEHIND_S: Mapping[str, float] = {"A": -0.2, "B": 0.0}


def store_expiry_in_value(me: Me) -> str:
    """Store the expiry time in the lock's value, for others to compare with their own clocks."""

    def wall_ms() -> int:
        return round((time.time() + SKEW_B_AHEAD_S[me.name]) * 1000)

    expires_at = str(wall_ms() + TTL_MS)
    if not me.redis.setnx(KEY, expires_at):
        current = me.redis.get(KEY)
        if current is not None and int(current) >= wall_ms():
            return "busy"
        if me.redis.getset(KEY, expires_at) != current:
            return "busy"
    with me.critical_section():
        me.redis.incr("work")
    me.redis.delete(KEY)
    return "done"


def expire_by_local_clock(me: Me) -> str:
    """Use PXAT with an expiry time calculated from the worker's skewed clock."""
    token = me.token()
    expires_at_ms = round((time.time() + SKEW_A_BEHIND_S[me.name]) * 1000) + TTL_MS
    if not me.redis.set(KEY, token, nx=True, pxat=expires_at_ms):
        return "busy"
    with me.critical_section():
        me.redis.incr("work")
    release(me, token)
    return "done"


def lease_checking_worker(*, reads_clock_once: bool) -> Worker:
    """Build a worker that checks the remaining lease time before each of three writes.

    With `reads_clock_once`, every check reuses the first clock reading.
    """

    def worker(me: Me) -> str:
        lock = lease_lock(me)
        acquisition = lock.acquire()
        if not isinstance(acquisition, Acquired):
            return "busy"
        initial_remaining_ms = acquisition.grant.remaining_ms()
        for _ in range(3):
            if (
                initial_remaining_ms if reads_clock_once else acquisition.grant.remaining_ms()
            ) <= 0:
                return "lost"
            me.event("valid")
            me.redis.incr("work")
        lock.release(acquisition.grant)
        return "done"

    return worker


def sum_work_durations(me: Me) -> str:
    """Estimate elapsed time by adding up work durations, which misses any process pause.

    The work consists of three writes, each counted as 1 ms.
    """
    lock = lease_lock(me)
    acquisition = lock.acquire()
    if not isinstance(acquisition, Acquired):
        return "busy"
    worked_ms = 0
    while worked_ms < 3:
        if worked_ms >= TTL_MS:
            return "lost"
        me.event("valid")
        me.redis.incr("work")
        worked_ms += 1
    lock.release(acquisition.grant)
    return "done"


# -- F21: workers disagree about the lease duration -----------------------------------------------

COMPARE_AND_SWAP = """\
-- compare and swap
if redis.call("GET", KEYS[1]) == ARGV[1] then
    redis.call("SET", KEYS[1], ARGV[2])
    return 1
end
return 0
"""


def participant(lease_ms: int, wait_ms: Callable[[int, int], int]) -> Worker:
    """Build a worker that takes over a lock without a TTL once its value has stopped changing.

    The value holds the token and the holder's lease duration. `wait_ms(own, recorded)` chooses how
    long to wait, given the worker's own duration and the one in the value. The work takes three
    quarters of the worker's own lease.
    """

    def worker(me: Me) -> str:
        own_value = f"{me.token()} {lease_ms}"
        if not me.redis.set(KEY, own_value, nx=True):
            current = me.redis.get(KEY)
            if current is None:
                return "busy"
            me.sleep(wait_ms(lease_ms, int(current.split()[1])) / 1000)
            if not me.redis.eval(COMPARE_AND_SWAP, 1, KEY, current, own_value):
                return "busy"
        with me.critical_section():
            me.work(lease_ms * 0.75 / 1000)
        release(me, own_value)
        return "done"

    return worker


def mismatched_participants(wait_ms: Callable[[int, int], int]) -> dict[str, Worker]:
    """Build A with a 200 ms lease and B with an outdated setting of 100 ms."""
    return {"A": participant(200, wait_ms), "B": participant(100, wait_ms)}


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "lease-from-the-queue",
        "F13",
        "the lease starts when the job is enqueued, so it expires while the job is running",
        title="Lease starts when the job is enqueued",
        buggy=duplicate_jobs("queued"),
        fixed=duplicate_jobs("started"),
        check=mutual_exclusion,
        danger=lock_contended,
        pauses=0,
        mutants={"without NX": duplicate_jobs("started", nx=False)},
    ),
    Case(
        "lease-from-the-answer",
        "F13",
        "after a lost reply and a retry 60 ms later, A times its lease from the second reply",
        title="Lease timed from the reply to a retry",
        buggy=auto_retry_worker("reply"),
        fixed=auto_retry_worker("request"),
        check=trusted_lease_is_held,
        faults="?",
        danger=on_timeout_while_locked("the lock was acquired but the first reply was lost", "SET"),
        mutants={"without a deadline": auto_retry_worker("never")},
    ),
    Case(
        "lease-from-the-first-try",
        "F13",
        "a worker times its lease from its first attempt, so it discards a valid lease as expired",
        title="Lease timed from the first attempt",
        buggy=polling_worker("first try"),
        fixed=polling_worker("last try"),
        check=valid_lease_is_used,
        pauses=0,
        danger=event_occurred("a worker waited for longer than the TTL", "waited"),
        mutants={"timed from process startup": time_lease_from_startup},
    ),
    Case(
        "server-clock-jumps",
        "F19",
        "the server's clock jumps forward and expires a lease that the holder believes is valid",
        title="Server clock jump expires the lease",
        buggy=with_clock_jump(clock_checking_writer("plain")),
        fixed=with_clock_jump(clock_checking_writer("fenced")),
        setup=rows,
        workers="ABC",
        check=fencing_invariants,
        danger=late_write,
        pauses=0,
        mutants={
            "renewed right before the write": with_clock_jump(renew_then_write),
            "without the fencing check": with_clock_jump(storage_writer("plain")),
        },
    ),
    Case(
        "end-in-the-value",
        "F20",
        "A stores an expiry time in the lock, and B compares it with a clock that runs ahead",
        title="Expiry time compared with a skewed clock",
        buggy=store_expiry_in_value,
        fixed=correct_worker,
        check=mutual_exclusion,
        danger=lock_contended,
        pauses=0,
        mutants={"PXAT from the local clock": expire_by_local_clock},
    ),
    Case(
        "clock-read-once",
        "F20",
        "the worker reads the clock only once, so its lease never appears to expire",
        title="Lease checked against a cached clock reading",
        buggy=lease_checking_worker(reads_clock_once=True),
        fixed=lease_checking_worker(reads_clock_once=False),
        check=trusted_lease_is_held,
        danger=overrun,
        mutants={"counts only time spent working": sum_work_durations},
    ),
    Case(
        "two-durations",
        "F21",
        "A's lease lasts 200 ms, but B takes over after the 100 ms in its own configuration",
        title="Holder and waiter use different TTLs",
        buggy=mismatched_participants(lambda own, recorded: own),
        fixed=mismatched_participants(lambda own, recorded: recorded),
        check=mutual_exclusion,
        danger=on_reply(
            "the lock's value changed while another worker was waiting", "EVAL", reply=0
        ),
        pauses=0,
        mutants={"waits for the shorter duration": mismatched_participants(min)},
    ),
)
