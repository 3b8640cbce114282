"""Lost updates at REPEATABLE READ, the default isolation level of MariaDB and MySQL.

Covers releasing a lock before COMMIT (F27) and reading from a snapshot that predates the lock
(F28). The cases need a real server; without one, the error explains how to install it.
"""

from lockcourse.bugs.case import Case
from lockcourse.bugs.cases.acquiring import balance_matches_withdrawals
from lockcourse.bugs.cases.postgres import (
    ACCOUNTS,
    READ_BALANCE,
    WRITE_BALANCE,
    read_modify_write,
    waited_for_lock,
)
from lockcourse.bugs.cases.transactions import locked_withdrawal
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import lock_contended
from lockcourse.bugs.workers import Worker
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import mariadb


def setup_accounts(lab: Lab) -> None:
    lab.shared.bank = mariadb(*ACCOUNTS)


def read_before_lock_worker(lock: str = "") -> Worker:
    """Build a withdrawal whose first SELECT runs before it acquires a row lock.

    Row 2 stands for the customer, which is read and then locked; row 1 holds the balance. At
    REPEATABLE READ, the first SELECT fixes the snapshot. `lock` is appended to the query for the
    balance: " FOR UPDATE" makes it read the latest committed value.
    """

    def withdraw(me: Me) -> str:
        me.shared.bank.execute("BEGIN")
        me.shared.bank.execute("SELECT balance FROM account WHERE id = 2")
        me.shared.bank.execute("SELECT balance FROM account WHERE id = 2 FOR UPDATE")
        balance = me.shared.bank.execute(READ_BALANCE + lock).value
        me.shared.bank.execute(WRITE_BALANCE, balance - 30)
        me.shared.bank.execute("COMMIT")
        return "done"

    return withdraw


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "released-before-the-commit",
        "F27",
        "the Redis lock is released before MariaDB commits, so the next holder reads stale data",
        title="Release before COMMIT on MariaDB",
        buggy=locked_withdrawal(commits="after the release"),
        fixed=locked_withdrawal(commits="before the release"),
        setup=setup_accounts,
        pauses=0,
        check=balance_matches_withdrawals,
        danger=lock_contended,
        mutants={"without a lock": read_modify_write()},
    ),
    Case(
        "locked-after-the-first-read",
        "F28",
        "REPEATABLE READ keeps the snapshot of the first SELECT, even after a row lock is acquired",
        title="Snapshot taken before the row lock",
        buggy=read_before_lock_worker(),
        fixed=read_before_lock_worker(" FOR UPDATE"),
        setup=setup_accounts,
        pauses=0,
        check=balance_matches_withdrawals,
        danger=waited_for_lock,
    ),
)
