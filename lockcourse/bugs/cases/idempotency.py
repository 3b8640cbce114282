"""Bugs in using a database record to run an operation only once.

Covers idempotency records (F32), writes that are retried (F15) or cancelled (F17) after a timeout,
and jobs that must run once per period (F22).

An idempotency record is a row with the operation's key and its state. "in progress" means that a
worker has started and may have paid. "done" means that it has paid, and must never change.
"""

import contextlib
import sqlite3
from collections.abc import Callable
from typing import Any

from lockcourse.bugs.case import Case
from lockcourse.bugs.cases.external_calls import ORDER, PAY, paid_at_most_once
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import event_occurred, on_delayed_request, on_reply, on_timeout
from lockcourse.bugs.workers import Worker, lease_lock
from lockcourse.locks import Acquired
from locklab.engine.invariants.builtin import Danger, Invariant
from locklab.engine.model import schedule
from locklab.engine.model.commands import CRASHED
from locklab.engine.runtime.handles import Lab, Me
from locklab.engine.search.state_space import Transition
from locklab.stores import ConnectionLost, ServiceTimeout, service, sqlite

# -- one record for each operation ----------------------------------------------------------------

#: The key under which the record appears in the checker's store state.
RECORD_KEY = f"db.operation {ORDER}"
INSERT_RECORD = f"INSERT INTO operation VALUES ('{ORDER}', 'in progress')"
INSERT_IF_ABSENT = f"{INSERT_RECORD} ON CONFLICT DO NOTHING"
UPSERT = f"{INSERT_RECORD} ON CONFLICT (key) DO UPDATE SET state = 'in progress'"
SELECT_STATE = f"SELECT state FROM operation WHERE key = '{ORDER}'"
MARK_DONE = f"UPDATE operation SET state = 'done' WHERE key = '{ORDER}'"
MARK_FAILED = f"UPDATE operation SET state = 'failed' WHERE key = '{ORDER}'"

InProgressHandler = Callable[[Me], str]


def setup_records(lab: Lab) -> None:
    """Set up the record table, a `bank` with idempotency keys, and an `old_bank` without."""
    lab.shared.db = sqlite("CREATE TABLE operation (key TEXT PRIMARY KEY, state TEXT)")
    lab.shared.bank = service(keys=True)
    lab.shared.old_bank = service()


def pay(me: Me, bank_name: str = "bank", *, key: str | None = ORDER, timeout_sql: str = "") -> str:
    """Pay and mark the record as done.

    After a timeout, run `timeout_sql` if it is given; otherwise the record stays in progress.
    """
    try:
        getattr(me.shared, bank_name).send(PAY, key=key)
    except ServiceTimeout:
        if timeout_sql:
            me.shared.db.execute(timeout_sql)
        return "unknown"
    me.shared.db.execute(MARK_DONE)
    return "paid"


def report_in_progress(me: Me) -> str:
    """Tell the caller to retry later, like an HTTP 409 response."""
    return "in progress"


def request_handler(
    insert_sql: str = INSERT_IF_ABSENT,
    on_in_progress: InProgressHandler = report_in_progress,
    *,
    bank_name: str = "bank",
    timeout_sql: str = "",
) -> Worker:
    """Build a handler that pays if `insert_sql` affects a row.

    If the record already exists but is not done, the handler calls `on_in_progress`.
    """

    def handle(me: Me) -> str:
        if me.shared.db.execute(insert_sql).rowcount:
            return pay(me, bank_name, timeout_sql=timeout_sql)
        return "paid" if me.shared.db.execute(SELECT_STATE).value == "done" else on_in_progress(me)

    return handle


def pay_inside_transaction(me: Me) -> str:
    """Insert the record and pay in one transaction, so that a crash rolls back only the record."""
    db = me.shared.db
    try:
        db.execute("BEGIN IMMEDIATE")
    except sqlite3.OperationalError:
        return "busy"
    if db.execute(INSERT_IF_ABSENT).rowcount:
        pay(me, "old_bank")
    db.execute("COMMIT")
    return "paid"


def takeover_handler(*, key: str | None) -> InProgressHandler:
    """Build a handler that polls the record three times, then pays with `key`."""

    def take_over(me: Me) -> str:
        for _ in range(3):
            me.sleep(0.06)
            if me.shared.db.execute(SELECT_STATE).value == "done":
                return "paid"
        return pay(me, key=key)

    return take_over


