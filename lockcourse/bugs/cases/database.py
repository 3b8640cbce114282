"""Races that a unique index, a conditional update or optimistic locking prevents.

Covers stale writes (F08), duplicate charges (F15, F22), check-then-act races (F28, F31), and
ignored affected-row counts (F33). The cases run on SQLite, where each statement is one atomic step
and never blocks, but the techniques apply to any SQL database.
"""

import sqlite3

from lockcourse.bugs.case import Case
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import event_occurred, on_reply
from lockcourse.bugs.workers import Worker, lease_lock
from lockcourse.locks import Acquired
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import sqlite

# -- at most one row per order --------------------------------------------------------------------


def orders(lab: Lab) -> None:
    """Set up two tables of charges: `every` allows duplicates, and `once` has a unique key."""
    lab.shared.db = sqlite(
        "CREATE TABLE every (id INTEGER PRIMARY KEY, operation TEXT)",
        "CREATE TABLE once (operation TEXT PRIMARY KEY) WITHOUT ROWID",
    )


def charged_once(lab: Lab) -> str | None:
    """The order is charged at most once."""
    query = "SELECT (SELECT count(*) FROM every) + (SELECT count(*) FROM once)"
    charges = lab.shared.db.execute(query).value
    return None if charges <= 1 else f"one order was charged {charges} times"


def insert_always(me: Me) -> bool:
    """Record a charge in the table that allows duplicates."""
    me.shared.db.execute("INSERT INTO every (operation) VALUES ('order 7')")
    return True


def insert_once(me: Me) -> bool:
    """Record a charge unless it already exists, and return whether it was inserted."""
    statement = "INSERT INTO once VALUES ('order 7') ON CONFLICT DO NOTHING"
    return bool(me.shared.db.execute(statement).rowcount)


def check_then_insert(me: Me) -> str:
    if me.shared.db.execute("SELECT count(*) FROM every WHERE operation = 'order 7'").value:
        return "already charged"
    insert_always(me)
    return "charged"


def insert_if_absent(me: Me) -> str:
    return "charged" if insert_once(me) else "already charged"


def charge_unconditionally(me: Me) -> str:
    insert_always(me)
    return "charged"


def charge_under_lock(me: Me) -> str:
    """Charge under a correct lock, which serializes duplicate requests but does not remove them."""
    lock = lease_lock(me)
    acquisition = lock.acquire()
    if not isinstance(acquisition, Acquired):
        return "busy"
    with me.critical_section():
        insert_always(me)
    lock.release(acquisition.grant)
    return "charged"


def with_one_retry(insert: Worker) -> Worker:
    """Build a worker that calls `insert` a second time if the first call gets no reply."""

    def charge(me: Me) -> str:
        for _ in range(2):
            try:
                insert(me)
            except sqlite3.OperationalError:
                me.note("no reply, retrying")
            else:
                return "charged"
        return "unknown"

    return charge


# -- the last item in stock -----------------------------------------------------------------------


def setup_stock(lab: Lab) -> None:
    """Set up a stock table with one item left."""
    lab.shared.db = sqlite(
        "CREATE TABLE stock (id INTEGER PRIMARY KEY, n INTEGER NOT NULL)",
        "INSERT INTO stock VALUES (1, 1)",
    )


def nothing_oversold(lab: Lab) -> str | None:
    """The last item is sold at most once."""
    sold = sum(result == "sold" for result in lab.returned.values())
    return None if sold <= 1 else f"{sold} items were sold, but only 1 was in stock"


def check_then_sell(me: Me) -> str:
    if me.shared.db.execute("SELECT n FROM stock WHERE id = 1").value < 1:
        return "sold out"
    me.shared.db.execute("UPDATE stock SET n = n - 1 WHERE id = 1")
    return "sold"


