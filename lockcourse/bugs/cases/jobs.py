"""Bugs in combining locks with job queues.

Covers duplicate work that a lock does not prevent (F22), handing a lock from one process to another
(F39), lock waits that exhaust the worker pool (F43), and redelivery of a running job (F48). Queues
are simulated with Redis lists and keys.
"""

from collections.abc import Callable, Mapping
from typing import Any

from lockcourse.bugs.case import Case, Workers
from lockcourse.bugs.cases.database import (
    charge_under_lock,
    charged_once,
    duplicate_rejected,
    insert_always,
    insert_if_absent,
    insert_once,
    orders,
)
from lockcourse.bugs.cases.waiting import long_job, no_failure_without_running
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import lock_contended, reported_events
from lockcourse.bugs.workers import KEY, TTL_MS, Worker, lease_lock, release
from lockcourse.locks import Acquired, Busy
from lockcourse.locks.retries import tries
from locklab.engine.invariants.builtin import Danger, Invariant
from locklab.engine.model import schedule
from locklab.engine.model.transitions import Transition
from locklab.engine.runtime.handles import Lab, Me

# -- F39: a request acquires the lock and a job releases it ---------------------------------------


def web_request(me: Me) -> str:
    """Acquire the lock and enqueue a job that carries the owner token."""
    token = me.token()
    if not me.redis.set(KEY, token, nx=True, px=TTL_MS):
        return "busy"
    me.redis.rpush("jobs", token)
    return "accepted"


def queued_job(release_lock: Callable[[Me, str], object]) -> Worker:
    """Build a job that works for 60 ms, calls `release_lock(me, token)` and returns the token."""

    def work(me: Me) -> str:
        message = me.redis.blpop("jobs", timeout=1)
        if message is None:
            return "nothing to do"
        me.event("received", token=message[1])
        me.work(0.06)
        release_lock(me, message[1])
        return str(message[1])

    return work


def release_with_new_token(me: Me, token: str) -> None:
    release(me, me.token())


def release_with_plain_del(me: Me, token: str) -> None:
    me.redis.delete(KEY)


def handover_workers(release_lock: Callable[[Me, str], object]) -> dict[str, Worker]:
    return {"A": web_request, "B": queued_job(release_lock), "C": web_request}


def requeue_workers(*, releases_first: bool) -> dict[str, Worker]:
    """Build A, which fails a job and requeues it, and B, which retries it.

    With `releases_first`, A releases the job's lock before requeuing it.
    """

    def first_attempt(me: Me) -> str:
        token = me.token()
        me.redis.set(KEY, token, nx=True, px=TTL_MS)
        if releases_first:
            release(me, token)
        me.redis.rpush("jobs", "again")
        if not releases_first:
            release(me, token)
        return "failed"

    def second_attempt(me: Me) -> str:
        me.redis.blpop("jobs", timeout=1)
        return "done" if try_invoice(me) else "failed permanently"

    return {"A": first_attempt, "B": second_attempt}


