"""Stuck locks and unsafe responses to them (F46).

A long TTL blocks other workers after a crash, an operator deletes the wrong lock, or a job that was
skipped because of the lock reports success.
"""

from typing import Any

from lockcourse.bugs.case import Case
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import crashed_holding, event_occurred, lock_contended, survivors_acquire
from lockcourse.bugs.workers import KEY, TTL_MS, Worker, correct_worker, release
from lockcourse.locks import Acquired, CompareAndDelete, Held, OwnerCheckedRenewal
from locklab.engine.invariants.builtin import Invariant
from locklab.engine.invariants.ownership import owner_of, owners
from locklab.engine.model import resp, schedule
from locklab.engine.model.transitions import Transition
from locklab.engine.runtime.handles import Lab, Me

HOUR_MS = 3_600_000


def long_job(ttl_ms: int, *, renews: bool = False) -> Worker:
    """Build a worker that tries three times, 120 ms apart, and then works in four 40 ms chunks.

    With `renews`, it renews its lease of `ttl_ms` between chunks, when due.
    """

    def worker(me: Me) -> str:
        lock = OwnerCheckedRenewal(me.redis, KEY, ttl_ms=ttl_ms, token=me.token)
        for attempt in range(3):
            if attempt:
                me.sleep(0.12)
            acquisition = lock.acquire()
            if isinstance(acquisition, Acquired):
                held = Held(lock, acquisition.grant)
                with me.critical_section():
                    for _ in range(4):
                        if renews:
                            held.go_on()
                        me.work(0.04)
                lock.release(held.grant)
                return "done"
        return "gave up"

    return worker


# -- an operator deletes the lock manually --------------------------------------------------------


def inspect_then_delete(me: Me) -> None:
    """Read the lock, then delete it in a separate step."""
    if me.redis.get(KEY) is not None:
        me.redis.delete(KEY)


def inspect_twice_then_delete(me: Me) -> None:
    token = me.redis.get(KEY)
    if token is not None and me.redis.get(KEY) == token:
        me.redis.delete(KEY)


def delete_without_inspecting(me: Me) -> None:
    me.redis.delete(KEY)


def delete_inspected_token(me: Me) -> None:
    """Read the lock, then delete it atomically only if it still has the same token."""
    token = me.redis.get(KEY)
    if token is not None and not release(me, token):
        me.event("changed hands")


def with_operator(operator: Worker) -> dict[str, Worker]:
    return {"A": correct_worker, "B": correct_worker, "O": operator}


def _check_forced_release(
    invariant: Invariant, state: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Report a worker that deletes another worker's lock without having read its current token.

    `state` holds the owner of each key, and the token that each worker last read.
    """
    key_owners, last_read = state[0], dict(state[1])
    worker, command, before = transition.move.worker or "", transition.command, transition.before
    if command is not None and transition.reply is not None:
        if command.name == "GET" and transition.move.kind == schedule.RUN:
            last_read[worker] = resp.show(transition.reply).strip('"')
        removed = KEY in before and KEY not in transition.after
        if (
            removed
            and owner_of(key_owners, KEY) != worker
            and last_read.get(worker) != before[KEY].text
        ):
            detail = (
                f"after reading {last_read[worker]}"
                if worker in last_read
                else "without reading it"
            )
            return state, f"{worker} deleted the lock with token {before[KEY].text} {detail}"
    return (owners(key_owners, transition, invariant.covers), frozenset(last_read.items())), None


deletes_only_inspected_lock = Invariant(
    "A forced release deletes only the lock that was inspected",
    _check_forced_release,
    start=(frozenset(), frozenset()),
    keys=KEY,
)

# -- a skipped job reports success ----------------------------------------------------------------


def success_means_work_done(lab: Lab) -> str | None:
    """The work was done once for each reported success."""
    successes = sum(result == "done" for result in lab.returned.values())
    runs = int(str(lab.redis.get("work") or 0))
    return (
        None
        if successes == runs
        else f"{successes} workers reported success, but {runs} did the work"
    )


def treat_busy_as_success(me: Me) -> str:
    """Run the correct worker, but report success even if it found the lock busy."""
    correct_worker(me)
    return "done"


def log_busy_error(me: Me) -> str:
    """Raise an error if the lock is busy, but only log it and report success."""
    lock = CompareAndDelete(me.redis, KEY, ttl_ms=TTL_MS, token=me.token)
    try:
        acquisition = lock.acquire()
        if not isinstance(acquisition, Acquired):
            raise TimeoutError("busy")
        me.redis.incr("work")
        lock.release(acquisition.grant)
    except TimeoutError as error:
        me.note(f"skipped: {error}")
    return "done"


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "blocked-for-an-hour",
        "F46",
        "a one-hour TTL, chosen for the longest job, blocks every worker for an hour after a crash",
        title="Long TTL delays recovery from a crash",
        buggy=long_job(HOUR_MS),
        fixed=long_job(TTL_MS, renews=True),
        check=survivors_acquire,
        faults="!",
        pauses=0,
        danger=crashed_holding,
        mutants={"renewed, with a TTL of a minute": long_job(60_000, renews=True)},
    ),
    Case(
        "unlocked-by-hand",
        "F46",
        "an operator inspects a lock and deletes it, but another worker has acquired it in between",
        title="Manual unlock deletes a new holder's lock",
        buggy=with_operator(inspect_then_delete),
        fixed=with_operator(delete_inspected_token),
        workers="ABO",
        check=deletes_only_inspected_lock,
        pauses=0,
        danger=event_occurred("the lock changed hands before the forced release", "changed hands"),
        mutants={
            "inspected twice": with_operator(inspect_twice_then_delete),
            "deleted without inspecting": with_operator(delete_without_inspecting),
        },
    ),
    Case(
        "skipped-counts-as-done",
        "F46",
        "a job skips its work because the lock is busy, but reports success",
        title="Skipped job reports success",
        buggy=treat_busy_as_success,
        fixed=correct_worker,
        check=success_means_work_done,
        danger=lock_contended,
        pauses=0,
        mutants={"an exception that is only logged": log_busy_error},
    ),
)