def seller(*, guard: str = " AND n >= 1", checks_rowcount: bool = True) -> Worker:
    """Build a worker that decrements the stock, with `guard` appended to the WHERE clause."""

    def sell(me: Me) -> str:
        affected = me.shared.db.execute(f"UPDATE stock SET n = n - 1 WHERE id = 1{guard}").rowcount
        return "sold" if affected or not checks_rowcount else "sold out"

    return sell


# -- concurrent edits to one page -----------------------------------------------------------------


def setup_page(lab: Lab) -> None:
    """Set up an empty page at version 1."""
    lab.shared.db = sqlite(
        "CREATE TABLE page (id INTEGER PRIMARY KEY, text TEXT, version INTEGER NOT NULL)",
        "INSERT INTO page VALUES (1, '', 1)",
    )


def no_edit_is_lost(lab: Lab) -> str | None:
    """The page contains every edit that was reported as saved."""
    text = lab.shared.db.execute("SELECT text FROM page WHERE id = 1").value
    for name, result in lab.returned.items():
        if result == "saved" and name not in text:
            return f"{name}'s edit was reported as saved, but the text is {text!r}"
    return None


def editor(*, checks_version: bool = True, checks_rowcount: bool = True) -> Worker:
    """Build a worker that appends its name to the page, by default with optimistic locking."""

    def edit(me: Me) -> str:
        db = me.shared.db
        old_text, version = db.execute("SELECT text, version FROM page WHERE id = 1").rows[0]
        guard = f" AND version = {version}" if checks_version else ""
        affected = db.execute(
            f"UPDATE page SET text = ?, version = version + 1 WHERE id = 1{guard}",
            old_text + me.name,
        ).rowcount
        return "saved" if affected or not checks_rowcount else "conflict"

    return edit


def with_lease(work: Worker) -> Worker:
    """Build a worker that runs `work` while holding a Redis lease."""

    def worker(me: Me) -> str:
        lock = lease_lock(me)
        acquisition = lock.acquire()
        if not isinstance(acquisition, Acquired):
            return "busy"
        with me.critical_section():
            result = work(me)
        lock.release(acquisition.grant)
        return str(result)

    return worker


# -- reading a set of rows while it is being replaced ---------------------------------------------


def setup_templates(lab: Lab) -> None:
    """Set up edition 1 of two templates. The table `shown` names the published edition."""
    lab.shared.db = sqlite(
        "CREATE TABLE template (edition INTEGER, name TEXT)",
        "CREATE TABLE shown (edition INTEGER)",
        "INSERT INTO template VALUES (1, 'head'), (1, 'foot')",
        "INSERT INTO shown VALUES (1)",
    )


def template_worker(*, new_edition: bool = True, publishes_last: bool = True) -> Worker:
    """Build a worker that replaces both templates when run as A, and counts them when run as B.

    With `new_edition`, A writes a separate edition instead of replacing the rows in place. With
    `publishes_last`, A publishes that edition only when it is complete.
    """

    def worker(me: Me) -> int | str:
        db = me.shared.db
        if me.name == "B":
            shown, template_count = db.execute(
                "SELECT shown.edition, count(name) FROM shown LEFT JOIN template USING (edition)"
            ).rows[0]
            if shown == 1:
                me.event("old")
            return int(template_count)
        edition = 2 if new_edition else 1
        publish = "UPDATE shown SET edition = 2"
        if not new_edition:
            db.execute("DELETE FROM template")
        elif not publishes_last:
            db.execute(publish)
        for name in ("head", "foot"):
            db.execute("INSERT INTO template VALUES (?, ?)", edition, name)
        if new_edition and publishes_last:
            db.execute(publish)
        return "replaced"

    return worker


def reader_sees_both_templates(lab: Lab) -> str | None:
    """The reader never sees an incomplete set of templates."""
    template_count = lab.returned.get("B", 2)
    return None if template_count == 2 else f"a reader saw {template_count} of 2 templates"


