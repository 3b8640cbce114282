"""Races that a transaction alone does not prevent, shown on SQLite.

Covers releasing a lock before COMMIT (F27), checking before BEGIN (F28), upgrading a read
transaction (F34), claiming jobs (F35), and a lease stored in a row (F08). SQLite allows one writer
at a time, and here the others fail at once with "database is locked"; `execute_with_retry` stands
in for its busy timeout. See `postgres` for statements that block. The database is always
`shared.bank`, whatever its tables.
"""

from typing import Any

from lockcourse.bugs.case import Case
from lockcourse.bugs.cases.acquiring import balance_matches_withdrawals, setup_bank
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import (
    event_occurred,
    late_write,
    lock_contended,
    no_worker_raises,
    on_reply,
    reported_events,
)
from lockcourse.bugs.workers import Worker, lease_lock
from lockcourse.locks import Acquired
from locklab.engine.invariants.builtin import Danger, no_stale_write, one_effect_per_key
from locklab.engine.runtime.handles import Lab, Me
from locklab.engine.search.state_space import Transition
from locklab.stores import sqlite


def execute_with_retry(me: Me, sql: str, *values: Any, tries: int = 3) -> Any:
    """Execute a statement, retrying while the database is locked.

    Makes up to `tries` attempts, 10 ms apart, and raises the last error if all of them fail.
    """
    store = me.shared.bank
    for retries_left in reversed(range(tries)):
        try:
            return store.execute(sql, *values)
        except store.OperationalError:
            me.event("busy")
            if not retries_left:
                raise
            me.sleep(0.01)
    raise AssertionError(f"tries={tries}")


def with_transaction_retry(work: Worker, *, tries: int = 3) -> Worker:
    """Wrap `work` in a transaction, with up to `tries` attempts."""

    def worker(me: Me) -> str:
        """Run the work in a transaction, and retry all of it after a conflict."""
        store = me.shared.bank
        for _ in range(tries):
            store.execute("BEGIN")
            try:
                result = work(me)
                execute_with_retry(me, "COMMIT")
            except store.OperationalError:
                store.execute("ROLLBACK")
                me.event("again")
                me.sleep(0.01)
            else:
                return str(result)
        return "gave up"

    return worker


database_was_locked = event_occurred("a worker found the database locked and waited", "busy")

# -- F27: the lock is released before the commit --------------------------------------------------


def locked_withdrawal(*, commits: str) -> Worker:
    """Build a withdrawal under a Redis lock.

    `commits` is "before the release" or "after the release". The transaction begins just before the
    UPDATE, as it does with Python's sqlite3 module.
    """

    def withdraw(me: Me) -> str:
        lock, bank = lease_lock(me), me.shared.bank
        acquisition = lock.acquire()
        if not isinstance(acquisition, Acquired):
            return "busy"
        balance = bank.execute("SELECT balance FROM account WHERE id = 1").value
        bank.execute("BEGIN")
        bank.execute("UPDATE account SET balance = ? WHERE id = 1", balance - 30)
        if commits == "before the release":
            bank.execute("COMMIT")
        lock.release(acquisition.grant)
        if commits == "after the release":
            bank.execute("COMMIT")
        return "done"

    return withdraw


# -- F34: read, then write, in one transaction ----------------------------------------------------


def read_then_write_worker(begin: str, *, tries: int = 1) -> Worker:
    """Build a withdrawal that reads and then writes in a transaction started by `begin`.

    SQLite's busy timeout applies to BEGIN IMMEDIATE and COMMIT, but not to an UPDATE after a
    SELECT, because waiting there would deadlock. Setting `tries` above 1 retries the UPDATE anyway.
    """

    def withdraw(me: Me) -> str:
        execute_with_retry(me, begin)
        balance = me.shared.bank.execute("SELECT balance FROM account WHERE id = 1").value
        execute_with_retry(
            me, "UPDATE account SET balance = ? WHERE id = 1", balance - 30, tries=tries
        )
        execute_with_retry(me, "COMMIT")
        return "done"

    return withdraw


def without_a_transaction(me: Me) -> str:
    """Withdraw with an unprotected read-modify-write."""
    balance = me.shared.bank.execute("SELECT balance FROM account WHERE id = 1").value
    execute_with_retry(me, "UPDATE account SET balance = ? WHERE id = 1", balance - 30)
    return "done"


