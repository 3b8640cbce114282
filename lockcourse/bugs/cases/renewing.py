"""Bugs in renewing a lease (F05).

A renewal must check atomically that the lock still exists and still has the worker's token. A
worker that reacquires a lost lock must also read its data again. In every case, an injected pause
lets the lease expire first.
"""

from collections.abc import Callable
from typing import Any

from lockcourse.bugs.case import Case
from lockcourse.bugs.cases.fencing import account, balance_matches_withdrawals
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import (
    never_revived,
    on_reply,
    only_the_owner_changes,
    tokens_never_decrease,
)
from lockcourse.bugs.workers import KEY, TTL_MS, Worker, acquire_with_retry, fenced_lock, release
from lockcourse.locks import COMPARE_AND_RENEW, Renewed
from locklab.engine.runtime.handles import Me

#: Longer than the initial TTL, so that a renewal visibly changes the expiry of the lock it affects.
RENEWAL_TTL_MS = 2 * TTL_MS

#: Uses one script to acquire and to renew, so it treats a missing key as the caller's own lock.
ACQUIRE_OR_EXTEND = """\
-- acquire or extend
local holder = redis.call("GET", KEYS[1])
if not holder or holder == ARGV[1] then
    redis.call("SET", KEYS[1], ARGV[1], "PX", ARGV[2])
    return 1
end
return 0
"""


def renewing_worker(renew: Callable[[Me, str], Any]) -> Worker:
    """Build a worker that calls `renew(me, token)` between two writes, and stops if that fails."""

    def worker(me: Me) -> str:
        token = me.token()
        if not me.redis.set(KEY, token, nx=True, px=TTL_MS):
            return "busy"
        with me.critical_section():
            me.redis.incr("work")
            if not renew(me, token):
                return "lost"
            me.redis.incr("work")
        release(me, token)
        return "done"

    return worker


def renew_with_script(source: str) -> Worker:
    return renewing_worker(lambda me, token: me.redis.eval(source, 1, KEY, token, RENEWAL_TTL_MS))


#: The correct worker: it checks the owner and extends the TTL atomically.
renew_with_owner_check = renew_with_script(COMPARE_AND_RENEW)
renew_with_pexpire = renewing_worker(lambda me, token: me.redis.pexpire(KEY, RENEWAL_TTL_MS))
renew_by_reacquiring = renew_with_script(ACQUIRE_OR_EXTEND)
#: Renews with SET XX, which overwrites another worker's lock.
renew_with_set_xx = renewing_worker(
    lambda me, token: me.redis.set(KEY, token, xx=True, px=RENEWAL_TTL_MS)
)
#: Renews with a plain SET, which also recreates an expired lock.
renew_with_set = renewing_worker(lambda me, token: me.redis.set(KEY, token, px=RENEWAL_TTL_MS))
stale_renewal_rejected = on_reply("a stale holder's renewal was rejected", "EVAL", reply=0)


def reacquiring_worker(*, rereads: bool) -> Worker:
    """Build a worker that withdraws 30, and reacquires the lock once if it loses the lease.

    Another holder may have changed the balance in between, so this is safe only with `rereads`.
    """

    def worker(me: Me) -> str:
        lock, row = fenced_lock(me), me.shared.fenced
        balance = None
        for _ in range(2):
            grant = acquire_with_retry(me, lock)
            if grant is None or not row.raise_to(grant.fence):
                return "busy"
            if balance is None or rereads:
                balance = row.read()
            if isinstance(lock.renew(grant), Renewed):
                accepted = row.write_as(balance - 30, grant.fence)
                lock.release(grant)
                return "done" if accepted else "refused"
        return "lost"

    return worker


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "blind-renewal",
        "F05",
        "PEXPIRE without an owner check lets a stale holder extend the next holder's lock",
        title="Renewal without an owner check",
        buggy=renew_with_pexpire,
        fixed=renew_with_owner_check,
        check=only_the_owner_changes,
        danger=stale_renewal_rejected,
        mutants={"SET XX instead": renew_with_set_xx},
    ),
    Case(
        "renewal-revives",
        "F05",
        "renewing with the acquire script recreates a lease that has already expired",
        title="Renewal recreates an expired lock",
        buggy=renew_by_reacquiring,
        fixed=renew_with_owner_check,
        check=never_revived,
        danger=stale_renewal_rejected,
        mutants={"SET instead": renew_with_set},
    ),
    Case(
        "renewal-takes-over",
        "F05",
        "renewing with SET XX overwrites the current holder's token",
        title="Renewal with SET XX steals the lock",
        buggy=renew_with_set_xx,
        fixed=renew_with_owner_check,
        check=only_the_owner_changes,
        danger=stale_renewal_rejected,
        mutants={"without the owner check": renew_with_pexpire},
    ),
    Case(
        "new-grant-old-reading",
        "F05",
        "a worker loses its lock, reacquires it, and continues with data that it read earlier",
        title="Stale data after reacquiring the lock",
        buggy=reacquiring_worker(rereads=False),
        fixed=reacquiring_worker(rereads=True),
        setup=account,
        check=[balance_matches_withdrawals, tokens_never_decrease],
        danger=stale_renewal_rejected,
    ),
)
