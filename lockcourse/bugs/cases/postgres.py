"""Bugs in using PostgreSQL transactions, row locks and advisory locks.

Covers stale reads (F27, F28), pooled and dropped connections (F29, F30), locking a missing row
(F31), job queues (F35), deadlocks (F37) and long lock waits (F42). The cases need a real server;
without one, the error explains how to install it. The database is always `shared.bank`, whatever
its tables, so that workers can be shared with the SQLite cases.
"""

from collections.abc import Callable
from typing import Any

from lockcourse.bugs.case import Case
from lockcourse.bugs.cases.acquiring import balance_matches_withdrawals
from lockcourse.bugs.cases.transactions import NEXT_JOB, locked_withdrawal, run_job
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import event_occurred, lock_contended, no_worker_raises, on_reply
from lockcourse.bugs.workers import Worker
from locklab.engine.invariants.builtin import Danger, mutual_exclusion, one_effect_per_key
from locklab.engine.model import schedule
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import postgres

#: A session-level advisory lock is held until it is unlocked or the session ends.
#: A transaction-level one is released at COMMIT or ROLLBACK.
SESSION_LOCK, SESSION_UNLOCK = "SELECT pg_advisory_lock(1)", "SELECT pg_advisory_unlock(1)"
TRANSACTION_LOCK = "SELECT pg_advisory_xact_lock(1)"
READ_BALANCE = "SELECT balance FROM account WHERE id = 1"
WRITE_BALANCE = "UPDATE account SET balance = ? WHERE id = 1"


def database_setup(*statements: str, **options: int) -> Callable[[Lab], None]:
    """Return a setup function that creates a PostgreSQL database and runs `statements` in it."""

    def setup(lab: Lab) -> None:
        lab.shared.bank = postgres(*statements, **options)

    return setup


ACCOUNTS = (
    "CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL)",
    "INSERT INTO account VALUES (1, 100), (2, 100)",
)
setup_accounts = database_setup(*ACCOUNTS)
waited_for_lock = Danger(
    "a worker had to wait for another one", lambda transition: bool(transition.blocked_until)
)

# -- F28: acting on a stale read inside a transaction ---------------------------------------------


def read_modify_write(lock: str = "", *, begin: str = "BEGIN") -> Worker:
    """Build a transaction that withdraws 30. `lock` is the locking clause of its SELECT, if any."""

    def withdraw(me: Me) -> str:
        me.shared.bank.execute(begin)
        balance = me.shared.bank.execute(READ_BALANCE + lock).value
        me.shared.bank.execute(WRITE_BALANCE, balance - 30)
        me.shared.bank.execute("COMMIT")
        return "done"

    return withdraw


setup_last_seat = database_setup("CREATE TABLE ticket (owner TEXT)")


def seat_sold_once(lab: Lab) -> str | None:
    """The last seat is sold at most once."""
    owners = [owner for (owner,) in lab.shared.bank.execute("SELECT owner FROM ticket").rows]
    return f"{' and '.join(owners)} have the same seat" if len(owners) > 1 else None


def seat_seller(begin: str, lock: str = TRANSACTION_LOCK) -> Worker:
    """Build a worker that executes `begin` and `lock`, then sells the seat if it is free."""

    def sell(me: Me) -> str:
        me.shared.bank.execute(begin)
        if lock:
            me.shared.bank.execute(lock)
        free = me.shared.bank.execute("SELECT count(*) FROM ticket").value == 0
        if free:
            me.shared.bank.execute("INSERT INTO ticket VALUES (?)", me.name)
        me.shared.bank.execute("COMMIT")
        return "sold" if free else "sold out"

    return sell


setup_doctors = database_setup(
    "CREATE TABLE doctor (name TEXT PRIMARY KEY, on_call INTEGER NOT NULL)",
    "INSERT INTO doctor VALUES ('A', 1), ('B', 1)",
)


