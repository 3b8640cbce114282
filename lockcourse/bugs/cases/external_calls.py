"""Bugs in calling an external service whose effects cannot be rolled back.

Covers a timeout treated as success (F14), unsafe retries (F15), delayed requests (F17), and expired
or reused idempotency keys (F32). The banks and shops are simulated by
`locklab.stores.external_service`.
"""

import contextlib
from collections.abc import Callable
from typing import Any

from lockcourse.bugs.case import Case
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import (
    event_occurred,
    on_delayed_request,
    on_timeout,
    tokens_never_decrease,
)
from lockcourse.bugs.workers import Worker
from locklab.engine.invariants.builtin import Danger, Invariant
from locklab.engine.model import schedule
from locklab.engine.runtime.handles import Lab, Me
from locklab.engine.search.state_space import Transition
from locklab.stores import KeyReused, ServiceTimeout, service

ORDER, PAY = "order 7", "pay 30"
#: How long the `forgetful` bank keeps an idempotency key.
KEY_RETENTION_MS = 100


def setup_banks(lab: Lab) -> None:
    """Set up three banks.

    `bank` supports idempotency keys, `old_bank` does not, and `forgetful` lets them expire.
    """
    lab.shared.bank = service(keys=True, lookup=True)
    lab.shared.old_bank = service(lookup=True)
    lab.shared.forgetful = service(keys=True, keeps_ms=KEY_RETENTION_MS, lookup=True)