def pay_without_deduplication(me: Me) -> str:
    return pay(me, "old_bank")


def request_manual_review(me: Me) -> str:
    me.event("escalated")
    return "needs manual review"


def duplicate_is_not_an_error(lab: Lab) -> str | None:
    """A duplicate request does not fail with a duplicate-key error."""
    for name, outcome in lab.outcome.items():
        if isinstance(outcome.error, sqlite3.IntegrityError):
            return f"{name}'s caller got a database error for a harmless duplicate request"
    return None


def no_abandoned_record(lab: Lab) -> str | None:
    """No caller is told "in progress" about a record that a crashed worker abandoned."""
    if (
        CRASHED in lab.outcome.values()
        and lab.shared.db.execute(SELECT_STATE).value == "in progress"
    ):
        for name, result in lab.returned.items():
            if result == "in progress":
                return f"{name} was told to retry later, but the worker that was paying has crashed"
    return None


def _check_done_is_final(
    invariant: Invariant, state: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Report a step that changes or deletes a record whose state is "done"."""
    before, after = transition.before.get(RECORD_KEY), transition.after.get(RECORD_KEY)
    if before is not None and before.text == "done" and before != after:
        new_state = "deleted" if after is None else after.text
        return state, f"{transition.move.worker} changed the record from done to {new_state}"
    return state, None


done_is_final = Invariant("A completed record never changes", _check_done_is_final)


def _crashes_in_progress(transition: Transition) -> bool:
    record = transition.before.get(RECORD_KEY)
    in_progress = record is not None and record.text == "in progress"
    return in_progress and transition.move.kind == schedule.CRASH


duplicate_rejected = on_reply("a duplicate record was rejected", "INSERT", reply=0)
crashed_in_progress = Danger(
    "a worker crashed while its payment was in progress", _crashes_in_progress
)

# -- retrying a write after a lost reply ----------------------------------------------------------


def setup_account_and_page(lab: Lab) -> None:
    """Set up a balance of 100 and an empty page, each with a place to record operation IDs."""
    lab.shared.db = sqlite(
        "CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER)",
        "INSERT INTO account VALUES (1, 100)",
        "CREATE TABLE operation (key TEXT PRIMARY KEY, state TEXT)",
        "CREATE TABLE page (id INTEGER PRIMARY KEY, text TEXT, version INTEGER, operation TEXT)",
        "INSERT INTO page VALUES (1, '', 1, '')",
    )


def retried_withdrawal(*, records_operation: bool) -> Worker:
    """Build a withdrawal of 30 that repeats its whole transaction if the connection is lost."""

    def withdraw(me: Me) -> str:
        db = me.shared.db
        for _ in range(2):
            with contextlib.suppress(ConnectionLost):
                db.execute("BEGIN IMMEDIATE")
                if not records_operation or db.execute(INSERT_IF_ABSENT).rowcount:
                    db.execute("UPDATE account SET balance = balance - 30")
                db.execute("COMMIT")
                return "done"
            me.note("no reply")
        return "unknown"

    return withdraw


def withdrawn_once(lab: Lab) -> str | None:
    """A successful withdrawal deducted 30 exactly once."""
    balance = lab.shared.db.execute("SELECT balance FROM account").value
    violated = lab.returned.get("A") == "done" and balance != 70
    return f"withdrawing 30 from 100 left a balance of {balance}" if violated else None


def retrying_editor(*, detects_own_write: bool) -> Worker:
    """Build a worker that appends its name with optimistic locking, making up to three attempts.

    With `detects_own_write`, it uses the stored operation ID to see that an earlier attempt
    succeeded. The row keeps only the latest ID, so this fails if another editor writes in between.
    """

    def edit(me: Me) -> str:
        db, operation_id = me.shared.db, me.token()
        for _ in range(3):
            text, version, last_operation = db.execute(
                "SELECT text, version, operation FROM page"
            ).rows[0]
            if detects_own_write and last_operation == operation_id:
                return "saved"
            with contextlib.suppress(ConnectionLost):
                sql = (
                    "UPDATE page SET text = ?, version = version + 1, operation = ? "
                    "WHERE id = 1 AND version = ?"
                )
                if db.execute(sql, text + me.name, operation_id, version).rowcount:
                    return "saved"
        return "gave up"

    return edit


def no_duplicate_edit(lab: Lab) -> str | None:
    """Each worker's one-letter name appears in the page at most once."""
    text = lab.shared.db.execute("SELECT text FROM page").value
    return f"an edit was applied twice: the text is {text}" if len(set(text)) < len(text) else None


# -- a cancellation that overtakes its order ------------------------------------------------------

INSERT_ORDER = f"INSERT INTO operation VALUES ('{ORDER}', 'ordered') ON CONFLICT DO NOTHING"
DELETE_ORDER = f"DELETE FROM operation WHERE key = '{ORDER}'"
#: Cancels an existing order, or leaves a row that blocks the INSERT of a delayed one.
WRITE_TOMBSTONE = (
    f"INSERT INTO operation VALUES ('{ORDER}', 'cancelled') "
    f"ON CONFLICT (key) DO UPDATE SET state = 'cancelled'"
)


def cancelling_worker(cancel_sql: str) -> Worker:
    """Build a worker that places an order, and runs `cancel_sql` if it gets no reply."""

    def order(me: Me) -> str:
        try:
            me.shared.db.execute(INSERT_ORDER)
        except ConnectionLost:
            me.shared.db.execute(cancel_sql)
            me.sleep(0.1)  # Keep running, so that a delayed request can still arrive.
            return "cancelled"
        return "ordered"

    return order


def cancellation_is_final(lab: Lab) -> str | None:
    """An order reported as cancelled is not active at the end."""
    if (
        "cancelled" in lab.returned.values()
        and lab.shared.db.execute(SELECT_STATE).value == "ordered"
    ):
        return "the order was cancelled but will still be delivered"
    return None


# -- once per period ------------------------------------------------------------------------------


def setup_job_tables(lab: Lab) -> None:
    """Set up a log of job runs, and a table with a unique row for each job and period."""
    lab.shared.db = sqlite(
        "CREATE TABLE run (id INTEGER PRIMARY KEY, worker TEXT)",
        "CREATE TABLE period (job TEXT, due TEXT, PRIMARY KEY (job, due))",
    )


def scheduled_workers(may_run: Callable[[Me], bool], *, hold_s: float = 0) -> dict[str, Worker]:
    """Build two schedulers for a job that is due at 900 ms. B's clock is 200 ms behind.

    Each acquires a correct lock, runs the job if `may_run(me)`, and keeps the lock for `hold_s`.
    """

    def scheduler(clock_lag_s: float) -> Worker:
        def run(me: Me) -> str:
            me.sleep(0.9 + clock_lag_s)
            lock = lease_lock(me)
            acquisition = lock.acquire()
            if not isinstance(acquisition, Acquired):
                return "busy"
            with me.critical_section():
                if not may_run(me):
                    return "already done"
                me.shared.db.execute("INSERT INTO run (worker) VALUES (?)", me.name)
            if hold_s:
                me.sleep(hold_s)
            lock.release(acquisition.grant)
            return "done"

        return run

    return {"A": scheduler(0), "B": scheduler(0.2)}


def once_per_period(get_period: Callable[[Me], str]) -> Callable[[Me], bool]:
    """Build a predicate that is true only for the first worker to claim `get_period(me)`."""
    sql = "INSERT INTO period VALUES ('report', ?) ON CONFLICT DO NOTHING"
    return lambda me: bool(me.shared.db.execute(sql, get_period(me)).rowcount)


def always(me: Me) -> bool:
    return True


def ran_at_most_once(lab: Lab) -> str | None:
    """The job ran at most once in the period."""
    count = lab.shared.db.execute("SELECT count(*) FROM run").value
    return None if count <= 1 else f"the job of one period ran {count} times"


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "runs-twice-per-period",
        "F22",
        "a job finishes and releases its lock before a host with a slower clock starts it again",
        title="Scheduled job runs twice in one period",
        buggy=scheduled_workers(always),
        fixed=scheduled_workers(once_per_period(lambda me: "12:00")),
        setup=setup_job_tables,
        pauses=0,
        check=ran_at_most_once,
        danger=on_reply("a second run in the same period was rejected", "INSERT", reply=0),
        mutants={
            "period taken from the local clock": scheduled_workers(
                once_per_period(lambda me: str(int(me.now())))
            ),
            "lock held for at least 50 ms": scheduled_workers(always, hold_s=0.05),
        },
    ),
    Case(
        "commit-without-an-answer",
        "F15",
        "the reply to COMMIT is lost, and the retry applies the whole transaction again",
        title="Transaction repeated after a lost COMMIT reply",
        buggy=retried_withdrawal(records_operation=False),
        fixed=retried_withdrawal(records_operation=True),
        setup=setup_account_and_page,
        workers="A",
        faults="?~",
        pauses=0,
        check=withdrawn_once,
        danger=on_reply(
            "a retry found that the operation had already been committed", "INSERT", reply=0
        ),
    ),
    Case(
        "edited-again-after-its-own-write",
        "F15",
        "after a lost reply, the worker does not recognize its own write and repeats the edit",
        title="Edit repeated after a lost reply",
        buggy=retrying_editor(detects_own_write=False),
        fixed=retrying_editor(detects_own_write=True),
        setup=setup_account_and_page,
        workers="A",
        faults="?~",
        pauses=0,
        check=no_duplicate_edit,
        danger=on_timeout("a write got no reply", "UPDATE"),
    ),
    Case(
        "cancelled-before-it-arrived",
        "F17",
        "the cancellation finds nothing to delete, and then the delayed order arrives",
        title="Cancellation overtakes the order",
        buggy=cancelling_worker(DELETE_ORDER),
        fixed=cancelling_worker(WRITE_TOMBSTONE),
        setup=setup_records,
        workers="A",
        faults="~^",
        pauses=0,
        check=cancellation_is_final,
        danger=on_delayed_request("a delayed order was blocked by its cancellation record", 0),
    ),
    Case(
        "record-goes-back",
        "F32",
        'an upsert resets a completed idempotency record to "in progress"',
        title="Upsert resets a completed idempotency record",
        buggy=request_handler(UPSERT),
        fixed=request_handler(),
        setup=setup_records,
        faults="?",
        pauses=0,
        check=done_is_final,
        danger=duplicate_rejected,
        mutants={
            "marks the record as failed unconditionally": request_handler(
                on_in_progress=pay, timeout_sql=MARK_FAILED
            )
        },
    ),
    Case(
        "record-rolled-back",
        "F32",
        "a crash rolls back the idempotency record, but not the external payment",
        title="Idempotency record rolled back after the payment",
        buggy=pay_inside_transaction,
        fixed=request_handler(bank_name="old_bank"),
        setup=setup_records,
        faults="!",
        pauses=0,
        check=paid_at_most_once,
        danger=crashed_in_progress,
        mutants={"without the record": pay_without_deduplication},
    ),
    Case(
        "record-stuck",
        "F32",
        'a crashed worker leaves its idempotency record "in progress" forever',
        title="Idempotency record stuck in progress",
        buggy=request_handler(),
        fixed=request_handler(on_in_progress=takeover_handler(key=ORDER)),
        setup=setup_records,
        faults="!",
        pauses=0,
        check=[no_abandoned_record, paid_at_most_once],
        danger=crashed_in_progress,
        mutants={
            "taken over without the key": request_handler(on_in_progress=takeover_handler(key=None))
        },
    ),
    Case(
        "second-comer-gets-an-error",
        "F32",
        "a duplicate request fails with a duplicate-key error from the database",
        title="Duplicate request gets a duplicate-key error",
        buggy=request_handler(INSERT_RECORD),
        fixed=request_handler(),
        setup=setup_records,
        pauses=0,
        check=duplicate_is_not_an_error,
        danger=duplicate_rejected,
    ),
    Case(
        "taken-over-and-paid-again",
        "F32",
        "an unfinished payment is taken over and resent to a bank without idempotency keys",
        title="Unfinished payment resent without an idempotency key",
        buggy=request_handler(on_in_progress=pay_without_deduplication, bank_name="old_bank"),
        fixed=request_handler(on_in_progress=request_manual_review, bank_name="old_bank"),
        setup=setup_records,
        faults="?!",
        pauses=0,
        check=paid_at_most_once,
        danger=event_occurred("an unresolved payment was escalated for manual review", "escalated"),
        mutants={"without the record": pay_without_deduplication},
    ),
)
