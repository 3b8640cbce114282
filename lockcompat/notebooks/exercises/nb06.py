"""Graders for earlier editions of notebook 06 (contention).

Readers' copies of that notebook depend on the public names, parameters and answer strings here, so
these keep their original wording.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from typing import Any, NamedTuple

from lockcourse.bugs.cases.keys import no_deadlock
from lockcourse.bugs.contention import contend
from lockcourse.exercises.marking import Criterion, Mark, mark_fix, mark_schedule
from locklab.engine.invariants.builtin import Invariant, mutual_exclusion
from locklab.engine.model import schedule as moves
from locklab.engine.model.transitions import Transition
from locklab.engine.runtime.handles import Lab
from locklab.locks import COMPARE_AND_DELETE

# -- retry budgets ---------------------------------------------------------------------------------


def patience() -> None:
    """Print how longer retry budgets affect lost jobs, idle workers and unrelated jobs."""
    runs = [
        contend(arrivals_per_s=8, hold_ms=110, budget_ms=budget_ms, workers=8)
        for budget_ms in (0, 500, 2_000, 10_000)
    ]
    print(
        f"In one minute {runs[0].arrivals} jobs want the lock, and hold it for 110 ms on average.\n"
    )
    print("    retry for   jobs that give up          workers waiting       p95 wait of other jobs")
    for run in runs:
        budget_s = run.setting.budget_ms / 1000
        print(
            f"{budget_s:>11g} s   {run.gave_up:>17}   {run.waiting:>17.1f} of 8"
            f"   {run.other_waits.p95:>23,} ms"
        )


# -- exercise 1 -----------------------------------------------------------------------------------

#: A shortest counterexample for `moves_money`, verified by a test.
SHORTEST_MOVES_MONEY = "A B A B"


def moves_money(me: Any) -> str:
    """A moves money from account 1 to account 2, and B from 2 to 1. Each locks both."""
    accounts = ("lock 1", "lock 2") if me.name == "A" else ("lock 2", "lock 1")
    token = me.token()
    for key in accounts:
        while not me.redis.set(key, token, nx=True, px=100):
            me.event("waits", key=key)
            me.sleep(0.04)
        me.event("has")
    me.redis.incr("moved")
    for key in accounts:
        me.redis.eval(COMPARE_AND_DELETE, 1, key, token)
    return "done"


def break_it(schedule: str) -> Mark:
    """Grade exercise 1: a schedule in which `moves_money` deadlocks."""
    return mark_schedule(
        schedule, worker=moves_money, shortest=SHORTEST_MOVES_MONEY, check=no_deadlock
    )


# -- exercise 2 -----------------------------------------------------------------------------------


def jobs(lab: Lab) -> None:
    """Queue two invoices, which need the same lock, and an email, which needs none."""
    lab.redis.rpush("jobs", "invoice", "invoice", "mail")


def write_invoice(me: Any) -> None:
    """The work for which the lock is needed."""
    with me.critical_section():
        me.work(0.08)
        me.redis.incr("invoices")


def send_mail(me: Any) -> None:
    """Work that needs no lock."""
    me.work(0.02)
    me.redis.incr("mails")


def all_are_done(lab: Lab) -> str | None:
    """No job is lost, and none is done twice."""
    for kind, expected in (("invoices", 2), ("mails", 1)):
        done = int(str(lab.redis.get(kind) or 0))
        if done != expected:
            return f"{done} of {expected} {kind} {'is' if expected == 1 else 'are'} done"
    return None


def _check_email_delay(
    invariant: Invariant, state: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Report time passing while the email is queued, since one worker is free to send it."""
    queue, time_passes = transition.before.get("jobs"), transition.move.kind == moves.TIME
    if time_passes and transition.at_ms and queue is not None and "mail" in queue.text:
        return state, "time passes, the email is in the queue, and a worker does nothing but wait"
    return state, None


mail_goes_out = Invariant("An email never waits for another job's lock", _check_email_delay)


def keep_working(worker: Any) -> Mark:
    """Grade exercise 2: a busy lock must not keep a worker from running other jobs."""
    bounds = {"setup": jobs, "pauses": 0}
    criteria = [
        Criterion(
            "Two invoices are written at once.",
            {"check": mutual_exclusion, **bounds},
            unbounded_retry_feedback="An invoice is requeued forever without any delay.",
        ),
        Criterion("A job is lost, or done twice.", {"check": all_are_done, **bounds}),
        Criterion(
            "The email waits for a lock that it does not need.", {"check": mail_goes_out, **bounds}
        ),
    ]
    return mark_fix(worker, criteria, "All jobs finish, and the email is not delayed.")


# -- exercise 3 -----------------------------------------------------------------------------------

CAUSES = ("held too long", "too many", "holder is dead", "no answer")


class Minute(NamedTuple):
    """One minute of metrics from a saturated worker pool.

    Attributes:
        arrivals: new jobs per second that need the lock (normally 8).
        acquired, busy, no_answer: attempts per second that succeeded, failed or timed out.
        held_ms: the mean hold time (normally 50), or 0 if the lock was never released.
        waiting: how many of the 8 workers were waiting for the lock.
    """

    arrivals: float
    acquired: float
    busy: float
    no_answer: float
    held_ms: float
    waiting: float


#: Models both a crashed holder and a Redis outage: either way, no job acquires the lock.
NEVER_RELEASED: dict[str, float] = {"hold_ms": 60_000, "ttl_ms": 3_600_000, "spread": 0}
INCIDENTS: tuple[tuple[str, dict[str, float]], ...] = (
    ("held too long", {"hold_ms": 160}),
    ("too many", {"hold_ms": 50, "arrivals_per_s": 25}),
    ("holder is dead", NEVER_RELEASED),
    ("no answer", NEVER_RELEASED),
    ("held too long", {"hold_ms": 250, "arrivals_per_s": 6}),
    ("too many", {"hold_ms": 60, "arrivals_per_s": 20}),
    ("no answer", {**NEVER_RELEASED, "arrivals_per_s": 5}),
    ("holder is dead", {**NEVER_RELEASED, "arrivals_per_s": 12}),
)


def _simulate_minute(cause: str, setting: dict[str, float]) -> Minute:
    result = contend(budget_ms=5_000, **setting)
    seconds, held = result.setting.seconds, result.setting.hold_ms * bool(result.done_per_s)
    refused = result.attempts / seconds - result.done_per_s
    busy, no_answer = (0, refused) if cause == "no answer" else (refused, 0)
    signals = (result.arrivals / seconds, result.done_per_s, busy, no_answer, held, result.waiting)
    return Minute(*(round(signal, 1) for signal in signals))


@cache
def minutes() -> tuple[tuple[Minute, str], ...]:
    """Return the simulated metrics and the true cause of each incident."""
    return tuple((_simulate_minute(cause, setting), cause) for cause, setting in INCIDENTS)


def diagnose(cause_of: Callable[[Minute], str]) -> Mark:
    """Grade exercise 3: a function that identifies one of the `CAUSES` from the metrics."""
    for minute, cause in minutes():
        try:
            answer = cause_of(minute)
        except Exception as error:
            kind = type(error).__name__
            return Mark(False, f"Your function raised {kind}: {error}\nAt: {minute}")
        if answer not in CAUSES:
            known = ", ".join(f'"{option}"' for option in CAUSES)
            return Mark(False, f"Your function says {answer!r}. Possible: {known}.\nAt: {minute}")
        if answer != cause:
            return Mark(False, f'You say "{answer}", and it is "{cause}".\nAt: {minute}')
    return Mark(True, f"All {len(minutes())} minutes have the right cause.")