def _check_duplicate_payment(
    invariant: Invariant, state: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Report a second payment. Each service's ledger is the store entry `<service>.done`."""
    ledgers = [entry.value for name, entry in transition.after.items() if name.endswith(".done")]
    payments = sum(effect.what == PAY for ledger in ledgers for effect in ledger)
    if payments <= 1:
        return state, None
    delayed = "delayed " if transition.move.kind == schedule.LATE_REQUEST else ""
    return state, f"{transition.move.worker}'s {delayed}payment is the second one for {ORDER}"


paid_at_most_once = Invariant("An order is paid at most once", _check_duplicate_payment)


def reported_payment_exists(lab: Lab) -> str | None:
    """A payment was made if a worker reports "paid"."""
    shared = lab.shared
    executed = [bank.done() for bank in (shared.bank, shared.old_bank, shared.forgetful)]
    if "paid" in lab.returned.values() and not any(executed):
        return "the order was reported as paid, but no payment was made"
    return None


payment_invariants = [paid_at_most_once, reported_payment_exists]


def payer(
    key: Callable[[Me], str | None], *, service_name: str = "bank", attempts: int = 2
) -> Worker:
    """Build a worker that retries a payment after a timeout, with the idempotency key `key(me)`."""

    def pay(me: Me) -> str:
        for _ in range(attempts):
            try:
                getattr(me.shared, service_name).send(PAY, key=key(me))
            except ServiceTimeout:
                me.note("timed out")
            else:
                return "paid"
        return "unknown"

    return pay


def key_per_order(me: Me) -> str:
    return ORDER


def key_per_attempt(me: Me) -> str:
    return str(me.token())


# -- looking up a payment when the bank has no idempotency keys -----------------------------------


def lookup_payer(*, resends: bool, looks_up: bool = True) -> Worker:
    """Build a worker that looks its payment up after a timeout, at a bank without idempotency keys.

    If it finds nothing, it pays again when `resends` is set. That is unsafe, because the first
    request may still be in transit.
    """

    def pay(me: Me) -> str:
        bank = me.shared.old_bank
        try:
            bank.send(PAY, key=ORDER)
        except ServiceTimeout:
            try:
                if looks_up and bank.find(ORDER):
                    return "paid"
                if resends:
                    bank.send(PAY, key=ORDER)
                    return "paid"
            except ServiceTimeout:
                me.note("timed out again")
            return "needs manual review"
        return "paid"

    return pay


# -- expired idempotency keys ---------------------------------------------------------------------


def slow_retry_payer(*, checks_key_age: bool) -> Worker:
    """Build a worker that retries after 150 ms, at a bank that keeps idempotency keys for 100 ms.

    With `checks_key_age`, it looks the payment up instead of resending an expired key.
    """

    def pay(me: Me) -> str:
        bank, started_at = me.shared.forgetful, me.now()
        try:
            bank.send(PAY, key=ORDER)
        except ServiceTimeout:
            me.sleep(0.15)
            if checks_key_age and (me.now() - started_at) * 1000 >= KEY_RETENTION_MS:
                return "paid" if bank.find(ORDER) else "needs manual review"
            bank.send(PAY, key=ORDER)
        return "paid"

    return pay


def _key_expires(transition: Transition) -> bool:
    """Return whether the `forgetful` bank's idempotency key expires in this step."""
    key = f"forgetful.key {ORDER}"
    gone = key in transition.before and key not in transition.after
    return gone and transition.move.kind == schedule.TIME


# -- an idempotency key reused for a different request --------------------------------------------


def setup_key_reuse_banks(lab: Lab) -> None:
    """Set up a `strict` bank, which rejects a key reused for a new amount, and a `lenient` one."""
    lab.shared.strict = service(keys=True)
    lab.shared.lenient = service(keys=True, compares=False)


def reported_amount_was_paid(lab: Lab) -> str | None:
    """Each amount reported as paid appears in a bank's ledger."""
    executed = [
        request for bank in (lab.shared.strict, lab.shared.lenient) for request, _ in bank.done()
    ]
    for name, result in lab.returned.items():
        if result.startswith("paid") and result.replace("paid", "pay") not in executed:
            return f"{name} reported {result!r}, but the bank's ledger has: {', '.join(executed)}"
    return None


def changed_order_workers(service_name: str) -> dict[str, Worker]:
    """Build two payments, of 30 and of 50, that both use the order ID as their idempotency key."""

    def make_payer(amount: int) -> Worker:
        def pay(me: Me) -> str:
            try:
                getattr(me.shared, service_name).send(f"pay {amount}", key=ORDER)
            except KeyReused:
                me.event("refused")
                return "key already used"
            return f"paid {amount}"

        return pay

    return {"A": make_payer(30), "B": make_payer(50)}


# -- sending state to another system --------------------------------------------------------------


def setup_shops(lab: Lab) -> None:
    """Set up a `strict` shop, which rejects outdated versions, and a `lenient` one."""
    lab.shared.strict = service()
    lab.shared.lenient = service(refuses=False)


def versioned_price_sender(service_name: str) -> Worker:
    """Build a worker that sends the price 5 as version 1, then the price 7 as version 2."""

    def worker(me: Me) -> str:
        shop = getattr(me.shared, service_name)
        for version, euros in enumerate((5, 7), start=1):
            try:
                shop.send(f"price {euros}", version)
            except ServiceTimeout:
                me.note("timed out; the next update will correct the price")
        me.sleep(0.1)  # Keep running, so that a delayed request can still arrive.
        return "done"

    return worker


def setup_outdated_price(lab: Lab) -> None:
    """Set up a shop that shows the price 5, while the current price is 7."""
    lab.shared.shop = service()
    lab.shared.shop.send("price 5")


def shop_shows_current_price(lab: Lab) -> str | None:
    """The requests the shop has executed result in the current price, 7."""
    shown = 0
    for request, _ in lab.shared.shop.done():
        verb, euros = request.split()
        shown = int(euros) + (shown if verb == "add" else 0)
    return None if shown == 7 else f"the price is 7, but the shop shows {shown}"


def price_sender(request: str, *, attempts: int = 2) -> Worker:
    """Build a worker that sends `request` up to `attempts` times, until it gets a reply."""

    def push(me: Me) -> str:
        for _ in range(attempts):
            with contextlib.suppress(ServiceTimeout):
                me.shared.shop.send(request)
                break
        return "done"

    return push


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "a-new-key-for-each-try",
        "F15",
        "the retry after a timeout uses a new idempotency key, so the bank pays again",
        title="New idempotency key for each retry",
        buggy=payer(key_per_attempt),
        fixed=payer(key_per_order),
        setup=setup_banks,
        workers="A",
        faults="?~",
        pauses=0,
        check=payment_invariants,
        danger=on_timeout("a payment timed out", "SEND"),
        mutants={
            "without an idempotency key": payer(lambda me: None),
            "the service ignores idempotency keys": payer(key_per_order, service_name="old_bank"),
        },
    ),
    Case(
        "looked-up-and-sent-again",
        "F17",
        "the lookup finds no payment, so the worker pays again, and then the first request arrives",
        title="Payment resent while the first is in flight",
        buggy=lookup_payer(resends=True),
        fixed=lookup_payer(resends=False),
        setup=setup_banks,
        workers="A",
        faults="?~^",
        pauses=0,
        check=payment_invariants,
        danger=on_delayed_request("a payment arrived after it had timed out", 1),
        mutants={"without the lookup": lookup_payer(resends=True, looks_up=False)},
    ),
    Case(
        "key-forgotten-before-the-retry",
        "F32",
        "the service keeps idempotency keys for 100 ms, but the retry comes after 150 ms",
        title="Idempotency key expires before the retry",
        buggy=slow_retry_payer(checks_key_age=False),
        fixed=slow_retry_payer(checks_key_age=True),
        setup=setup_banks,
        workers="A",
        faults="?",
        pauses=0,
        check=payment_invariants,
        danger=Danger("an idempotency key expired while its payment was unresolved", _key_expires),
    ),
    Case(
        "key-with-another-request",
        "F32",
        "an idempotency key is reused for a new amount, so the bank reports success without paying",
        title="Idempotency key reused for a different request",
        buggy=changed_order_workers("lenient"),
        fixed=changed_order_workers("strict"),
        setup=setup_key_reuse_banks,
        pauses=0,
        check=reported_amount_was_paid,
        danger=event_occurred("a key reused for a different request was rejected", "refused"),
    ),
    Case(
        "older-state-arrives-last",
        "F17",
        "a price update times out, arrives after a newer one, and overwrites it",
        title="Delayed update overwrites a newer one",
        buggy=versioned_price_sender("lenient"),
        fixed=versioned_price_sender("strict"),
        setup=setup_shops,
        workers="A",
        faults="~^",
        pauses=0,
        check=tokens_never_decrease,
        danger=on_delayed_request("an outdated price was rejected", 0),
    ),
    Case(
        "pushed-once",
        "F14",
        "a price update times out and is treated as a success, so the shop keeps the old price",
        title="Timed-out update is never retried",
        buggy=price_sender("price 7", attempts=1),
        fixed=price_sender("price 7"),
        setup=setup_outdated_price,
        workers="A",
        faults="?~",
        pauses=0,
        check=shop_shows_current_price,
        danger=on_timeout("a price update timed out", "SEND"),
        mutants={"sends a difference instead of the price": price_sender("add 2")},
    ),
)
