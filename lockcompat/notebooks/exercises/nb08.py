"""Graders for earlier editions of notebook 08 (Redis failures).

Readers' copies of that notebook depend on the public names, parameters and answer strings here, so
these keep their original wording.
"""

from __future__ import annotations

import re
from typing import Any

from lockcompat.notebooks.exercises.nb04 import holder_writes, row_is_written
from lockcourse.bugs.rules import holds_lock
from lockcourse.exercises.marking import Criterion, Mark, mark_fix, mark_schedule
from locklab.engine.invariants.builtin import Invariant, mutual_exclusion
from locklab.engine.model.commands import Ended
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.formatting import table
from locklab.engine.replay import replay
from locklab.engine.runtime.handles import Lab
from locklab.engine.search.state_space import Transition
from locklab.locks import COMPARE_AND_DELETE
from locklab.stores import fenced_row, redis_server, sqlite

# -- the opening question -------------------------------------------------------------------------


def report(lab: Lab) -> None:
    """Create a report table that records its last writer."""
    lab.shared.db = sqlite("CREATE TABLE report (writer TEXT)", "INSERT INTO report VALUES ('-')")


def writes_the_report(me: Any) -> str:
    """Take the lock, write the report, release the lock."""
    token = me.token()
    if not me.redis.set("lock", token, nx=True, px=100):
        return "busy"
    with me.critical_section():
        me.shared.db.execute("UPDATE report SET writer = ?", me.name)
    me.redis.eval(COMPARE_AND_DELETE, 1, "lock", token)
    return "done"


def counts_visitors(me: Any) -> None:
    """Make unrelated writes to the Redis server that holds the lock."""
    for _ in range(3):
        me.redis.incr("visitors")


OPENING = {"A": writes_the_report, "B": writes_the_report, "C": counts_visitors}


def place_the_failover(schedule: str, behind: int = 1) -> Mark:
    """Grade a schedule with a harmless failover between A's acquisition and B's attempt.

    Args:
        behind: the replication lag, as a number of writes.
    """
    steps = re.sub(r"\s|#.*", "", str(schedule))
    if not re.fullmatch("[AC]*A[AC]*fB", steps):
        return Mark(False, 'Write steps of A and C, and then f B, such as "A f B".')
    try:
        trace = replay(
            OPENING, steps, setup=report, check=mutual_exclusion, lag=behind, partial=True
        )
    except LabkitError as error:
        return Mark(False, str(error))
    refused = trace.steps[-1].reply == "(nil)"
    if trace.broken:
        return Mark(False, f"{trace.broken}: the replica had not seen that A took the lock.", trace)
    if refused and isinstance(trace.pending["A"], Ended):
        return Mark(
            False,
            "B is refused, and nobody has the lock: the replica had not seen that A "
            "released it. All workers must wait for the lease to expire.",
            trace,
        )
    if refused:
        return Mark(True, "What is lost has nothing to do with the lock. That was luck.", trace)
    when = "released the lock" if isinstance(trace.pending["A"], Ended) else "done its work"
    return Mark(True, f"A had {when} by then. That was luck.", trace)


# -- exercise 1 -----------------------------------------------------------------------------------

#: A shortest counterexample for `waits_for_a_replica` without pauses, verified by a test.
SHORTEST_CONFIRMED = "A A f B B"


def with_a_replica(lab: Lab) -> None:
    """Create the report and a replica that receives the lock but is not the one promoted."""
    report(lab)
    lab.shared.replica = redis_server()


def waits_for_a_replica(me: Any) -> str:
    """Start work only after one replica has the lock, as with WAIT 1."""
    token = me.token()
    if not me.redis.set("lock", token, nx=True, px=100):
        return "busy"
    me.shared.replica.set("lock", token, px=100)
    with me.critical_section():
        me.shared.db.execute("UPDATE report SET writer = ?", me.name)
    me.redis.eval(COMPARE_AND_DELETE, 1, "lock", token)
    return "done"


def break_it(schedule: str) -> Mark:
    """Grade exercise 1: a failover that violates mutual exclusion despite replication."""
    if "t" in str(schedule).split("#")[0]:
        return Mark(False, "A pause (t) breaks any lease. Use a failover (f) instead.")
    return mark_schedule(
        schedule,
        worker=waits_for_a_replica,
        shortest=SHORTEST_CONFIRMED,
        setup=with_a_replica,
        check=mutual_exclusion,
    )


# -- exercise 2 -----------------------------------------------------------------------------------