read_before_publication = event_occurred(
    "a reader arrived before the new edition was published", "old"
)
duplicate_rejected = on_reply("a duplicate insert was rejected", "INSERT", reply=0)
sale_rejected = on_reply("a sale was rejected because the item was sold out", "UPDATE", reply=0)
version_conflict = on_reply("a write based on an outdated version was rejected", "UPDATE", reply=0)

# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "retry-charges-again",
        "F15",
        "the reply is lost, and the retry charges the order again",
        title="Retry after a lost reply charges twice",
        buggy=with_one_retry(insert_always),
        fixed=with_one_retry(insert_once),
        setup=orders,
        workers="A",
        faults="?",
        pauses=0,
        check=charged_once,
        danger=duplicate_rejected,
    ),
    Case(
        "locked-and-charged-twice",
        "F22",
        "the lock works, but the second worker charges the order again after the first releases it",
        title="Duplicate charge despite a correct lock",
        buggy=charge_under_lock,
        fixed=insert_if_absent,
        setup=orders,
        pauses=0,
        check=charged_once,
        danger=duplicate_rejected,
        mutants={"without a unique key": charge_unconditionally},
    ),
    Case(
        "look-then-sell",
        "F28",
        "both workers see one item in stock before either decrements it, so both sell it",
        title="Check-then-act oversells the last item",
        buggy=check_then_sell,
        fixed=seller(),
        setup=setup_stock,
        pauses=0,
        check=nothing_oversold,
        danger=sale_rejected,
        mutants={"without the condition": seller(guard="")},
    ),
    Case(
        "read-then-overwrite",
        "F28",
        "two read-modify-write cycles overlap, and the second write overwrites the first",
        title="Lost update in a read-modify-write cycle",
        buggy=editor(checks_version=False),
        fixed=editor(),
        setup=setup_page,
        pauses=0,
        check=no_edit_is_lost,
        danger=version_conflict,
    ),
    Case(
        "read-half-written",
        "F28",
        "a reader sees incomplete data while a table is being emptied and refilled",
        title="Reader sees a half-filled table",
        buggy=template_worker(new_edition=False),
        fixed=template_worker(),
        setup=setup_templates,
        pauses=0,
        check=reader_sees_both_templates,
        danger=read_before_publication,
        mutants={"published before it is complete": template_worker(publishes_last=False)},
    ),
    Case(
        "look-then-insert",
        "F31",
        "both workers check for the row, find none, and insert it",
        title="Check-then-insert creates a duplicate row",
        buggy=check_then_insert,
        fixed=insert_if_absent,
        setup=orders,
        pauses=0,
        check=charged_once,
        danger=duplicate_rejected,
        mutants={"without a unique key": charge_unconditionally},
    ),
    Case(
        "refused-and-sold",
        "F33",
        "a conditional UPDATE rejects the sale, but the code ignores the affected-row count",
        title="Rejected conditional UPDATE is ignored",
        buggy=seller(checks_rowcount=False),
        fixed=seller(),
        setup=setup_stock,
        pauses=0,
        check=nothing_oversold,
        danger=sale_rejected,
        mutants={"without the condition": seller(guard="")},
    ),
    Case(
        "refused-and-saved",
        "F33",
        "the version check rejects the edit, but the code ignores the affected-row count",
        title="Optimistic locking conflict is ignored",
        buggy=editor(checks_rowcount=False),
        fixed=editor(),
        setup=setup_page,
        pauses=0,
        check=no_edit_is_lost,
        danger=version_conflict,
        mutants={"without the version check": editor(checks_version=False)},
    ),
    Case(
        "late-write",
        "F08",
        "the lease expires during a pause, and the database accepts the stale write",
        title="Stale write after the lease expires",
        buggy=with_lease(editor(checks_version=False)),
        fixed=with_lease(editor()),
        setup=setup_page,
        check=no_edit_is_lost,
        danger=version_conflict,
        mutants={"ignores the affected-row count": with_lease(editor(checks_rowcount=False))},
    ),
)