def _check_release_token(
    invariant: Invariant, received: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Report a release by a worker without the token. `received` holds (worker, token) pairs."""
    worker, lock = transition.move.worker, transition.before.get(KEY)
    if lock and worker and KEY not in transition.after and (worker, lock.text) not in received:
        return received, f"{worker}'s {transition.command} released the lock held by {lock.text}"
    received |= {
        (receiver, event["token"])
        for receiver, event in reported_events(transition)
        if event.name == "received"
    }
    return received, None


def released_when_done(lab: Lab) -> str | None:
    """A finished job has released the lock that was acquired for it."""
    holder = lab.redis.get(KEY)
    if holder is not None and holder == lab.returned.get("B"):
        return f"the job with token {holder!s} has finished, but its lock is still held"
    return None


release_requires_token = Invariant(
    "A worker releases a lock only if it received the token", _check_release_token
)
released_by_job = Danger(
    "a job released the lock that a request had acquired",
    lambda transition: (
        transition.move.worker == "B" and KEY in transition.before and KEY not in transition.after
    ),
)

free_before_retry = Danger(
    "the lock was free when the retry started",
    lambda transition: (
        transition.move.worker == "B" and KEY in transition.after and KEY not in transition.before
    ),
)

# -- F43: lock waits exhaust the worker pool ------------------------------------------------------


def setup_three_jobs(lab: Lab) -> None:
    """Enqueue two invoice jobs that need the same lock, and an email job that needs none."""
    lab.redis.rpush("jobs", "invoice", "invoice", "email")


def try_invoice(me: Me) -> bool:
    """Run the invoice job if its lock is free, and return whether it ran."""
    return long_job(me) == "done"


def wait_and_invoice(me: Me) -> None:
    """Poll until the invoice job has run."""
    me.event("waits")
    while not try_invoice(me):
        me.sleep(0.05)


def consumer(*, defers: bool) -> Worker:
    """Build a queue consumer. With `defers`, it postpones a job whose lock is busy."""

    def run(me: Me) -> str:
        while name := me.redis.lpop("jobs"):
            if name == "email":
                me.work(0.02)
            elif not defers:
                wait_and_invoice(me)
            elif not try_invoice(me):
                me.redis.rpush("later", name)
        while me.redis.lpop("later"):
            wait_and_invoice(me)
        return "done"

    return run


def _check_idle_workers(
    invariant: Invariant, waiting: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Report time passing while the email is queued and a worker is `waiting` for a lock."""
    jobs = transition.before.get("jobs")
    if transition.move.kind == schedule.TIME and waiting and jobs and "email" in jobs.text:
        names = " and ".join(sorted(waiting))
        return waiting, f"an email job is stuck in the queue behind a lock wait by {names}"
    for worker, event in reported_events(transition):
        if event.name == "waits":
            waiting |= {worker}
        elif event.name == "enter":
            waiting -= {worker}
    return waiting, None


no_idle_waiting = Invariant(
    "No worker waits for a lock while other work could be done", _check_idle_workers
)

# -- F48: a running job is redelivered ------------------------------------------------------------


def slow_consumer(charge: Worker) -> Worker:
    """Build a consumer that receives a message, works for 150 ms, charges and acknowledges.

    The `hidden` key simulates a 100 ms visibility timeout: unless the message is acknowledged
    (PERSIST) by then, the queue delivers it again.
    """

    def run(me: Me) -> str:
        for _ in range(2):
            if me.redis.set("hidden", me.name, nx=True, px=TTL_MS):
                me.work(0.15)
                result = charge(me)
                me.redis.persist("hidden")
                return str(result)
            me.sleep(0.12)
        return "nothing to do"

    return run


# -- F22: duplicate requests under three contention policies --------------------------------------


def locked_request(charge: Worker, *, waits: bool) -> Worker:
    """Build a request that charges under a lock, and retries a busy lock only if it `waits`."""

    def request(me: Me) -> str:
        lock = lease_lock(me)
        for _ in tries(budget_ms=200) if waits else (1,):
            acquisition = lock.acquire()
            if not isinstance(acquisition, Busy):
                break
        if not isinstance(acquisition, Acquired):
            return "busy"
        with me.critical_section():
            charge(me)
        lock.release(acquisition.grant)
        return "charged"

    return request


def queued_requests(charge: Worker) -> dict[str, Worker]:
    """Build two requests that enqueue the same order, and a single consumer, Q."""

    def request(me: Me) -> str:
        me.redis.rpush("orders", "order 7")
        return "accepted"

    def work(me: Me) -> str:
        for _ in range(2):
            if me.redis.blpop("orders", timeout=1):
                charge(me)
        return "done"

    return {"A": request, "B": request, "Q": work}


#: Contention policies (fail fast, retry, queue). Each builds workers from a charge function.
POLICIES: Mapping[str, Callable[[Worker], Workers]] = {
    "go away": lambda charge: locked_request(charge, waits=False),
    "ask again": lambda charge: locked_request(charge, waits=True),
    "stand in line": queued_requests,
}


def _duplicate_charge_case(name: str, policy: str, text: str, title: str) -> Case:
    """Build a case in which `policy` serializes two requests, but both still charge the order."""
    make_workers = POLICIES[policy]
    return Case(
        name,
        "F22",
        text,
        title=title,
        buggy=make_workers(insert_always),
        fixed=make_workers(insert_once),
        setup=orders,
        workers="ABQ" if make_workers is queued_requests else "AB",
        pauses=0,
        check=charged_once,
        danger=duplicate_rejected,
    )


# -- F22: idempotent work needs no lock -----------------------------------------------------------

REPORT, LINE = "report", "42 orders"


def report_has_no_duplicates(lab: Lab) -> str | None:
    """The report has its line exactly once, however often it was generated."""
    text = str(lab.redis.get(REPORT))
    return None if text == LINE else f"the report contains {text!r}"


def append_to_report(me: Me) -> str:
    me.redis.append(REPORT, LINE)
    return "done"


def overwrite_report(me: Me) -> str:
    me.redis.set(REPORT, LINE)
    return "done"


generated_twice = Danger(
    "the report was generated twice",
    lambda transition: transition.command is not None and REPORT in transition.before,
)


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "appended-twice",
        "F22",
        "a job that appends to a report runs twice and duplicates its contents",
        title="Non-idempotent job appends twice",
        buggy=append_to_report,
        fixed=overwrite_report,
        pauses=0,
        check=report_has_no_duplicates,
        danger=generated_twice,
    ),
    Case(
        "freed-by-another-worker",
        "F39",
        "a request acquires the lock, but the job that must release it does not use its token",
        title="Lock handed to a job without its token",
        buggy=handover_workers(release_with_new_token),
        fixed=handover_workers(release),
        workers="ABC",
        check=[released_when_done, release_requires_token],
        danger=released_by_job,
        mutants={"released with a plain DEL": handover_workers(release_with_plain_del)},
    ),
    Case(
        "requeued-with-its-lock",
        "F39",
        "a failed job is requeued before its lock is released",
        title="Job requeued before its lock is released",
        buggy=requeue_workers(releases_first=False),
        fixed=requeue_workers(releases_first=True),
        pauses=0,
        check=no_failure_without_running,
        danger=free_before_retry,
    ),
    Case(
        "all-workers-wait",
        "F43",
        "a job occupies a worker while waiting for its lock, which delays an unrelated email",
        title="Waiting jobs exhaust the worker pool",
        buggy=consumer(defers=False),
        fixed=consumer(defers=True),
        setup=setup_three_jobs,
        pauses=0,
        check=no_idle_waiting,
        danger=lock_contended,
    ),
    Case(
        "delivered-again-at-work",
        "F48",
        "a job outlasts the queue's visibility timeout and is delivered a second time",
        title="Job outlasts the visibility timeout",
        buggy=slow_consumer(charge_under_lock),
        fixed=slow_consumer(insert_if_absent),
        setup=orders,
        pauses=0,
        check=charged_once,
        danger=duplicate_rejected,
        mutants={"without a unique key": slow_consumer(insert_always)},
    ),
    _duplicate_charge_case(
        "went-away-and-came-back",
        "go away",
        "failing fast does not stop a later duplicate request from repeating the work",
        title="Failing fast does not prevent duplicates",
    ),
    _duplicate_charge_case(
        "waited-and-did-it-again",
        "ask again",
        "a worker waits for the lock, then repeats the work that the holder has just done",
        title="Waiting for the lock does not prevent duplicates",
    ),
    _duplicate_charge_case(
        "queued-twice",
        "stand in line",
        "two jobs for the same order are queued, and both run",
        title="A queue does not prevent duplicates",
    ),
)
