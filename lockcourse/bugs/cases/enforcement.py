"""A script that bypasses the application's lock (F50).

Voucher 7 must be paid out exactly once, although two workers handle duplicates of one request.
"""

from lockcourse.bugs.case import Case
from lockcourse.bugs.cases.database import duplicate_rejected, with_lease
from lockcourse.bugs.results import with_results
from lockcourse.bugs.workers import Worker
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import sqlite

TABLES = (
    "CREATE TABLE voucher (id INTEGER PRIMARY KEY, paid INTEGER)",
    "INSERT INTO voucher VALUES (7, 0)",
    "CREATE TABLE payout (voucher INTEGER PRIMARY KEY)",
)


def voucher(lab: Lab) -> None:
    """Set up the unpaid voucher."""
    lab.shared.db = sqlite(*TABLES)


def paid_once(lab: Lab) -> str | None:
    """The voucher is paid out exactly once."""
    queries = ("paid FROM voucher", "count(*) FROM payout")
    paid = sum(lab.shared.db.execute(f"SELECT {query}").value for query in queries)
    return None if paid == 1 else f"the voucher was paid out {paid} times"


def check_then_pay(me: Me) -> str:
    """Check, then pay. Without further protection, this is a check-then-act race."""
    if me.shared.db.execute("SELECT paid FROM voucher WHERE id = 7").value:
        return "paid before"
    me.shared.db.execute("UPDATE voucher SET paid = paid + 1 WHERE id = 7")
    return "paid"


def unique_key(me: Me) -> str:
    """Record the payout as a row whose primary key rejects duplicates."""
    inserted = me.shared.db.execute("INSERT INTO payout VALUES (7) ON CONFLICT DO NOTHING").rowcount
    return "paid" if inserted else "paid before"


def admin_script(pay: Worker) -> Worker:
    """Build an admin script that calls `pay` without acquiring the lock."""

    def worker(me: Me) -> str:
        with me.critical_section():
            return str(pay(me))

    return worker


def shop_and_script(pay: Worker) -> dict[str, Worker]:
    """Build the shop (A), which acquires a Redis lock, and the admin script (S), which does not."""
    return {"A": with_lease(pay), "S": admin_script(pay)}


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "script-without-the-lock",
        "F50",
        "the service acquires the lock, but an admin script bypasses it",
        title="Admin script bypasses the lock",
        buggy=shop_and_script(check_then_pay),
        fixed=shop_and_script(unique_key),
        setup=voucher,
        workers="AS",
        pauses=0,
        check=paid_once,
        danger=duplicate_rejected,
        mutants={
            "only the script uses the unique key": {
                "A": with_lease(check_then_pay),
                "S": admin_script(unique_key),
            }
        },
    ),
)