def doctor_stays_on_call(lab: Lab) -> str | None:
    """At least one doctor stays on call, and no worker runs out of retries."""
    if "gave up" in lab.returned.values():
        return "a doctor ran out of retries although the conflict was over"
    on_call = lab.shared.bank.execute("SELECT sum(on_call) FROM doctor").value
    return None if on_call else "both doctors went off call"


def leaving_doctor(level: str, *, tries: int = 2) -> Worker:
    """Build a doctor who goes off call if both are on call, at the isolation level `level`.

    After a serialization failure (SQLSTATE 40001), the whole transaction is retried.
    """

    def leave(me: Me) -> str:
        bank = me.shared.bank
        for _ in range(tries):
            bank.execute(f"BEGIN ISOLATION LEVEL {level}")
            try:
                both_on_call = bank.execute("SELECT sum(on_call) FROM doctor").value == 2
                if both_on_call:
                    bank.execute("UPDATE doctor SET on_call = 0 WHERE name = ?", me.name)
                bank.execute("COMMIT")
            except bank.OperationalError:
                me.event("again")
                bank.execute("ROLLBACK")
            else:
                return "leaves" if both_on_call else "stays"
        return "gave up"

    return leave


transaction_retried = event_occurred("a transaction was retried after a conflict", "again")

# -- F29 and F30: locks are tied to a database session --------------------------------------------


def advisory_lock_worker(*before: str, after: str) -> Worker:
    """Build a worker that locks with the SQL in `before`, withdraws, and unlocks with `after`."""

    def worker(me: Me) -> str:
        for statement in before:
            me.shared.bank.execute(statement)
        with me.critical_section():
            me.shared.bank.execute("UPDATE account SET balance = balance - 30 WHERE id = 1")
        me.shared.bank.execute(after)
        return "done"

    return worker


def withdraw_with_auto_reconnect(me: Me) -> str:
    """After a disconnect, reconnect and repeat only the last statement, as some drivers do."""

    def execute(sql: str, *values: Any) -> Any:
        try:
            return me.shared.bank.execute(sql, *values).value
        except me.shared.bank.OperationalError:
            me.note("A reconnects")
            return me.shared.bank.execute(sql, *values).value

    execute("BEGIN")
    execute(WRITE_BALANCE, execute(f"{READ_BALANCE} FOR UPDATE") - 30)
    me.shared.bank.execute("COMMIT")
    return "done"


def transaction_retry_worker(lock: str = " FOR UPDATE") -> Worker:
    """Build a withdrawal that repeats the whole transaction, lock included, after a disconnect."""

    def withdraw(me: Me) -> str:
        try:
            return str(read_modify_write(lock)(me))
        except me.shared.bank.OperationalError:
            return str(read_modify_write(lock)(me))

    return withdraw


def withdraw_atomically(me: Me) -> str:
    """Withdraw with a single UPDATE, which waits if another transaction has locked the row."""
    me.shared.bank.execute("UPDATE account SET balance = balance - 30 WHERE id = 1")
    return "done"


connection_dropped = Danger(
    "a connection was dropped, which released its lock",
    lambda transition: (
        transition.move.kind == schedule.LOST_REQUEST and "UPDATE" in str(transition.command)
    ),
)

# -- F31: locking a row that does not exist -------------------------------------------------------

setup_visits = database_setup("CREATE TABLE visits (page INTEGER PRIMARY KEY, n INTEGER NOT NULL)")
INCREMENT_VISITS = "UPDATE visits SET n = n + 1 WHERE page = 7"


def all_visits_counted(lab: Lab) -> str | None:
    """The counter equals the number of workers that finished."""
    counted = lab.shared.bank.execute("SELECT n FROM visits").value or 0
    return (
        None
        if counted == len(lab.returned)
        else f"{counted} of {len(lab.returned)} visits were counted"
    )


