"""Graders for earlier editions of notebook 07 (timeouts and idempotency).

Readers' copies of that notebook depend on the public names, parameters and answer strings here, so
these keep their original wording.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from labkit.stepper import be_the_scheduler
from labkit.stored_widget import StoredWidget
from lockcourse.bugs import named
from lockcourse.bugs.cases.external_calls import ORDER, PAY, paid_at_most_once
from lockcourse.exercises.marking import Criterion, Mark, mark_fix, mark_schedule
from locklab.engine.explore import explore
from locklab.engine.model.commands import Command
from locklab.engine.model.formatting import table
from locklab.engine.replay import replay
from locklab.engine.runtime.handles import Lab
from locklab.stores import ServiceTimeout, service, sqlite

#: A's reply is lost and it times out. The name hides from the reader which message was lost.
NO_ANSWER = "A? t"


def bank(lab: Lab) -> None:
    """Create a payment service with a 200 ms timeout and no idempotency keys."""
    lab.shared.bank = service(timeout_ms=200)


def bank_with_keys(lab: Lab) -> None:
    """Create a payment service that deduplicates requests by idempotency key."""
    lab.shared.bank = service(keys=True, compares=False, timeout_ms=200)


def payments(worker: Any, moves: str, setup: Any = bank) -> list[str]:
    """Replay the schedule `moves`, run worker A to completion, and return the payments made."""
    program: dict[str, Any] = {"workers": "A", "setup": setup, "partial": True}
    trace = replay(worker, moves, **program)
    while not trace.complete:
        next_step = "A" if isinstance(trace.pending["A"], Command) else "t"
        trace = replay(worker, f"{trace.schedule} {next_step}", **program)
    return [request.what for request in trace.steps[-1].transition.after["bank.done"].value]


# -- demonstrations --------------------------------------------------------------------------------


def pays(me: Any) -> str:
    """Send a payment with a 200 ms timeout."""
    try:
        me.shared.bank.send(PAY)
    except ServiceTimeout:
        return "no answer"
    return "paid"


def no_answer() -> StoredWidget:
    """Show a timeout in the stepper, with the bank's side hidden until the reader reveals it."""
    return be_the_scheduler(pays, NO_ANSWER, workers="A", setup=bank, hide="server", faults="?~")


def retrying_worker(tries: int, **key: str) -> Callable[[Any], str]:
    """Build a worker that retries a payment after a timeout, up to `tries` attempts in total."""

    def worker(me: Any) -> str:
        for _ in range(tries):
            try:
                me.shared.bank.send(PAY, **key)
                return "paid"
            except ServiceTimeout:
                me.note("no answer")
        return "unknown"

    return worker


RETRY_POLICIES = {
    "pay again": retrying_worker(tries=2),
    "do not pay again": retrying_worker(tries=1),
}
TIMEOUT_SCHEDULES = {
    "the answer is lost": "A? t",
    "the answer is late": "A- t",
    "the request is lost": "A~ t",
}


def times_paid(worker: Any, setup: Any = bank) -> list[int]:
    """Count the payments made for each cause of a timeout."""
    return [len(payments(worker, moves, setup)) for moves in TIMEOUT_SCHEDULES.values()]


def habits(*, with_a_key: bool = False) -> None:
    """Print the payment counts for each retry policy, optionally also with an idempotency key."""
    lines = {name: times_paid(worker) for name, worker in RETRY_POLICIES.items()}
    if with_a_key:
        lines["pay again, with a key"] = times_paid(
            retrying_worker(2, key="order 7"), bank_with_keys
        )
    rows = [
        ("times paid", *TIMEOUT_SCHEDULES),
        *((name, *map(str, times)) for name, times in lines.items()),
    ]
    print("\n".join(table(rows)))


def tell(*names: str) -> None:
    """Print each named catalogue case's counterexample and the verdict on its fix."""
    for name in names:
        case = named(name)
        broken, repaired = case.explore(case.buggy), case.explore(case.fixed)
        assert broken.counterexample is not None, f"nothing goes wrong in {name}"
        print(case.text)
        print(f"    {case.counterexample}: {broken.counterexample.reason}")
        print(f"    repaired: {repaired.verdict}, {repaired.schedules} schedules")


# -- exercise 1 -----------------------------------------------------------------------------------

#: A shortest counterexample for `notes_first`, verified by a test.
SHORTEST_NOTES_FIRST = "A A t B B"


def notes_first(me: Any) -> str:
    """Mark the order as paid in Redis before paying, to prevent a duplicate."""
    if not me.redis.set("paid:order-7", me.name, nx=True, px=100):
        return "paid before"
    me.shared.bank.send("pay 30")
    return "paid"


def break_it(schedule: str) -> Mark:
    """Grade exercise 1: a schedule in which `notes_first` pays twice."""
    return mark_schedule(
        schedule,
        worker=notes_first,
        shortest=SHORTEST_NOTES_FIRST,
        setup=bank,
        check=paid_at_most_once,
    )


# -- exercise 2 -----------------------------------------------------------------------------------


def payment_system(lab: Lab) -> None:
    """Create an operations table and a payment service that supports idempotency keys."""
    lab.shared.db = sqlite("CREATE TABLE operation (key TEXT PRIMARY KEY, state TEXT)")
    lab.shared.bank = service(keys=True)


