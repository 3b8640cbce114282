"""Bugs in keeping a lease alive and in reacting to its loss.

Covers renewal that stops too early (F09) or too late (F10), a loss that is ignored (F11), and a
stale holder that undoes its successor's work (F12). Renewal runs inline or in a separate process
here; see `renewal_threads` for threads and `tasks` for asyncio.
"""

from collections.abc import Callable
from typing import Any

from lockcourse.bugs.case import Case
from lockcourse.bugs.cases.fencing import rows
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import (
    crashed_holding,
    late_release,
    loss_detected,
    on_timeout_while_locked,
    survivors_acquire,
    trusted_lease_is_held,
)
from lockcourse.bugs.workers import (
    KEY,
    TTL_MS,
    Worker,
    acquire_with_retry,
    correct_worker,
    fenced_lock,
    lease_lock,
    release,
    write,
)
from lockcourse.locks import COMPARE_AND_RENEW, Acquired, Held, LeaseLost, Released, Renewed
from locklab.engine.invariants.builtin import Invariant, nothing_after_loss
from locklab.engine.model import resp
from locklab.engine.runtime.handles import Lab, Me
from locklab.engine.search.state_space import Transition
from locklab.stores import fenced_row

# -- F09: renewal stops too early -----------------------------------------------------------------


def renewing_worker(*, renew_after: float = 1 / 3, on_failure: str = "retries") -> Worker:
    """Build a worker that does five 30 ms chunks of work under a 100 ms lease.

    It renews once the fraction `renew_after` of the TTL has elapsed. `on_failure` is its reaction
    to a failed renewal: "retries", "stops renewing" or "gives up".
    """

    def worker(me: Me) -> str:
        lock = fenced_lock(me)
        grant = acquire_with_retry(me, lock)
        if grant is None:
            return "busy"
        renews = True
        for _ in range(5):
            if renews and grant.remaining_ms() <= TTL_MS * (1 - renew_after):
                renewal = lock.renew(grant)
                if isinstance(renewal, Renewed):
                    grant = renewal.grant
                elif on_failure == "gives up":
                    return "lost"
                else:
                    renews = on_failure == "retries"
            if grant.remaining_ms() <= 0:
                return "lost"
            me.work(0.03)
        lock.release(grant)
        return "done"

    return worker


def survives_one_failed_renewal(lab: Lab) -> str | None:
    """No worker abandons its work. Assumes no pauses and at most one lost request."""
    for name, result in lab.returned.items():
        if result == "lost":
            return f"{name} abandoned its work after a single renewal timed out"
    return None


# -- F10: renewal outlives the job ----------------------------------------------------------------


def job(me: Me) -> str:
    """Work under the fixed token "A-1", which the separate heartbeat process also knows."""
    if not me.redis.set(KEY, "A-1", nx=True, px=TTL_MS):
        return "busy"
    with me.critical_section():
        me.work(0.06)
    release(me, "A-1")
    return "done"


def heartbeat(max_renewals: int, *, skips_owner_check: bool = False) -> Callable[[Me], str]:
    """Build a process that renews the job's lease every 50 ms, at most `max_renewals` times."""

    def renewer(me: Me) -> str:
        for _ in range(max_renewals):
            me.sleep(0.05)
            if skips_owner_check:
                me.redis.pexpire(KEY, TTL_MS)
            elif not me.redis.eval(COMPARE_AND_RENEW, 1, KEY, "A-1", TTL_MS):
                return "ended"
        return "renewal limit reached"

    return renewer


def polling_waiter(me: Me) -> str:
    """Try to acquire the lock three times, 120 ms apart, and do the work on success."""
    lock = lease_lock(me)
    for attempt in range(3):
        if attempt:
            me.sleep(0.12)
        acquisition = lock.acquire()
        if isinstance(acquisition, Acquired):
            with me.critical_section():
                me.redis.incr("work")
            lock.release(acquisition.grant)
            return "done"
    return "gave up"