def lock_or_insert_worker(*, updates_on_conflict: bool) -> Worker:
    """Build a worker that locks and increments the counter row, or inserts it if it is missing.

    With `updates_on_conflict`, it tries an UPDATE after a duplicate-key error. That fails too,
    because PostgreSQL has aborted the transaction.
    """

    def count(me: Me) -> str:
        bank = me.shared.bank
        bank.execute("BEGIN")
        if bank.execute("SELECT n FROM visits WHERE page = 7 FOR UPDATE").rows:
            bank.execute(INCREMENT_VISITS)
        else:
            try:
                bank.execute("INSERT INTO visits VALUES (7, 1)")
            except bank.IntegrityError:
                if not updates_on_conflict:
                    raise
                bank.execute(INCREMENT_VISITS)
        bank.execute("COMMIT")
        return "counted"

    return count


def insert_then_increment(me: Me) -> str:
    """Make sure that the row exists, then increment it atomically."""
    me.shared.bank.execute("INSERT INTO visits VALUES (7, 0) ON CONFLICT DO NOTHING")
    me.shared.bank.execute(INCREMENT_VISITS)
    return "counted"


# -- F35: a queue in a table ----------------------------------------------------------------------

setup_queue = database_setup(
    "CREATE TABLE job (id INTEGER PRIMARY KEY, worker TEXT)", "INSERT INTO job VALUES (1, NULL)"
)
NEXT_UNLOCKED_JOB = f"{NEXT_JOB} FOR UPDATE SKIP LOCKED"


def claim_after_commit(me: Me) -> str:
    """Lock a job, but claim it only after COMMIT has released the row lock."""
    me.shared.bank.execute("BEGIN")
    job = me.shared.bank.execute(NEXT_UNLOCKED_JOB).value
    me.shared.bank.execute("COMMIT")
    if job is not None:
        me.shared.bank.execute("UPDATE job SET worker = ? WHERE id = ?", me.name, job)
    return run_job(me, job)


def atomic_claimer(next_job_query: str = NEXT_UNLOCKED_JOB) -> Worker:
    """Build a worker that finds and claims a job in one statement, inside a transaction."""

    def claim(me: Me) -> str:
        me.shared.bank.execute("BEGIN")
        sql = f"UPDATE job SET worker = ? WHERE id = ({next_job_query}) RETURNING id"
        job = me.shared.bank.execute(sql, me.name).value
        me.shared.bank.execute("COMMIT")
        return run_job(me, job)

    return claim


# -- F37: locking rows in opposite order ----------------------------------------------------------


def opposite_transfers(*, in_order: bool) -> dict[str, Worker]:
    """Build transfers from account 1 to 2 (A) and from 2 to 1 (B).

    With `in_order`, both update the rows in order of ID.
    """

    def transfer_worker(*changes: tuple[int, int]) -> Worker:
        def transfer(me: Me) -> str:
            sql = "UPDATE account SET balance = balance + ? WHERE id = ?"
            me.shared.bank.execute("BEGIN")
            for account, change in sorted(changes) if in_order else changes:
                me.shared.bank.execute(sql, change, account)
            me.shared.bank.execute("COMMIT")
            return "done"

        return transfer

    return {"A": transfer_worker((1, -30), (2, 30)), "B": transfer_worker((2, -30), (1, 30))}


# -- F42: long waits for a row lock ---------------------------------------------------------------

SERVICE_CALL_S, MAX_WAIT_S = 5, 1
UPDATE_ROW = "UPDATE account SET balance = balance - 1 WHERE id = 1"


def wait_is_bounded(lab: Lab) -> str | None:
    """B, which returns its elapsed time, finishes within `MAX_WAIT_S`."""
    seconds = lab.returned.get("B", 0)
    return None if seconds <= MAX_WAIT_S else f"B waited {seconds:g} s for a row"


