"""A ticket shop in which a nightly job frees a claim while its payment is still running (F08).

Each seat is a row that is free, claimed ("A pays") or sold. The payment takes 2 s of virtual time.
"""

from typing import Any

from lockcourse.bugs.case import Case
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import late_write
from lockcourse.bugs.workers import Worker
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import sqlite


def last_seat(lab: Lab) -> None:
    """Set up one free seat."""
    lab.shared.seats = sqlite(
        "CREATE TABLE seat (id INTEGER PRIMARY KEY, state TEXT NOT NULL)",
        "INSERT INTO seat VALUES (1, 'free')",
    )


# -- the steps of a sale --------------------------------------------------------------------------


def pay(me: Me) -> None:
    """Wait for the bank to confirm the payment."""
    me.work(2)


def sell(me: Me, seat: int) -> str:
    """Mark the seat as sold, whatever its current state."""
    me.shared.seats.execute("UPDATE seat SET state = ? WHERE id = ?", f"sold to {me.name}", seat)
    return f"seat {seat}"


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
