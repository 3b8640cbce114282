"""Nine techniques for enforcing one invariant: voucher 7 is paid out exactly once.

Two workers handle duplicates of one request, such as a double click or a redelivered message.
`lockcompat.bugs.ways` compares the techniques on each database. The module also has one catalogue
case, a script that bypasses the application's lock (F50).
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from lockcourse.bugs.case import Case
from lockcourse.bugs.cases.database import duplicate_rejected, with_lease
from lockcourse.bugs.cases.transactions import execute_with_retry
from lockcourse.bugs.results import with_results
from lockcourse.bugs.workers import Worker
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import sqlite

TABLES = (
    "CREATE TABLE voucher (id INTEGER PRIMARY KEY, paid INTEGER)",
    "INSERT INTO voucher VALUES (7, 0)",
    "CREATE TABLE versioned (id INTEGER PRIMARY KEY, paid INTEGER, version INTEGER)",
    "INSERT INTO versioned VALUES (7, 0, 1)",
    "CREATE TABLE payout (voucher INTEGER PRIMARY KEY)",
    "CREATE TABLE request (id VARCHAR(50) PRIMARY KEY, answer TEXT)",
    "CREATE TABLE job (voucher INTEGER PRIMARY KEY, worker TEXT)",
    "INSERT INTO job VALUES (7, NULL)",
)


def voucher(lab: Lab, engine: Callable[..., Any] = sqlite) -> None:
    """Set up the unpaid voucher, with the tables for every technique, in a database of `engine`."""
    lab.shared.db = engine(*TABLES)


def paid_once(lab: Lab) -> str | None:
    """The voucher is paid out exactly once."""
    queries = ("paid FROM voucher", "paid FROM versioned", "count(*) FROM payout")
    paid = sum(lab.shared.db.execute(f"SELECT {query}").value for query in queries)
    return None if paid == 1 else f"the voucher was paid out {paid} times"


def check_then_pay(me: Me) -> str:
    """Check, then pay. Without further protection, this is a check-then-act race."""
    if me.shared.db.execute("SELECT paid FROM voucher WHERE id = 7").value:
        return "paid before"
    me.shared.db.execute("UPDATE voucher SET paid = paid + 1 WHERE id = 7")
    return "paid"


# -- techniques for SQLite and PostgreSQL ---------------------------------------------------------


def unique_key(me: Me) -> str:
    """Record the payout as a row whose primary key rejects duplicates."""
    inserted = me.shared.db.execute("INSERT INTO payout VALUES (7) ON CONFLICT DO NOTHING").rowcount
    return "paid" if inserted else "paid before"


def conditional_update(me: Me) -> str:
    """Check and pay atomically with a conditional UPDATE."""
    affected = me.shared.db.execute(
        "UPDATE voucher SET paid = paid + 1 WHERE id = 7 AND paid = 0"
    ).rowcount
    return "paid" if affected else "paid before"


def optimistic_locking(me: Me) -> str:
    """Pay with optimistic locking, making up to three attempts."""
    for _ in range(3):
        paid, read_version = me.shared.db.execute("SELECT paid, version FROM versioned").rows[0]
        if paid:
            return "paid before"
        if me.shared.db.execute(
            "UPDATE versioned SET paid = paid + 1, version = version + 1 "
            "WHERE id = 7 AND version = ?",
            read_version,
        ).rowcount:
            return "paid"
        me.event("again")
    return "gave up"


def transaction(begin: str) -> Worker:
    """Build a worker whose transaction starts with the statement `begin`."""

    def pay(me: Me) -> str:
        """Check and pay in one transaction."""
        execute_with_retry(me, begin, on="db")
        result = check_then_pay(me)
        me.shared.db.execute("COMMIT")
        return result

    return pay


def row_lock(me: Me) -> str:
    """Check and pay under a row lock, which is held until the transaction ends."""
    me.shared.db.execute("BEGIN")
    paid = me.shared.db.execute("SELECT paid FROM voucher WHERE id = 7 FOR UPDATE").value
    if not paid:
        me.shared.db.execute("UPDATE voucher SET paid = paid + 1 WHERE id = 7")
    me.shared.db.execute("COMMIT")
    return "paid before" if paid else "paid"


def advisory_lock(me: Me) -> str:
    """Check and pay under a PostgreSQL advisory lock, which is held until the transaction ends."""
    me.shared.db.execute("BEGIN")
    me.shared.db.execute("SELECT pg_advisory_xact_lock(7)")
    result = check_then_pay(me)
    me.shared.db.execute("COMMIT")
    return result


def idempotency_record(begin: str) -> Worker:
    """Build an idempotent worker whose transaction starts with the statement `begin`."""

    def pay(me: Me) -> str:
        """Store the idempotency key and the response in the same transaction as the payout."""
        execute_with_retry(me, begin, on="db")
        inserted = me.shared.db.execute(
            "INSERT INTO request VALUES ('click 1', 'paid') ON CONFLICT DO NOTHING"
        ).rowcount
        if inserted:
            me.shared.db.execute("UPDATE voucher SET paid = paid + 1 WHERE id = 7")
        me.shared.db.execute("COMMIT")
        return "paid" if inserted else "paid before"

    return pay


NEXT_UNCLAIMED_JOB = "SELECT voucher FROM job WHERE worker IS NULL ORDER BY voucher LIMIT 1"


def claimed_job(next_job_query: str) -> Worker:
    """Build a queue consumer. `next_job_query` selects an unclaimed job."""

    def pay(me: Me) -> str:
        """Find and claim the payout job in one statement, then pay."""
        job = me.shared.db.execute(
            f"UPDATE job SET worker = ? WHERE voucher = ({next_job_query}) RETURNING voucher",
            me.name,
        ).value
        if job is None:
            return "nothing to do"
        me.shared.db.execute("UPDATE voucher SET paid = paid + 1 WHERE id = ?", job)
        return "paid"

    return pay


# -- variants for MariaDB and MySQL ---------------------------------------------------------------


def unique_key_mysql(me: Me) -> str:
    """Like `unique_key`, with INSERT IGNORE, which reports a duplicate as 0 affected rows."""
    inserted = me.shared.db.execute("INSERT IGNORE INTO payout VALUES (7)").rowcount
    return "paid" if inserted else "paid before"


def named_lock(me: Me) -> str:
    """Check and pay under GET_LOCK. COMMIT does not release it, so release it afterwards."""
    if not me.shared.db.execute("SELECT GET_LOCK('voucher 7', 10)").value:
        return "busy"
    me.shared.db.execute("BEGIN")
    result = check_then_pay(me)
    me.shared.db.execute("COMMIT")
    me.shared.db.execute("SELECT RELEASE_LOCK('voucher 7')")
    return result


def serializable(me: Me) -> str:
    """Check and pay at SERIALIZABLE, retrying the whole transaction after a deadlock.

    The isolation level must be set before each BEGIN.
    """
    db = me.shared.db
    for _ in range(3):
        db.execute("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
        db.execute("BEGIN")
        try:
            result = check_then_pay(me)
            db.execute("COMMIT")
        except db.OperationalError:
            db.execute("ROLLBACK")
            me.event("again")
            me.sleep(0.01)
        else:
            return result
    return "gave up"


def idempotency_record_mysql(me: Me) -> str:
    """Like `idempotency_record`, with INSERT IGNORE."""
    me.shared.db.execute("BEGIN")
    inserted = me.shared.db.execute(
        "INSERT IGNORE INTO request VALUES ('click 1', 'paid')"
    ).rowcount
    if inserted:
        me.shared.db.execute("UPDATE voucher SET paid = paid + 1 WHERE id = 7")
    me.shared.db.execute("COMMIT")
    return "paid" if inserted else "paid before"


def claimed_job_mysql(me: Me) -> str:
    """Like `claimed_job`, but lock the row first, because UPDATE has no RETURNING here."""
    me.shared.db.execute("BEGIN")
    job = me.shared.db.execute(f"{NEXT_UNCLAIMED_JOB} FOR UPDATE SKIP LOCKED").value
    if job is not None:
        me.shared.db.execute("UPDATE job SET worker = ? WHERE voucher = ?", me.name, job)
        me.shared.db.execute("UPDATE voucher SET paid = paid + 1 WHERE id = ?", job)
    me.shared.db.execute("COMMIT")
    return "nothing to do" if job is None else "paid"


# -- F50: a script that bypasses the lock ---------------------------------------------------------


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