# -- F28: the check runs before the transaction ---------------------------------------------------


def setup_two_accounts(lab: Lab) -> None:
    """Set up two accounts with balances of 100 and 0."""
    lab.shared.bank = sqlite(
        "CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL)",
        "INSERT INTO account VALUES (1, 100), (2, 0)",
    )


def total_is_conserved(lab: Lab) -> str | None:
    """The balances add up to 100, and the source account is not overdrawn."""
    source, target = (row[0] for row in lab.shared.bank.execute("SELECT balance FROM account").rows)
    if source + target != 100:
        return f"{source} and {target} are left: {source + target} instead of 100"
    return f"account 1 is at {source}" if source < 0 else None


DEBIT = "UPDATE account SET balance = balance - 60 WHERE id = 1"
CREDIT = "UPDATE account SET balance = balance + 60 WHERE id = 2"


def check_before_transaction(me: Me) -> str:
    """Transfer atomically, but check the balance before the transaction begins."""
    if me.shared.bank.execute("SELECT balance FROM account WHERE id = 1").value < 60:
        return "refused"
    execute_with_retry(me, "BEGIN IMMEDIATE")
    me.shared.bank.execute(DEBIT)
    me.shared.bank.execute(CREDIT)
    me.shared.bank.execute("COMMIT")
    return "done"


def transfer_worker(*, transaction: bool = True, guard: str = " AND balance >= 60") -> Worker:
    """Build a transfer of 60, with `guard` appended to the WHERE clause of the debit."""

    def transfer(me: Me) -> str:
        if transaction:
            execute_with_retry(me, "BEGIN IMMEDIATE")
        debited = execute_with_retry(me, DEBIT + guard).rowcount
        if debited:
            execute_with_retry(me, CREDIT)
        if transaction:
            me.shared.bank.execute("COMMIT")
        return "done" if debited else "refused"

    return transfer


# -- F35: a job is selected and claimed in separate transactions ----------------------------------


def setup_job(lab: Lab) -> None:
    """Set up one unclaimed job."""
    lab.shared.bank = sqlite(
        "CREATE TABLE job (id INTEGER PRIMARY KEY, worker TEXT)",
        "INSERT INTO job VALUES (1, NULL)",
    )


NEXT_JOB = "SELECT id FROM job WHERE worker IS NULL ORDER BY id LIMIT 1"


def run_job(me: Me, job: int | None) -> str:
    """Emit the event that stands for running `job`, unless it is None."""
    if job is None:
        return "nothing to do"
    me.event("effect", key=f"job {job}")
    return "done"


def select_then_claim(me: Me) -> str:
    """Select a job in one transaction and claim it in another."""
    execute_with_retry(me, "BEGIN IMMEDIATE")
    job = me.shared.bank.execute(NEXT_JOB).value
    me.shared.bank.execute("COMMIT")
    if job is not None:
        execute_with_retry(me, "UPDATE job SET worker = ? WHERE id = ?", me.name, job)
    return run_job(me, job)


def claim_atomically(me: Me) -> str:
    """Select and claim a job in one statement."""
    return run_job(
        me,
        me.shared.bank.execute(
            f"UPDATE job SET worker = ? WHERE id = ({NEXT_JOB}) RETURNING id", me.name
        ).value,
    )


def claim_unconditionally(me: Me) -> str:
    return run_job(
        me,
        me.shared.bank.execute(
            "UPDATE job SET worker = ? WHERE id = 1 RETURNING id", me.name
        ).value,
    )


# -- F35 and F08: a claim with an expiry and a fencing token --------------------------------------

LEASE_MS = 100
#: A lease that outlasts every schedule, which stands for a claim without an expiry.
NO_EXPIRY_MS = 10**9


def setup_report(lab: Lab) -> None:
    """Set up an unclaimed report with a fencing token (`number`) and an expiry in ms (`ends`)."""
    lab.shared.bank = sqlite(
        "CREATE TABLE report (id INTEGER PRIMARY KEY, text TEXT, number INTEGER, ends INTEGER)",
        "INSERT INTO report VALUES (1, NULL, 0, -1)",
    )


def report_is_written(lab: Lab) -> str | None:
    """The report is written if at least one worker survives."""
    written = lab.shared.bank.execute("SELECT text FROM report").value
    return None if written or not lab.returned else "the report was never written"


