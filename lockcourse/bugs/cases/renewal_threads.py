"""Bugs in renewing a lease from a background thread.

The thread either stops without the worker noticing (F09) or keeps renewing after the work has ended
(F10). It renews a limited number of times, which keeps the state space finite.
"""

import threading

from lockcourse.bugs.case import Case
from lockcourse.bugs.cases.lease_loss import polling_waiter
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import event_occurred, lock_contended
from lockcourse.bugs.workers import KEY, TTL_MS, Worker
from lockcourse.locks import Acquired, Grant, OwnerCheckedRenewal, Renewed
from locklab.engine.invariants.builtin import mutual_exclusion
from locklab.engine.runtime.handles import Lab, Me


class RenewalThread:
    """A background thread that renews a lease every 30 ms, at most twelve times.

    If a renewal fails, the thread sets the `given_up` event and exits.
    """

    def __init__(self, lock: OwnerCheckedRenewal, grant: Grant, *, daemon: bool) -> None:
        self._lock, self._grant = lock, grant
        self._stopped, self.given_up = threading.Event(), threading.Event()
        threading.Thread(target=self._renew, daemon=daemon).start()

    def _renew(self) -> None:
        for _ in range(12):
            if self._stopped.wait(0.03):
                return
            if not isinstance(self._lock.renew(self._grant), Renewed):
                self.given_up.set()  # An exception would not reach the worker.
                return

    def stop(self) -> None:
        self._stopped.set()


def background_renewal_workers(*, checks_renewal: bool = True) -> dict[str, Worker]:
    """Build A, which works for 200 ms while a thread renews its 100 ms lease, and a waiter, B.

    With `checks_renewal`, A checks every 40 ms whether renewal has failed, and stops if it has.
    """

    def holder(me: Me) -> str:
        lock = OwnerCheckedRenewal(me.redis, KEY, ttl_ms=TTL_MS, token=me.token)
        acquisition = lock.acquire()
        if not isinstance(acquisition, Acquired):
            return "busy"
        renewer = RenewalThread(lock, acquisition.grant, daemon=True)
        with me.critical_section():
            for _ in range(5):
                me.work(0.04)
                if checks_renewal and renewer.given_up.is_set():
                    me.event("lost")
                    return "lost"
        renewer.stop()
        lock.release(acquisition.grant)
        return "done"

    return {"A": holder, "B": polling_waiter}


def failing_job_workers(*, stops_renewal: bool) -> dict[str, Worker]:
    """Build A, whose job fails, and a waiter, B. A stops its thread only if `stops_renewal`."""

    def holder(me: Me) -> str:
        lock = OwnerCheckedRenewal(me.redis, KEY, ttl_ms=TTL_MS, token=me.token)
        acquisition = lock.acquire()
        if not isinstance(acquisition, Acquired):
            return "busy"
        renewer = RenewalThread(lock, acquisition.grant, daemon=False)
        try:
            with me.critical_section():
                me.work(0.04)
                raise ValueError("no such account")
        except ValueError:
            return "failed"
        finally:
            if stops_renewal:
                renewer.stop()

    return {"A": holder, "B": polling_waiter}


def waiter_acquires_lock(lab: Lab) -> str | None:
    """B acquires the lock after A's work has ended."""
    if lab.returned.get("B") == "gave up":
        return "B gave up waiting although the holder had stopped working"
    return None


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "helper-dies-unnoticed",
        "F09",
        "the renewal thread stops, and the worker continues without noticing",
        title="Renewal thread stops unnoticed",
        buggy=background_renewal_workers(checks_renewal=False),
        fixed=background_renewal_workers(),
        faults="~",
        pauses=0,
        check=mutual_exclusion,
        danger=event_occurred("the worker noticed that renewal had stopped", "lost"),
    ),
    Case(
        "helper-outlives-the-work",
        "F10",
        "the job has failed, but its background thread keeps renewing the lock",
        title="Renewal thread outlives a failed job",
        buggy=failing_job_workers(stops_renewal=False),
        fixed=failing_job_workers(stops_renewal=True),
        check=waiter_acquires_lock,
        danger=lock_contended,
        pauses=0,
    ),
)
