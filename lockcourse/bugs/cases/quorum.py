"""Redlock loses mutual exclusion when one of its servers restarts without its data (F26).

The worker follows the algorithm in the Redis documentation, on three independent servers. No
process pauses are injected.
"""

from lockcourse.bugs.case import Case
from lockcourse.bugs.cases.lock_loss import flushed_while_held
from lockcourse.bugs.results import with_results
from lockcourse.bugs.workers import KEY, TTL_MS, Worker
from lockcourse.locks import COMPARE_AND_DELETE
from locklab.engine.invariants.builtin import mutual_exclusion
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import redis_server

SERVERS = ("one", "two", "three")
DRIFT_MS = 2  # Allowance for clock drift between the servers during one lease.


def three_servers(lab: Lab) -> None:
    """Set up three independent Redis servers."""
    for name in SERVERS:
        setattr(lab.shared, name, redis_server())


def redlock(me: Me, majority: int = 2) -> str:
    """Do the work if `majority` servers grant the lock before the lease runs out."""
    me.redis.get("job")  # Take one step first, so that the clock is not read at startup.
    servers = [getattr(me.shared, name) for name in SERVERS]
    token, sent_at = me.token(), me.now()
    votes = sum(bool(server.set(KEY, token, nx=True, px=TTL_MS)) for server in servers)
    remaining_ms = TTL_MS - (me.now() - sent_at) * 1000 - DRIFT_MS
    granted = votes >= majority and remaining_ms > 0
    if granted:
        with me.critical_section():
            me.redis.incr("work")
    for server in servers:
        server.eval(COMPARE_AND_DELETE, 1, KEY, token)
    return "done" if granted else "busy"


def redlock_without_majority(me: Me) -> str:
    return redlock(me, majority=1)


DELAYED_RESTART = """\
-- restart without its keys, closed for a lease
redis.call("FLUSHALL")
redis.call("SET", KEYS[1], "closed", "PX", ARGV[1])
"""


def restart(me: Me) -> None:
    """Simulate an immediate restart of the second server, which loses its keys."""
    me.shared.two.flushall()


def delayed_restart(me: Me) -> None:
    """Restart the second server, but grant no locks until every lost lease has expired."""
    me.shared.two.eval(DELAYED_RESTART, 1, KEY, TTL_MS)


def with_a_restart(worker: Worker, restarts: Worker) -> dict[str, Worker]:
    """Run `worker` as A and B, and the restart function `restarts` as R."""
    return {"A": worker, "B": worker, "R": restarts}


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "quorum-forgets",
        "F26",
        "one of the two servers that granted A the lock restarts empty, which gives B a majority",
        title="Redlock server restarts without its data",
        buggy=with_a_restart(redlock, restart),
        fixed=with_a_restart(redlock, delayed_restart),
        setup=three_servers,
        workers="ABR",
        check=mutual_exclusion,
        pauses=0,
        danger=flushed_while_held,
        mutants={"without a majority": with_a_restart(redlock_without_majority, delayed_restart)},
    ),
)