CLAIM = """\
UPDATE report SET number = number + 1, ends = ?
WHERE id = 1 AND text IS NULL AND ends < ? RETURNING number"""


def report_writer(*, lease_ms: int = LEASE_MS, compares: bool = True) -> Worker:
    """Build a worker that claims the report with a lease and then writes it.

    With `compares`, the write succeeds only if the claim's fencing token is still current. The time
    comes from the worker here; with a database server, use the server's clock.
    """
    # "? > 0" is always true. It only keeps the number of parameters the same.
    guard = " AND number = ?" if compares else " AND ? > 0"

    def report(me: Me) -> str:
        for attempt in range(2):
            if attempt:
                me.sleep((LEASE_MS + 1) / 1000)
            now_ms = round(me.now() * 1000)
            fence = me.shared.bank.execute(CLAIM, now_ms + lease_ms, now_ms).value
            if fence:
                me.event("granted", number=fence)
                affected = me.shared.bank.execute(
                    f"UPDATE report SET text = ? WHERE id = 1{guard}", me.name, fence
                ).rowcount
                me.event("accepted" if affected else "refused", resource="report", number=fence)
                return "done" if affected else "too late"
        return "not my turn"

    return report


def _is_takeover(transition: Transition) -> bool:
    """Return whether this step grants a claim other than the first, which has fencing token 1."""
    return any(
        event.name == "granted" and event["number"] > 1 for _, event in reported_events(transition)
    )


insufficient_funds = on_reply(
    "a transfer was rejected because of insufficient funds", "UPDATE", reply=0
)
no_job_available = on_reply("a second worker found no job to claim", "UPDATE", reply=[])
claim_taken_over = Danger("an expired claim was taken over", _is_takeover)

# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "commit-after-the-release",
        "F27",
        "the lock is released before COMMIT, so the next holder reads stale data",
        title="Stale read after a release before COMMIT",
        buggy=locked_withdrawal(commits="after the release"),
        fixed=locked_withdrawal(commits="before the release"),
        setup=setup_bank,
        pauses=0,
        check=balance_matches_withdrawals,
        danger=lock_contended,
        mutants={"without a lock": without_a_transaction},
    ),
    Case(
        "decided-before-begin",
        "F28",
        "the transfer is atomic, but the balance was checked before the transaction began",
        title="Balance checked before the transaction",
        buggy=check_before_transaction,
        fixed=transfer_worker(),
        setup=setup_two_accounts,
        pauses=0,
        faults="!",
        check=total_is_conserved,
        danger=insufficient_funds,
        mutants={
            "without a transaction": transfer_worker(transaction=False),
            "without the condition": transfer_worker(guard=""),
        },
    ),
    Case(
        "read-then-upgrade",
        "F34",
        'SQLite fails at once with "database is locked" if a read transaction cannot start writing',
        title="SQLite read transaction fails to start writing",
        buggy=read_then_write_worker("BEGIN"),
        fixed=read_then_write_worker("BEGIN IMMEDIATE"),
        setup=setup_bank,
        pauses=0,
        check=[no_worker_raises, balance_matches_withdrawals],
        danger=database_was_locked,
        mutants={
            "the statement again, and not the transaction": read_then_write_worker(
                "BEGIN", tries=3
            ),
            "without a transaction": without_a_transaction,
        },
    ),
    Case(
        "chosen-then-started",
        "F35",
        "a job is selected in one transaction and claimed in another, so two workers run it",
        title="Job selected and claimed in separate transactions",
        buggy=select_then_claim,
        fixed=claim_atomically,
        setup=setup_job,
        pauses=0,
        check=one_effect_per_key,
        danger=no_job_available,
        mutants={"claims a job that is already claimed": claim_unconditionally},
    ),
    Case(
        "claimed-for-ever",
        "F35",
        "a worker crashes after claiming a job, and the claim never expires",
        title="Job claim without an expiry",
        buggy=report_writer(lease_ms=NO_EXPIRY_MS),
        fixed=report_writer(),
        setup=setup_report,
        pauses=0,
        faults="!",
        check=report_is_written,
        danger=claim_taken_over,
    ),
    Case(
        "claim-not-compared",
        "F08",
        "an expired claim is taken over, but its original holder still writes the result",
        title="Result written under an expired claim",
        buggy=report_writer(compares=False),
        fixed=report_writer(),
        setup=setup_report,
        check=no_stale_write,
        danger=late_write,
    ),
)
