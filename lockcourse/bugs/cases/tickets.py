"""A ticket shop for practising how to shorten a critical section.

The steps of a sale are separate functions, so that a notebook can move them out of the lock. In
virtual time, the customer takes 20 s, the payment 2 s and the PDF 1 s. Each seat is a row that is
free, claimed ("A pays") or sold. In the catalogue case (F08), a nightly job frees a claim while its
payment is still running.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from typing import Any

from lockcourse.bugs.case import Case
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import late_write
from lockcourse.bugs.workers import Worker
from locklab.engine.replay import simulate
from locklab.engine.runtime.handles import Lab, Me
from locklab.locks import Acquired, CompareAndDelete
from locklab.stores import sqlite

LEASE_MS = 60_000
HOUR_MS = 3_600_000


def setup_two_seats(lab: Lab) -> None:
    """Set up two free seats."""
    _setup_seats(lab, 2)


def last_seat(lab: Lab) -> None:
    """Set up one free seat."""
    _setup_seats(lab, 1)


def _setup_seats(lab: Lab, count: int) -> None:
    rows = ", ".join(f"({number}, 'free')" for number in range(1, count + 1))
    lab.shared.seats = sqlite(
        "CREATE TABLE seat (id INTEGER PRIMARY KEY, state TEXT NOT NULL)",
        f"INSERT INTO seat VALUES {rows}",
    )


# -- the steps of a sale --------------------------------------------------------------------------


def make_pdf(me: Me) -> None:
    """Render the seating plan, which does not depend on the chosen seat."""
    me.work(1)


def ask_customer(me: Me) -> None:
    """Wait for the customer to choose the ticket options."""
    me.work(20)


def pay(me: Me) -> None:
    """Wait for the bank to confirm the payment."""
    me.work(2)


def free_seat(me: Me) -> Any:
    """Return the ID of the first free seat, or None."""
    return me.shared.seats.execute("SELECT min(id) FROM seat WHERE state = 'free'").value


def sell(me: Me, seat: int) -> str:
    """Mark the seat as sold, whatever its current state."""
    me.shared.seats.execute("UPDATE seat SET state = ? WHERE id = ?", f"sold to {me.name}", seat)
    return f"seat {seat}"


@contextlib.contextmanager
def concert_lock(me: Me) -> Iterator[None]:
    """Hold the concert's lock. If it is busy, block until the holder signals its release."""
    lock = CompareAndDelete(me.redis, "lock", ttl_ms=LEASE_MS, token=me.token)
    while not isinstance(acquisition := lock.acquire(), Acquired):
        me.redis.blpop("free", timeout=60)
    with me.critical_section():
        yield
    lock.release(acquisition.grant)
    me.redis.rpush("free", "now")


# -- claim, work, confirm --------------------------------------------------------------------------


def claim(me: Me) -> Any:
    """Claim a free seat atomically, and return its ID or None.

    The outer `state = 'free'` matters on PostgreSQL: after waiting for a row lock, it rechecks the
    outer condition but does not rerun the subquery.
    """
    return me.shared.seats.execute(
        "UPDATE seat SET state = ? WHERE state = 'free' AND id = "
        "(SELECT min(id) FROM seat WHERE state = 'free') RETURNING id",
        f"{me.name} pays",
    ).value


def confirm(me: Me, seat: int) -> str:
    """Mark the seat as sold only if this worker still has the claim."""
    sold = me.shared.seats.execute(
        "UPDATE seat SET state = ? WHERE id = ? AND state = ?",
        f"sold to {me.name}",
        seat,
        f"{me.name} pays",
    ).rowcount
    if not sold:
        me.event("refused")
        return "claim expired, payment refunded"
    return f"seat {seat}"


def reserving_buyer(finish: Any) -> Worker:
    """Build a buyer that claims a seat, pays, and calls `finish(me, seat)`."""

    def buyer(me: Me) -> str:
        seat = claim(me)
        if seat is None:
            return "sold out"
        pay(me)
        return str(finish(me, seat))

    return buyer


def with_a_nightly_job(buyer: Worker) -> dict[str, Worker]:
    """Run `buyer` now as A and after ten minutes as B, when cleanup job N frees all claims."""

    def late_buyer(me: Me) -> Any:
        me.sleep(600)
        return buyer(me)

    def free_claims(me: Me) -> None:
        me.sleep(600)
        me.shared.seats.execute("UPDATE seat SET state = 'free' WHERE state LIKE '% pays'")

    return {"A": buyer, "B": late_buyer, "N": free_claims}


def sold_once(lab: Lab) -> str | None:
    """No seat is sold to two customers."""
    seats = [result for result in lab.returned.values() if str(result).startswith("seat")]
    duplicates = {seat for seat in seats if seats.count(seat) > 1}
    return f"{duplicates.pop()} is sold twice" if duplicates else None


def describe_throughput(buyer: Worker) -> str:
    """Simulate two concurrent buyers, and describe the longest lock hold and the total time."""
    trace = simulate(buyer, setup=setup_two_seats, check=sold_once)
    longest_hold_ms, locked_since = 0, None
    for step in trace.steps:
        is_locked = "lock" in step.transition.after
        locked_since = step.at_ms if is_locked and locked_since is None else locked_since
        if locked_since is not None and not is_locked:
            longest_hold_ms, locked_since = max(longest_hold_ms, step.at_ms - locked_since), None
    rate = (
        f"at most {HOUR_MS // longest_hold_ms:,} customers an hour"
        if longest_hold_ms
        else "it does not limit throughput"
    )
    return (
        f"lock held for {longest_hold_ms / 1000:g} s: {rate}; both have a ticket after "
        f"{trace.steps[-1].at_ms / 1000:g} s"
    )


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "sold-without-its-claim",
        "F08",
        "a claim is reassigned during a slow payment, and the seat is sold twice",
        title="Seat sold after its claim was reassigned",
        buggy=with_a_nightly_job(reserving_buyer(sell)),
        fixed=with_a_nightly_job(reserving_buyer(confirm)),
        setup=last_seat,
        workers="ABN",
        check=sold_once,
        danger=late_write,
    ),
)
