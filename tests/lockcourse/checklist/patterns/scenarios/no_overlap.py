"""Two guests book overlapping periods, each adjacent to an existing booking."""

import re
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

from lockcourse.checklist.code.rendering import render
from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

PERIODS = {"A": (10, 12), "B": (11, 13)}
DAY = datetime(2027, 3, 1, tzinfo=UTC)
SCHEMA = render("no_overlap", "python", "postgresql").schema
[CONSTRAINT] = re.findall("ALTER TABLE bookings ADD CONSTRAINT [^;]*;", SCHEMA)


def literal(hour: int) -> str:
    return f"'{DAY + timedelta(hours=hour):%F %T}'"


def period(*hours: int) -> list[datetime]:
    return [DAY + timedelta(hours=hour) for hour in hours]


def insertion(**periods: tuple[int, int]) -> str:
    rows = ", ".join(
        f"('{name}', 1, {literal(start)}, {literal(end)})" for name, (start, end) in periods.items()
    )
    return f"INSERT INTO bookings (token, room_id, starts_at, ends_at) VALUES {rows}"


def setup(lab):
    lab.sql("INSERT INTO rooms (id) VALUES (1)")
    lab.sql(insertion(early=(9, 10), late=(13, 14), cancelled=(10, 13)))
    lab.sql("UPDATE bookings SET cancelled_at = '2020-01-01' WHERE token = 'cancelled'")


def book(worker):
    times = period(*PERIODS[worker.name])
    booked = worker.call("book_room", worker.db, worker.name, 1, *times)
    return "booked" if booked else "taken"


def check_then_book(worker):
    start, end = PERIODS[worker.name]
    overlaps = f"starts_at < {literal(end)} AND ends_at > {literal(start)} AND cancelled_at IS NULL"
    if worker.sql(f"SELECT 1 FROM bookings WHERE {overlaps}"):
        return "taken"
    worker.sql(insertion(**{worker.name: (start, end)}))
    return "booked"


def check(lab):
    overlaps = f"starts_at < {literal(12)} AND ends_at > {literal(11)}"
    count = lab.value(f"SELECT COUNT(*) FROM bookings WHERE {overlaps} AND cancelled_at IS NULL")
    assert count == 1, f"The room has {count} bookings between 11 and 12."
    assert sorted(lab.results.values()) == ["booked", "taken"], "A response is wrong."
    return "One guest gets the room, and the other is told that it is taken."


def book_or_insert(worker):
    """B is another program, which takes no lock and does not look for overlaps."""
    if worker.name == "A":
        return book(worker)

    def insert():
        worker.sql(f"{insertion(B=(11, 13))} ON CONFLICT (token) DO NOTHING")

    try:
        worker.transaction(insert)
    except Exception as error:
        if "bookings_no_overlap" not in str(error):
            raise
        return "taken"
    return "booked"


def check_hold(lab):
    outcome = check(lab)
    assert lab.value("SELECT COUNT(held_until) FROM bookings") == 1, "The hold has no deadline."
    return outcome


def setup_overdue(lab):
    lab.sql("INSERT INTO rooms (id) VALUES (1)")
    lab.sql(insertion(old=(1, 2), fresh=(2, 3), left=(3, 4), paid=(4, 5)))
    for name, deadline in (("left", 1), ("paid", 1), ("fresh", 9999999999)):
        lab.sql(f"UPDATE bookings SET held_until = {deadline} WHERE token = '{name}'")


def expire_or_pay(worker):
    def save():
        worker.sql("INSERT INTO rooms (id) VALUES (2)")  # Stands for the payment's row.

    if worker.name == "A":
        return worker.call("expire_bookings", worker.db)
    return worker.call("confirm_booking", worker.db, "paid", save)


def check_expiry(lab):
    active = "SELECT 1 FROM bookings WHERE cancelled_at IS NULL AND starts_at = {}"
    kept = {start for start in range(1, 5) if lab.sql(active.format(literal(start)))}
    assert kept - {4} == {1, 2}, "The wrong bookings expired."
    saved = bool(lab.sql("SELECT 1 FROM rooms WHERE id = 2"))
    assert lab.results["B"] == saved == (4 in kept), "The payment and the booking disagree."
    return "The late payment either keeps its booking or is refunded."


def resubmit(worker: Any) -> int | None:
    return worker.call("book_room", worker.db, "cancelled", 1, *period(10, 13))


def check_refused(lab: Any) -> str:
    assert set(lab.results.values()) == {None}, "A cancelled hold was reported as booked."
    return "A form whose hold was cancelled is refused."


OVERLAP = Case(
    "overlap",
    book,
    check,
    setup,
    naive=check_then_book,
    naive_schema_omits=CONSTRAINT,
    symmetric=True,
    timeline_steps=3,
)
CASES = [
    OVERLAP,
    replace(OVERLAP, name="hold", variant="hold", check=check_hold),
    Case("late_payment", expire_or_pay, check_expiry, setup_overdue, variant="hold"),
    Case("resubmitted", resubmit, check_refused, setup, variant="hold", symmetric=True),
    Case("other_program", book_or_insert, check, setup, databases=["postgresql"]),
]
MUTANTS = [
    Mutant("laravel", "lockForUpdate()->", "", "mysql"),
    Mutant("python", " FOR UPDATE", "", "mysql"),
    Mutant("python", "ends_at) WITH &&", "ends_at) WITH =", "postgresql"),
    Mutant("php", " WHERE (cancelled_at IS NULL)", "", "postgresql"),
    Mutant("laravel", "ends_at) WITH &&", "ends_at) WITH =", "postgresql", case="other_program"),
    Mutant("php", " FOR UPDATE", "", "mysql"),
    Mutant("php", " AND cancelled_at IS NULL LIMIT", " LIMIT"),
    Mutant("python", ' AND held_until IS NOT NULL",', '",', case="late_payment"),
    Mutant(
        "laravel", "'held_until')->whereNull('cancelled_at')", "'held_until')", case="late_payment"
    ),
    Mutant("django", ".select_for_update()", "", "mysql"),
    Mutant("django", "if booking.held_until:", "if True:", case="late_payment"),
    Mutant("symfony", " FOR UPDATE", "", "mysql"),
    Mutant("symfony", "NOT NULL AND cancelled_at IS NULL", "NOT NULL", case="late_payment"),
]