#: Each metric's values at 03:11, 03:12 and 03:13.
DASHBOARD = {
    "uptime_in_seconds": (912_340, 912_400, 912_460),
    "keys": (48_112, 31, 95),
    "evicted_keys": (0, 0, 0),
    "role": ("master", "master", "master"),
    "total_connections_received": (81_604, 81_611, 81_615),
    "calls of FLUSHDB": (0, 1, 1),
}
CAUSE, SIMILAR_CAUSE = "a FLUSHDB", "a restart"
_CAUSES = (CAUSE, SIMILAR_CAUSE, "an eviction", "a failover", "a pause of a worker")
_UNCHANGED = dict.fromkeys(_CAUSES, "goes on as before")
_PER_SERVER_COUNTER = _UNCHANGED | {
    SIMILAR_CAUSE: "begins at 0",
    "a failover": "is that of another server",
}
#: How each metric would behave after each possible cause.
SIGNS = {
    "uptime_in_seconds": _PER_SERVER_COUNTER,
    "keys": _UNCHANGED | dict.fromkeys((CAUSE, SIMILAR_CAUSE), "falls to almost nothing"),
    "evicted_keys": _UNCHANGED | {"an eviction": "grows"},
    "role": _UNCHANGED | {"a failover": "changes"},
    "total_connections_received": _PER_SERVER_COUNTER,
    "calls of FLUSHDB": _UNCHANGED | {CAUSE: "grows"},
}


def dashboard() -> str:
    """Format the metrics from an incident in which two workers held the same lock."""
    rows: list[tuple[str, ...]] = [("", "03:11", "03:12", "03:13")]
    rows += [(name, *map(str, values)) for name, values in DASHBOARD.items()]
    return "\n".join(table(rows))


def diagnose(cause: str, *signals: str) -> Mark:
    """Grade exercise 2: the incident's cause, and two metrics that rule out a restart."""
    for words, known in (([cause], _CAUSES), (signals, tuple(SIGNS))):
        if unknown := [word for word in words if word not in known]:
            return Mark(False, f'"{unknown[0]}" is not in the list: {", ".join(known)}.')
    contradicting = [name for name, signs in SIGNS.items() if signs[cause] != signs[CAUSE]]
    if contradicting:
        signs = SIGNS[contradicting[0]]
        return Mark(
            False, f"{contradicting[0]}: after {cause} it {signs[cause]}. Here it {signs[CAUSE]}."
        )
    if len(set(signals)) != 2:
        return Mark(
            False, f"The cause is right. Name two signals that differ after {SIMILAR_CAUSE}."
        )
    same = [name for name in signals if SIGNS[name][SIMILAR_CAUSE] == SIGNS[name][CAUSE]]
    if same:
        return Mark(
            False, f"The cause is right. But {same[0]} looks the same after {SIMILAR_CAUSE}."
        )
    differences = "; ".join(f"{name} {SIGNS[name][SIMILAR_CAUSE]}" for name in signals)
    return Mark(True, f"Somebody has cleared the database. After {SIMILAR_CAUSE}: {differences}.")


# -- exercise 3 -----------------------------------------------------------------------------------


def fencing_tables(lab: Lab) -> None:
    """Create a row that requires increasing fencing tokens, and a SQL counter to issue them."""
    lab.shared.row = fenced_row("nobody")
    lab.shared.numbers = sqlite(
        "CREATE TABLE number (last INTEGER)", "INSERT INTO number VALUES (0)"
    )


def _check_stale_write(invariant: Invariant, state: Any, transition: Transition) -> Any:
    """Track the acquisition order and the last writer, and report a stale write."""
    order, last = state
    worker = transition.move.worker or ""
    if transition.before.get("lock") != transition.after.get("lock") and holds_lock(
        worker, transition
    ):
        order = (*(holder for holder in order if holder != worker), worker)
    if transition.before.get("row.data 1") != transition.after.get("row.data 1"):
        if {worker, last} <= set(order) and order.index(worker) < order.index(last):
            return state, f"{worker} writes after {last}, who took the lock later"
        last = worker
    return (order, last), None


no_stale_write = Invariant(
    "No worker writes after a later holder", _check_stale_write, start=((), "")
)


def number_it(worker: Any) -> Mark:
    """Grade exercise 3: fencing tokens must keep increasing after a Redis failover."""
    no_pauses, with_failover = (
        {"setup": fencing_tables, "pauses": 0},
        {"setup": fencing_tables, "pauses": 0, "faults": "f"},
    )
    criteria = [
        Criterion("No worker writes.", {"check": row_is_written, **no_pauses}),
        Criterion(
            "Without any fault, the holder's write is rejected.",
            {"check": holder_writes, **no_pauses},
        ),
        Criterion(
            "After a failover, a stale write is accepted.",
            {"check": no_stale_write, **with_failover},
        ),
        Criterion(
            "After a failover, the holder's write is rejected.",
            {"check": holder_writes, **with_failover},
        ),
    ]
    return mark_fix(worker, criteria, "The fencing tokens survive the failover.")
