"""Bugs in optimistic locking (F33), and write skew across several rows (F28).

The cases run on SQLite. Those in which two workers edit a page share their setup with `database`.
"""

from lockcourse.bugs.case import Case
from lockcourse.bugs.cases.database import editor, no_edit_is_lost, setup_page, version_conflict
from lockcourse.bugs.cases.transactions import execute_with_retry, with_transaction_retry
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import event_occurred
from lockcourse.bugs.workers import Worker
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import sqlite

# -- F33: choosing a version, and retrying after a conflict ---------------------------------------


def edit_with_timestamp_version(me: Me) -> str:
    """Use a timestamp in whole seconds as the version, so that two edits can share a version."""
    db = me.shared.db
    old_text, version = db.execute("SELECT text, version FROM page WHERE id = 1").rows[0]
    affected = db.execute(
        "UPDATE page SET text = ?, version = ? WHERE id = 1 AND version = ?",
        old_text + me.name,
        int(me.now()) + 1,
        version,
    ).rowcount
    return "saved" if affected else "conflict"


def retrying_editor(*, rereads: bool, tries: int = 2) -> Worker:
    """Build an editor that makes up to `tries` attempts, and reloads the page only if `rereads`."""

    def edit(me: Me) -> str:
        db = me.shared.db
        for attempt in range(tries):
            if rereads or not attempt:
                old_text, version = db.execute("SELECT text, version FROM page").rows[0]
            if db.execute(
                "UPDATE page SET text = ?, version = version + 1 WHERE version = ?",
                old_text + me.name,
                version,
            ).rowcount:
                return "saved"
        return "gave up"

    return edit


def all_edits_saved(lab: Lab) -> str | None:
    """Every edit is saved. With two editors, one retry is always enough."""
    for name, result in lab.returned.items():
        if result == "gave up":
            return f"{name} gave up although no other worker was still writing"
    return no_edit_is_lost(lab)


# -- an invariant that spans several rows ---------------------------------------------------------


def setup_ward(lab: Lab) -> None:
    """Set up a ward with doctors A and B on call. Each doctor and the ward have a version."""
    lab.shared.bank = sqlite(
        "CREATE TABLE doctor (id TEXT PRIMARY KEY, on_call INTEGER, version INTEGER) WITHOUT ROWID",
        "INSERT INTO doctor VALUES ('A', 1, 1), ('B', 1, 1)",
        "CREATE TABLE ward (id INTEGER PRIMARY KEY, version INTEGER)",
        "INSERT INTO ward VALUES (1, 1)",
    )


def doctor_stays_on_call(lab: Lab) -> str | None:
    """One doctor stays on call."""
    on_call = lab.shared.bank.execute("SELECT sum(on_call) FROM doctor").value
    return None if on_call else "both doctors went off call"


COUNT_ON_CALL = "SELECT sum(on_call) FROM doctor"
LEAVE = "UPDATE doctor SET on_call = 0, version = version + 1 WHERE id = ?"


def count_then_leave(me: Me) -> str:
    if me.shared.bank.execute(COUNT_ON_CALL).value < 2:
        return "stays"
    me.shared.bank.execute(LEAVE, me.name)
    return "leaves"


#: SQLite transactions are always serializable. A conflict raises "database is locked", where
#: PostgreSQL would report a serialization failure (SQLSTATE 40001).
leave_in_transaction = with_transaction_retry(count_then_leave)


def compare_own_row(me: Me) -> str:
    """Check only the version of the doctor's own row, which misses a change to the other row."""
    own_version = "SELECT version FROM doctor WHERE id = ?"
    version, on_call = me.shared.bank.execute(
        f"SELECT ({own_version}), ({COUNT_ON_CALL})", me.name
    ).rows[0]
    if on_call < 2:
        return "stays"
    affected = me.shared.bank.execute(f"{LEAVE} AND version = ?", me.name, version).rowcount
    return "leaves" if affected else "conflict"


def compare_ward_version(me: Me) -> str:
    """Check and increment one version for the whole ward, so that any two changes conflict."""
    query = f"SELECT version, ({COUNT_ON_CALL}) FROM ward"
    version, on_call = me.shared.bank.execute(query).rows[0]
    if on_call < 2:
        return "stays"
    execute_with_retry(me, "BEGIN IMMEDIATE")
    affected = me.shared.bank.execute(
        "UPDATE ward SET version = version + 1 WHERE version = ?", version
    ).rowcount
    if affected:
        me.shared.bank.execute(LEAVE, me.name)
    me.shared.bank.execute("COMMIT")
    return "leaves" if affected else "conflict"


transaction_retried = event_occurred("a transaction was retried after a conflict", "again")

# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "version-is-a-second",
        "F33",
        "the version is a timestamp in seconds, so two edits in one second do not conflict",
        title="Timestamp as the version",
        buggy=edit_with_timestamp_version,
        fixed=editor(),
        setup=setup_page,
        pauses=0,
        check=no_edit_is_lost,
        danger=version_conflict,
        mutants={"without the version check": editor(checks_version=False)},
    ),
    Case(
        "old-version-again",
        "F33",
        "a rejected write is retried with the same outdated version",
        title="Retry with an outdated version",
        buggy=retrying_editor(rereads=False),
        fixed=retrying_editor(rereads=True),
        setup=setup_page,
        pauses=0,
        check=all_edits_saved,
        danger=version_conflict,
        mutants={"without a retry": retrying_editor(rereads=True, tries=1)},
    ),
    Case(
        "version-for-each-row",
        "F33",
        "each worker checks only its own row's version, but the invariant spans both rows",
        title="Write skew despite row versions",
        buggy=compare_own_row,
        fixed=compare_ward_version,
        setup=setup_ward,
        pauses=0,
        check=doctor_stays_on_call,
        danger=version_conflict,
        mutants={"without a version": count_then_leave},
    ),
    Case(
        "count-then-leave",
        "F28",
        "two doctors each see that the other is on call, and both go off call",
        title="Check-then-act on a row count",
        buggy=count_then_leave,
        fixed=leave_in_transaction,
        setup=setup_ward,
        pauses=0,
        check=doctor_stays_on_call,
        danger=transaction_retried,
        mutants={"a separate version for each row": compare_own_row},
    ),
)