def with_heartbeat(renewer: Worker) -> dict[str, Worker]:
    return {"A": job, "B": polling_waiter, "H": renewer}


# -- F11: a lost lease is ignored -----------------------------------------------------------------


def two_write_worker(*, checks_lease: bool = True, stops_on_loss: bool = True) -> Worker:
    """Build a worker that writes twice.

    With `checks_lease`, it checks its lease before each write. Without `stops_on_loss`, it only
    logs a lost lease and continues.
    """

    def worker(me: Me) -> str:
        lock = fenced_lock(me)
        grant = acquire_with_retry(me, lock)
        if grant is None:
            return "busy"
        held = Held(lock, grant)
        for step in (1, 2):
            try:
                if checks_lease:
                    held.go_on()
                me.event("valid")
            except LeaseLost:
                me.event("lost")
                me.note("the lease is lost, must terminate")
                if stops_on_loss:
                    return "lost"
            write(me, "plain", f"{me.name}{step}", grant.fence)
        lock.release(held.grant)
        return "done"

    return worker


def write_again_after_loss(me: Me) -> str:
    """Notice that the lease is lost, but send the final write anyway."""
    lock = fenced_lock(me)
    grant = acquire_with_retry(me, lock)
    if grant is None:
        return "busy"
    held = Held(lock, grant)
    try:
        for step in (1, 2):
            held.go_on()
            write(me, "plain", f"{me.name}{step}", grant.fence)
    except LeaseLost:
        me.event("lost")
        write(me, "plain", f"{me.name}2", grant.fence)
        return "lost"
    lock.release(held.grant)
    return "done"


