"""Two guests book overlapping periods, each adjacent to an existing booking."""

from lockcourse.checklist.code.scenario import Case, Mutant

PERIODS = {"A": (10, 12), "B": (11, 13)}


def setup(lab):
    lab.sql("INSERT INTO rooms VALUES (1)")
    lab.sql("INSERT INTO bookings VALUES ('early', 1, 9, 10), ('late', 1, 13, 14)")


def book(worker):
    booked = worker.call("book_room", worker.db, worker.name, 1, *PERIODS[worker.name])
    return "booked" if booked else "taken"


def check_then_book(worker):
    start, end = PERIODS[worker.name]
    if worker.sql(f"SELECT 1 FROM bookings WHERE starts_at < {end} AND ends_at > {start}"):
        return "taken"
    worker.sql(f"INSERT INTO bookings VALUES ('{worker.name}', 1, {start}, {end})")
    return "booked"


def check(lab):
    count = lab.value("SELECT COUNT(*) FROM bookings WHERE starts_at < 12 AND ends_at > 11")
    assert count == 1, f"The room has {count} bookings between 11 and 12."
    assert sorted(lab.results.values()) == ["booked", "taken"], "A response is wrong."
    return "One guest gets the room, and the other is told that it is taken."


CASES = [
    Case("overlap", book, check, setup, naive=check_then_book, symmetric=True, timeline_steps=3)
]
MUTANTS = [
    Mutant("laravel", "->lockForUpdate()", "", "mysql"),
    Mutant("python", " FOR UPDATE", "", "postgresql"),
    Mutant("php", " FOR UPDATE", "", "mysql"),
]