def all_report_paid(lab: Lab) -> str | None:
    """The order is paid, and every request returns "paid"."""
    if not lab.shared.bank.done():
        return "nothing was paid"
    unconfirmed = [name for name, answer in lab.returned.items() if answer != "paid"]
    return (
        f"{unconfirmed[0]} returned {lab.returned[unconfirmed[0]]!r}, and the order is paid"
        if unconfirmed
        else None
    )


def no_false_confirmation(lab: Lab) -> str | None:
    """A request returns "paid" only if a payment was made."""
    unfounded = "paid" in lab.returned.values() and not lab.shared.bank.done()
    return "the request returned success, but nothing was paid" if unfounded else None


def pay_once(worker: Any) -> Mark:
    """Grade exercise 2: duplicate requests must not pay twice, even after timeouts or crashes."""
    no_pauses, with_faults = (
        {"setup": payment_system, "pauses": 0},
        {"setup": payment_system, "pauses": 0, "faults": "?~!"},
    )
    criteria = [
        Criterion(
            "Without any fault, the order is paid twice.", {"check": paid_at_most_once, **no_pauses}
        ),
        Criterion(
            "Without any fault, a request does not report that the order is paid.",
            {"check": all_report_paid, **no_pauses},
        ),
        Criterion(
            "After a lost reply or a crash, the order is paid twice.",
            {"check": paid_at_most_once, **with_faults},
        ),
        Criterion(
            "After a lost reply or a crash, a payment is confirmed but never made.",
            {"check": no_false_confirmation, **with_faults},
        ),
    ]
    return mark_fix(worker, criteria, "There is one payment, however often the request comes.")


# -- exercise 3 -----------------------------------------------------------------------------------

RETRY, LOOK_UP, ESCALATE = "send again", "look up", "ask a person"
#: Test cases: (the service's capabilities, the delay in ms between the timeout and recovery).
BANKS = (
    (service(keys=True), 50),
    (service(keys=True, lookup=True), 5_000),
    (service(keys=True, keeps_ms=100), 50),
    (service(keys=True, keeps_ms=100, lookup=True), 150),
    (service(keys=True, keeps_ms=100), 150),
    (service(lookup=True), 50),
    (service(), 50),
)
Policy = Callable[[service, int], str]


def _recovering_worker(provider: service, waited_ms: int, action: str) -> Callable[[Any], str]:
    """Build a worker that sends a payment and, after a timeout, waits and performs `action`."""

    def pay(me: Any) -> str:
        for attempt in (RETRY, action):
            try:
                if attempt == ESCALATE:
                    break
                if attempt == LOOK_UP:
                    return "paid" if me.shared.bank.find(ORDER) else ESCALATE
                me.shared.bank.send(PAY, key=ORDER)
                return "paid"
            except ServiceTimeout:
                me.sleep(waited_ms / 1000)
        return ESCALATE

    return pay


def _no_escalation(lab: Lab) -> str | None:
    return "a person is asked" if ESCALATE in lab.returned.values() else None


def _evaluate_action(provider: service, waited_ms: int, action: str) -> tuple[str, int]:
    """Return a schedule that pays twice (or ""), and the number that need manual review."""

    def setup(lab: Lab) -> None:
        lab.shared.bank = provider

    worker, escalations = _recovering_worker(provider, waited_ms, action), 0
    for faults in ("?", "~^"):
        bounds: dict[str, Any] = {"workers": "A", "setup": setup, "pauses": 0, "faults": faults}
        duplicate = explore(worker, check=paid_at_most_once, **bounds).counterexample
        if duplicate is not None:
            return str(duplicate.schedule), 0
        escalations += explore(worker, check=_no_escalation, **bounds).violating
    return "", escalations


def on_call(policy: Policy) -> Mark:
    """Grade exercise 3: a policy that picks a safe recovery action for each kind of service."""
    for provider, waited_ms in BANKS:
        scenario = f"the bank {provider}, and you come back after {waited_ms:,} ms"
        try:
            action = policy(provider, waited_ms)
        except Exception as error:
            return Mark(
                False, f"Your function raised {type(error).__name__}: {error}\nHere: {scenario}."
            )
        if action not in (RETRY, LOOK_UP, ESCALATE):
            possible = ", ".join(f'"{option}"' for option in (RETRY, LOOK_UP, ESCALATE))
            return Mark(False, f"Your function returned {action!r}. Possible: {possible}.")
        if action == LOOK_UP and not provider.lookup:
            return Mark(False, f"There is nothing to look up: {scenario}.")
        duplicate, escalations = _evaluate_action(provider, waited_ms, action)
        if duplicate:
            return Mark(False, f"The order is paid twice ({duplicate}): {scenario}.")
        better = next(_better_actions(provider, waited_ms, escalations), None)
        if better:
            return Mark(False, f'You ask a person more often than with "{better}": {scenario}.')
    return Mark(
        True,
        f"Right for all {len(BANKS)} banks: nothing is paid twice, and no person is "
        "asked without need.",
    )


def _better_actions(provider: service, waited_ms: int, escalations: int) -> Iterator[str]:
    """Yield the safe actions that need manual review in fewer schedules."""
    for action in (RETRY, LOOK_UP) if provider.lookup else (RETRY,):
        duplicate, alternative_count = _evaluate_action(provider, waited_ms, action)
        if not duplicate and alternative_count < escalations:
            yield action
