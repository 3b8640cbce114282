"""A template of pytest tests for a lock, to copy into your own project.

Install `locklab` and pytest as development dependencies. Put your locking code in `job` and your
schema in `database`. Each test explores every schedule within its bounds. A failure prints the
shortest counterexample and the code that replays it.

Each worker receives a handle, `me`, with its name, a Redis client, a token generator and the shared
resources. The setup function receives `lab`, on which it declares those resources.

`pauses` limits how often a worker can stall while time passes. `faults` selects the injected
faults: "!" is a crash, "?" a lost reply, "~" a lost request, and "du" Redis going down and up.
"""

from __future__ import annotations

from typing import Any

from locklab import assert_holds, freed_after_crash, mutual_exclusion, only_the_owner_releases
from locklab.locks import Acquired, FencedLease
from locklab.stores import sqlite

KEY = "lock"


def job(me: Any) -> str:
    """Acquire the lock, write with its fencing token, and release it. Each worker runs this."""
    lock = FencedLease(me.redis, KEY, counter="fence", ttl_ms=100, token=me.token)
    result = lock.acquire()
    if not isinstance(result, Acquired):
        return "busy"
    with me.critical_section():
        written = me.shared.db.execute(
            "UPDATE page SET text = ?, fence = ? WHERE id = 1 AND fence < ?",
            me.name,
            result.grant.fence,
            result.grant.fence,
        ).rowcount
    lock.release(result.grant)
    return "done" if written else "too late"


def database(lab: Any) -> None:
    """Create the initial state, before any worker runs."""
    lab.shared.db = sqlite(
        "CREATE TABLE page (id INTEGER PRIMARY KEY, text TEXT, fence INTEGER NOT NULL)",
        "INSERT INTO page VALUES (1, '', 0)",
    )


def newest_wins(lab: Any) -> str | None:
    """A custom invariant on the final state. Return a message if it is violated, else None."""
    written = lab.shared.db.execute("SELECT fence FROM page").value
    granted = int(lab.redis.get("fence"))
    return None if written == granted else f"write {written} has replaced write {granted}"


def test_mutual_exclusion_without_faults() -> None:
    """Mutual exclusion holds without pauses or faults."""
    assert_holds(job, check=mutual_exclusion, setup=database, pauses=0)


def test_lock_expires_after_a_crash() -> None:
    """The lock expires after its holder crashes."""
    assert_holds(job, check=freed_after_crash.on(KEY), setup=database, pauses=0, faults="!")


def test_mutual_exclusion_with_lost_messages() -> None:
    """Mutual exclusion holds when a request or a reply is lost."""
    assert_holds(job, check=mutual_exclusion, setup=database, pauses=0, faults="?~")


def test_mutual_exclusion_during_an_outage() -> None:
    """Mutual exclusion holds during a Redis outage."""
    assert_holds(job, check=mutual_exclusion, setup=database, pauses=0, faults="du")


def test_stale_holder_cannot_release() -> None:
    """A stale holder cannot release the current holder's lock."""
    assert_holds(job, check=only_the_owner_releases.on(KEY), setup=database, pauses=1)


def test_stale_write_is_rejected() -> None:
    """The database rejects a stale write."""
    assert_holds(job, check=newest_wins, setup=database, pauses=1)