def _check_loss_reported(
    invariant: Invariant, state: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Report a worker that returns "done" in the step in which its release script is rejected."""
    command, worker = transition.command, transition.move.worker
    script_replied = command is not None and command.name == "EVAL" and transition.reply is not None
    if script_replied and resp.decode(transition.reply or b"") == 0:
        for turn in transition.turns:
            if turn.ended and turn.ended.value == "done":
                return state, f"{worker} reported success although it had lost its lease"
    return state, None


loss_is_reported = Invariant(
    "A worker that lost its lease does not report success", _check_loss_reported
)


def report_release_result(me: Me) -> str:
    """Tell the caller if the release fails, because the work may then have been done twice."""
    lock = lease_lock(me)
    acquisition = lock.acquire()
    if not isinstance(acquisition, Acquired):
        return "busy"
    with me.critical_section():
        me.redis.incr("work")
    return "done" if isinstance(lock.release(acquisition.grant), Released) else "lease lost"


def check_owner_before_release(me: Me) -> str:
    """Base the result on a GET before the release, which misses an expiry between the two."""
    lock = lease_lock(me)
    acquisition = lock.acquire()
    if not isinstance(acquisition, Acquired):
        return "busy"
    with me.critical_section():
        me.redis.incr("work")
    still_owner = me.redis.get(KEY) == acquisition.grant.token
    lock.release(acquisition.grant)
    return "done" if still_owner else "lease lost"


# -- F12: a stale holder rolls back ---------------------------------------------------------------


def setup_progress_rows(lab: Lab) -> None:
    """Set up two rows that count the completed steps of a two-step job.

    `equal` rejects lower fencing tokens but lets one holder write twice. `plain` checks nothing.
    """
    lab.shared.equal = fenced_row(0, compare="<=")
    lab.shared.plain = fenced_row(0, compare="nothing")


def undo_all_steps(row: Any, fence: int) -> None:
    row.write(0, fence)


def undo_one_step(row: Any, fence: int) -> None:
    """Undo one step, although the next holder may already have built on it."""
    row.write(max(row.read() - 1, 0), fence)


def resumable_job(row: str, on_loss: Callable[[Any, int], None] | None = None) -> Worker:
    """Build a job that resumes from the progress stored in the shared row named `row`.

    If it loses the lease or a write is rejected, it calls `on_loss` with the row and its fencing
    token.
    """

    def worker(me: Me) -> str:
        lock = fenced_lock(me)
        grant = acquire_with_retry(me, lock)
        if grant is None:
            return "busy"
        held = Held(lock, grant)
        try:
            for step in range(getattr(me.shared, row).read() + 1, 3):
                held.go_on()
                if not write(me, row, step, grant.fence):
                    raise LeaseLost
            held.go_on()
        except LeaseLost:
            me.event("lost")
            if on_loss is not None:
                on_loss(getattr(me.shared, row), grant.fence)
                me.event("compensated")
            return "lost"
        lock.release(held.grant)
        return "done"

    return worker


def completed_work_is_kept(lab: Lab) -> str | None:
    """Both steps are still recorded if a worker completed the job."""
    finished = [name for name, result in lab.returned.items() if result == "done"]
    recorded = lab.shared.plain.read() + lab.shared.equal.read()  # each worker uses one of the rows
    return (
        f"{finished[0]} completed both steps, but the row records {recorded}"
        if finished and recorded < 2
        else None
    )


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "renewal-stops-after-one-failure",
        "F09",
        "renewal stops after a single timeout, so the lease expires during the work",
        title="Renewal stops after one timeout",
        buggy=renewing_worker(on_failure="stops renewing"),
        fixed=renewing_worker(),
        check=survives_one_failed_renewal,
        faults="~",
        pauses=0,
        danger=on_timeout_while_locked("a renewal timed out", "EVAL"),
        mutants={
            "renews after two thirds of the TTL": renewing_worker(renew_after=2 / 3),
            "one failure counts as loss": renewing_worker(on_failure="gives up"),
        },
    ),
    Case(
        "heartbeat-outlives-the-job",
        "F10",
        "the job has crashed, but its heartbeat keeps renewing the lock",
        title="Heartbeat outlives a crashed job",
        buggy=with_heartbeat(heartbeat(4)),
        fixed=with_heartbeat(heartbeat(2)),
        workers="ABH",
        check=survivors_acquire,
        faults="!",
        pauses=0,
        danger=crashed_holding,
        mutants={"without the owner check": with_heartbeat(heartbeat(4, skips_owner_check=True))},
    ),
    Case(
        "loss-is-only-logged",
        "F11",
        "the worker logs that its lease is lost and keeps working",
        title="Lost lease is only logged",
        buggy=two_write_worker(stops_on_loss=False),
        fixed=two_write_worker(),
        setup=rows,
        pauses=2,
        check=[nothing_after_loss, trusted_lease_is_held],
        danger=loss_detected,
        mutants={
            "never checks the lease": two_write_worker(checks_lease=False),
            "writes once more after the loss": write_again_after_loss,
        },
    ),
    Case(
        "success-after-a-loss",
        "F11",
        "the release shows that the lease was lost, but the job still reports success",
        title="Success reported after a lost lease",
        buggy=correct_worker,
        fixed=report_release_result,
        check=loss_is_reported,
        danger=late_release,
        mutants={"checks ownership before releasing": check_owner_before_release},
    ),
    Case(
        "displaced-holder-rolls-back",
        "F12",
        "a stale holder rolls back after losing its lease and undoes its successor's work",
        title="Stale holder rolls back its successor's work",
        buggy=resumable_job("plain", undo_all_steps),
        fixed=resumable_job("equal"),
        setup=setup_progress_rows,
        pauses=2,
        check=[nothing_after_loss, completed_work_is_kept],
        danger=loss_detected,
        mutants={
            "rolls back with its fencing token": resumable_job("equal", undo_all_steps),
            "undoes its own step only": resumable_job("plain", undo_one_step),
            "without the fencing check": resumable_job("plain"),
        },
    ),
)
