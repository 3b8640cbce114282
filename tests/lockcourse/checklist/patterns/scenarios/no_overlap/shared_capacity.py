"""Two guests want days 1 to 5 in a hotel with two rooms.

Two earlier bookings follow each other within that period, so together they occupy only one room.
"""

from datetime import UTC, datetime

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

INSERT = "INSERT INTO bookings (token, room_type_id, starts_at, ends_at) VALUES"


def midnight(day: int) -> datetime:
    return datetime(2027, 3, day, tzinfo=UTC)


def literal(day: int) -> str:
    return f"'{midnight(day):%F %T}'"


NIGHT = f"starts_at <= {literal(2)} AND ends_at > {literal(2)}"


def setup(lab):
    lab.sql("INSERT INTO room_types (id, units) VALUES (1, 2)")
    for name, start in ("early", 2), ("late", 3), ("cancelled", 3):
        lab.sql(f"{INSERT} ('{name}', 1, {literal(start)}, {literal(start + 1)})")
    lab.sql("UPDATE bookings SET cancelled_at = '2020-01-01' WHERE token = 'cancelled'")


def book(worker):
    period = midnight(1), midnight(5)
    booked = worker.call("book_unit", worker.db, worker.name, 1, *period, lambda _: None)
    return "booked" if booked else "full"


def count_then_book(worker):
    if worker.sql(f"SELECT COUNT(*) FROM bookings WHERE {NIGHT}")[0][0] >= 2:
        return "full"
    worker.sql(f"{INSERT} ('{worker.name}', 1, {literal(1)}, {literal(5)})")
    return "booked"


def check(lab):
    guests = lab.value(f"SELECT COUNT(*) FROM bookings WHERE {NIGHT}")
    assert guests == 2, f"Two rooms have {guests} bookings for one night."
    assert sorted(lab.results.values()) == ["booked", "full"], "A response is wrong."
    return "One guest gets the last room, and the other is told that the hotel is full."


CASES = [
    Case("last_room", book, check, setup, naive=count_then_book, symmetric=True, timeline_steps=4)
]
MUTANTS = [
    Mutant("python", " FOR UPDATE", "", "postgresql"),
    Mutant("php", " FOR UPDATE", "", "mysql"),
    Mutant("laravel", "::lockForUpdate()", "::query()", "mysql"),
    Mutant("laravel", "->whereNull('cancelled_at')", ""),
    Mutant("django", ".select_for_update()", "", "postgresql"),
]