def service_caller(*settings: str, in_transaction: bool = True) -> Worker:
    """Build a worker that runs `settings`, updates a row and then calls a slow service.

    With `in_transaction`, it commits after the call, so it holds the row lock throughout.
    """

    def call(me: Me) -> str:
        for statement in ("BEGIN", *settings, UPDATE_ROW):
            me.shared.bank.execute(statement)
        if not in_transaction:
            me.shared.bank.execute("COMMIT")
        me.work(SERVICE_CALL_S)
        if in_transaction:
            try:
                me.shared.bank.execute("COMMIT")
            except me.shared.bank.InternalError:
                me.event("terminated")
                return "rolled back"
        return "done"

    return call


def timed_updater(*settings: str) -> Worker:
    """Build a worker that runs `settings`, updates the same row and returns the elapsed seconds."""

    def update(me: Me) -> float:
        started_at = me.now()
        me.shared.bank.execute("BEGIN")
        try:
            for statement in (*settings, UPDATE_ROW):
                me.shared.bank.execute(statement)
            me.shared.bank.execute("COMMIT")
        except me.shared.bank.OperationalError:
            me.event("busy")
            me.shared.bank.execute("ROLLBACK")
        return float(me.now() - started_at)

    return update


SET_IDLE_TIMEOUT = "SET LOCAL idle_in_transaction_session_timeout = '1s'"
SET_LOCK_TIMEOUT = "SET LOCAL lock_timeout = '1s'"

row_already_existed = on_reply(
    "an insert was skipped because the row already existed", "INSERT", reply=0
)
no_job_available = on_reply("a second worker found no job to claim", "UPDATE", reply=[])

# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "overwritten-after-the-release",
        "F27",
        "the lock is released before COMMIT, so the next holder overwrites the uncommitted update",
        title="Release before COMMIT on PostgreSQL",
        buggy=locked_withdrawal(commits="after the release"),
        fixed=locked_withdrawal(commits="before the release"),
        setup=setup_accounts,
        pauses=0,
        check=balance_matches_withdrawals,
        danger=lock_contended,
        mutants={"without a lock": read_modify_write()},
    ),
    Case(
        "transaction-without-a-lock",
        "F28",
        "a transaction with a plain SELECT and an UPDATE does not prevent a lost update",
        title="Lost update inside a transaction",
        buggy=read_modify_write(),
        fixed=read_modify_write(" FOR UPDATE"),
        setup=setup_accounts,
        pauses=0,
        check=balance_matches_withdrawals,
        danger=waited_for_lock,
    ),
    Case(
        "lock-in-an-old-snapshot",
        "F28",
        "at REPEATABLE READ, the snapshot is taken before the wait for the advisory lock ends",
        title="Snapshot taken before the advisory lock",
        buggy=seat_seller("BEGIN ISOLATION LEVEL REPEATABLE READ"),
        fixed=seat_seller("BEGIN"),
        setup=setup_last_seat,
        pauses=0,
        check=seat_sold_once,
        danger=waited_for_lock,
        mutants={"without the lock": seat_seller("BEGIN", lock="")},
    ),
    Case(
        "write-skew",
        "F28",
        "at REPEATABLE READ, two doctors each see the other on call, and both go off call",
        title="Write skew at REPEATABLE READ",
        buggy=leaving_doctor("REPEATABLE READ"),
        fixed=leaving_doctor("SERIALIZABLE"),
        setup=setup_doctors,
        pauses=0,
        check=doctor_stays_on_call,
        danger=transaction_retried,
        mutants={"without a retry": leaving_doctor("SERIALIZABLE", tries=1)},
    ),
    Case(
        "locked-through-a-pool",
        "F29",
        "the connection pooler gives the session that holds an advisory lock to another worker",
        title="Advisory lock on a pooled connection",
        buggy=advisory_lock_worker(SESSION_LOCK, after=SESSION_UNLOCK),
        fixed=advisory_lock_worker("BEGIN", TRANSACTION_LOCK, after="COMMIT"),
        setup=database_setup(*ACCOUNTS, pooled=2),
        pauses=0,
        check=mutual_exclusion,
        danger=waited_for_lock,
        mutants={
            "outside a transaction": advisory_lock_worker(TRANSACTION_LOCK, after=SESSION_UNLOCK)
        },
    ),
    Case(
        "reconnected-without-the-lock",
        "F30",
        "the connection that holds the lock drops, and the driver silently reconnects without it",
        title="Session lock lost in a silent reconnect",
        buggy={"A": withdraw_with_auto_reconnect, "B": withdraw_atomically},
        fixed={"A": transaction_retry_worker(), "B": withdraw_atomically},
        setup=setup_accounts,
        pauses=0,
        faults="~",
        check=balance_matches_withdrawals,
        danger=connection_dropped,
        mutants={
            "without FOR UPDATE": {"A": transaction_retry_worker(""), "B": withdraw_atomically}
        },
    ),
    Case(
        "lock-on-a-missing-row",
        "F31",
        "FOR UPDATE cannot lock a missing row, and the duplicate INSERT aborts the transaction",
        title="FOR UPDATE on a missing row",
        buggy=lock_or_insert_worker(updates_on_conflict=True),
        fixed=insert_then_increment,
        setup=setup_visits,
        pauses=0,
        check=[no_worker_raises, all_visits_counted],
        danger=row_already_existed,
        mutants={
            "without handling the duplicate": lock_or_insert_worker(updates_on_conflict=False)
        },
    ),
    Case(
        "locked-then-claimed",
        "F35",
        "SKIP LOCKED finds a job, but COMMIT releases the row lock before the job is claimed",
        title="SKIP LOCKED committed before the claim",
        buggy=claim_after_commit,
        fixed=atomic_claimer(),
        setup=setup_queue,
        pauses=0,
        check=one_effect_per_key,
        danger=no_job_available,
        mutants={"without SKIP LOCKED": atomic_claimer(NEXT_JOB)},
    ),
    Case(
        "rows-in-two-orders",
        "F37",
        "two transactions lock rows in opposite order and deadlock, so PostgreSQL aborts one",
        title="Deadlock from inconsistent row order",
        buggy=opposite_transfers(in_order=False),
        fixed=opposite_transfers(in_order=True),
        setup=setup_accounts,
        pauses=0,
        check=no_worker_raises,
        danger=waited_for_lock,
    ),
    Case(
        "call-in-a-transaction",
        "F42",
        "a slow service call inside a transaction blocks every worker that needs the same row",
        title="Slow external call inside a transaction",
        buggy={"A": service_caller(), "B": timed_updater()},
        fixed={"A": service_caller(in_transaction=False), "B": timed_updater()},
        setup=setup_accounts,
        pauses=0,
        check=wait_is_bounded,
        danger=waited_for_lock,
    ),
    Case(
        "idle-in-a-transaction",
        "F42",
        "an idle transaction keeps its row locks unless a server timeout terminates it",
        title="Idle transaction keeps its row locks",
        buggy={"A": service_caller(), "B": timed_updater()},
        fixed={"A": service_caller(SET_IDLE_TIMEOUT), "B": timed_updater()},
        setup=setup_accounts,
        pauses=0,
        check=wait_is_bounded,
        danger=event_occurred("the server terminated an idle transaction", "terminated"),
    ),
    Case(
        "waits-as-long-as-it-takes",
        "F42",
        "without lock_timeout, a statement waits indefinitely for a row lock",
        title="Row lock wait without lock_timeout",
        buggy={"A": service_caller(), "B": timed_updater()},
        fixed={"A": service_caller(), "B": timed_updater(SET_LOCK_TIMEOUT)},
        setup=setup_accounts,
        pauses=0,
        check=wait_is_bounded,
        danger=event_occurred("a worker gave up waiting for a row", "busy"),
    ),
)
