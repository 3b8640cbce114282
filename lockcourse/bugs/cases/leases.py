"""Cases in which a lease expires before the work is done.

Either the TTL is shorter than the work (F07), or the holder is paused or cannot reach Redis (F08).
Every lease lasts 100 ms of virtual time.
"""

from collections.abc import Sequence

from lockcourse.bugs.case import Case
from lockcourse.bugs.cases.fencing import fencing_invariants, rows
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import (
    event_occurred,
    late_write,
    on_timeout_while_locked,
    trusted_lease_is_held,
)
from lockcourse.bugs.workers import (
    KEY,
    TTL_MS,
    Worker,
    acquire_with_retry,
    fenced_lock,
    storage_writer,
    write,
)
from lockcourse.locks import Held, LeaseLost, Lost, OwnerCheckedRenewal, Renewed
from locklab.engine.invariants.builtin import mutual_exclusion, one_effect_per_key
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import sqlite


def renewable_lock(me: Me) -> OwnerCheckedRenewal:
    return OwnerCheckedRenewal(me.redis, KEY, ttl_ms=TTL_MS, token=me.token)


def chunked_worker(chunks_s: Sequence[float], *, renewals: int | None = None) -> Worker:
    """Build a worker that waits for the lock and works in chunks of the given durations.

    Between chunks it renews the lease when due. If `renewals` is given, it does so only after each
    of the first `renewals` chunks.
    """

    def worker(me: Me) -> str:
        lock = renewable_lock(me)
        for attempt in range(3):
            if attempt:
                me.sleep(0.12)
            grant = acquire_with_retry(me, lock)
            if grant is not None:
                held = Held(lock, grant)
                with me.critical_section():
                    for index, chunk_s in enumerate(chunks_s):
                        if renewals is None or index <= renewals:
                            held.go_on()
                        if held.grant != grant:
                            me.event("renewed")
                        me.work(chunk_s)
                lock.release(held.grant)
                return "done"
        return "gave up"

    return worker


def clock_checking_writer(row: str) -> Worker:
    """Build a worker that checks its remaining lease time, then writes to the shared row `row`.

    A pause can still occur between the check and the write. The initial GET gives the worker a
    first step, so that it does not read the clock at startup.
    """

    def worker(me: Me) -> str:
        me.redis.get("job")
        lock = fenced_lock(me)
        grant = acquire_with_retry(me, lock)
        if grant is None:
            return "busy"
        if grant.remaining_ms() <= 0:
            return "lost"
        accepted = write(me, row, me.name, grant.fence)
        lock.release(grant)
        return "done" if accepted else "refused"

    return worker


def renew_then_write(me: Me) -> str:
    """Renew just before an unfenced write. A pause can still occur between the two."""
    lock = fenced_lock(me)
    grant = acquire_with_retry(me, lock)
    if grant is None or not isinstance(lock.renew(grant), Renewed):
        return "busy"
    write(me, "plain", me.name, grant.fence)
    lock.release(grant)
    return "done"


def partitioned_worker(*, stops_at_deadline: bool) -> Worker:
    """Build a worker that renews every 40 ms and emits "valid" while it trusts its lease.

    With `stops_at_deadline`, it stops when the last confirmed lease runs out. Otherwise it stops
    only if Redis replies that the lease is lost.
    """

    def worker(me: Me) -> str:
        lock = renewable_lock(me)
        grant = acquire_with_retry(me, lock)
        if grant is None:
            return "busy"
        held = Held(lock, grant)
        for _ in range(4):
            me.work(0.04)
            try:
                if stops_at_deadline:
                    held.go_on()
                elif isinstance(lock.renew(grant), Lost):
                    raise LeaseLost
            except LeaseLost:
                return "lost"
            me.event("valid")
        lock.release(held.grant)
        return "done"

    return worker


def trust_unconfirmed_renewals(me: Me) -> str:
    """Time the lease from the last renewal request, even if that request got no reply."""
    lock = renewable_lock(me)
    grant = acquire_with_retry(me, lock)
    if grant is None:
        return "busy"
    for _ in range(4):
        me.work(0.04)
        sent_at = me.now()
        if isinstance(lock.renew(grant), Lost):
            return "lost"
        if (me.now() - sent_at) * 1000 < TTL_MS:
            me.event("valid")
    lock.release(grant)
    return "done"


def setup_job(lab: Lab) -> None:
    """Set up one open, unclaimed job."""
    lab.shared.jobs = sqlite(
        "CREATE TABLE job (id INTEGER PRIMARY KEY, state TEXT, attempt INTEGER)",
        "INSERT INTO job VALUES (1, 'open', 0)",
    )


CLAIM = "UPDATE job SET attempt = ? WHERE id = 1 AND attempt < ? AND state = 'open'"
COMPLETE = "UPDATE job SET state = 'done' WHERE id = 1"


def job_worker(condition: str = "", *, claims: bool = True) -> Worker:
    """Build a worker that claims the job with its fencing token and then marks it as done.

    `condition` extends the WHERE clause of the final UPDATE; a `?` in it is bound to the token.
    """

    def worker(me: Me) -> str:
        lock, jobs = fenced_lock(me), me.shared.jobs
        grant = acquire_with_retry(me, lock)
        if grant is None:
            return "busy"
        if claims and jobs.execute(CLAIM, grant.fence, grant.fence).rowcount == 0:
            return "already done"
        parameters = [grant.fence] if "?" in condition else []
        if jobs.execute(COMPLETE + condition, *parameters).rowcount == 1:
            me.event("effect", key="job 1")
        else:
            me.event("refused")
        lock.release(grant)
        return "done"

    return worker


fenced_job_worker = job_worker(" AND attempt = ? AND state = 'open'")

# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "ttl-below-the-work",
        "F07",
        "160 ms of work under a 100 ms lease breaks mutual exclusion even without a pause",
        title="TTL shorter than the work",
        buggy=chunked_worker([0.16]),
        fixed=chunked_worker([0.04] * 4),
        check=mutual_exclusion,
        pauses=0,
        danger=event_occurred("the work took longer than the TTL", "renewed"),
        mutants={
            "chunks longer than the TTL": chunked_worker([0.15, 0.01]),
            "renewed only once": chunked_worker([0.04] * 7, renewals=1),
        },
    ),
    Case(
        "checked-and-late",
        "F08",
        "the worker checks that its lease is valid, but is paused before it writes",
        title="Pause between the lease check and the write",
        buggy=clock_checking_writer("plain"),
        fixed=clock_checking_writer("fenced"),
        setup=rows,
        check=fencing_invariants,
        danger=late_write,
        mutants={
            "without checking the clock": storage_writer("plain"),
            "renewed right before the write": renew_then_write,
        },
    ),
    Case(
        "cut-off-from-the-lock",
        "F08",
        "renewals time out, and the holder keeps working because none was rejected",
        title="Holder keeps working while renewals time out",
        buggy=partitioned_worker(stops_at_deadline=False),
        fixed=partitioned_worker(stops_at_deadline=True),
        check=trusted_lease_is_held,
        faults={"~": 3},
        pauses=0,
        danger=on_timeout_while_locked("a renewal timed out", "EVAL"),
        mutants={"timed from the last renewal request": trust_unconfirmed_renewals},
    ),
    Case(
        "completed-by-a-former-attempt",
        "F08",
        "a paused worker resumes and completes a job that another worker has taken over",
        title="Stale worker completes a reassigned job",
        buggy=job_worker(),
        fixed=fenced_job_worker,
        setup=setup_job,
        check=one_effect_per_key,
        danger=late_write,
        mutants={"without claiming the job": job_worker(claims=False)},
    ),
)
