"""Bugs in acquiring a Redis lock.

Covers non-atomic acquisition (F01), a lock without an expiry (F02), a shared owner token (F03),
failed attempts that extend the TTL (F06), and entering the critical section without the lock (F50).
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from lockcourse.bugs.case import Case
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import (
    RELEASING,
    always_has_expiry,
    crashed_holding,
    late_release,
    lock_contended,
    on_reply,
    on_timeout_while_locked,
    only_the_owner_changes,
    survivors_acquire,
)
from lockcourse.bugs.workers import (
    KEY,
    TTL_MS,
    Worker,
    correct_worker,
    lease_lock,
    lock_worker,
    raw_lock_worker,
    release,
    without_nx,
    without_owner_check,
    without_px,
)
from lockcourse.locks import Acquired, CompareAndDelete, LookThenTake, TakeThenExpire
from locklab.engine.invariants.builtin import (
    freed_after_crash,
    mutual_exclusion,
    only_the_owner_releases,
)
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import sqlite

take_then_expire = lock_worker(lambda me: TakeThenExpire(me.redis, KEY, ttl_ms=TTL_MS))


def progress_worker(rewrite: Callable[[Me, str], Any]) -> Worker:
    """Build a worker that calls `rewrite(me, token)` to store its progress in the lock's value."""

    def worker(me: Me) -> str:
        token = me.token()
        if not me.redis.set(KEY, token, nx=True, px=TTL_MS):
            return "busy"
        with me.critical_section():
            rewrite(me, token)
        release(me, f"{token}:half")
        return "done"

    return worker


COMPARE_AND_REWRITE = """\
-- compare and rewrite
if redis.call("GET", KEYS[1]) == ARGV[1] then
    return redis.call("SET", KEYS[1], ARGV[2], "KEEPTTL")
end
return 0
"""


def expire_unconditionally(me: Me) -> str:
    """Send SETNX, then set the TTL even if SETNX failed."""
    token = me.token()
    acquired = me.redis.setnx(KEY, token)
    me.redis.pexpire(KEY, TTL_MS)
    if not acquired:
        return "busy"
    with me.critical_section():
        me.redis.incr("work")
    release(me, token)
    return "done"


def polling_worker(*, nx: bool = True, px: bool = True, loser_refreshes: bool = False) -> Worker:
    """Build a worker that tries three times, 60 ms apart, to acquire a 100 ms lease.

    `nx` and `px` enable the SET options of those names. With `loser_refreshes`, a failed attempt
    resets the holder's TTL.
    """

    def worker(me: Me) -> str:
        token = me.token()
        for attempt in range(3):
            if attempt:
                me.sleep(0.06)
            acquired = me.redis.set(KEY, token, nx=nx, px=TTL_MS if px else None)
            if loser_refreshes and not acquired:
                me.redis.pexpire(KEY, TTL_MS)
            if acquired:
                with me.critical_section():
                    me.redis.incr("work")
                release(me, token)
                return "done"
        return "gave up"

    return worker


# -- F50: entering the critical section without the lock ------------------------------------------

INITIAL_BALANCE, WITHDRAWAL = 100, 30


def setup_bank(lab: Lab) -> None:
    """Set up an SQLite account with a balance of 100."""
    lab.shared.bank = sqlite(
        "CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL)",
        f"INSERT INTO account VALUES (1, {INITIAL_BALANCE})",
    )


def balance_matches_withdrawals(lab: Lab) -> str | None:
    """The balance has dropped by 30 for each successful withdrawal."""
    withdrawals = sum(result == "done" for result in lab.returned.values())
    balance = lab.shared.bank.execute("SELECT balance FROM account WHERE id = 1").value
    expected = INITIAL_BALANCE - WITHDRAWAL * withdrawals
    if balance == expected:
        return None
    return (
        f"{withdrawals} workers took {WITHDRAWAL} each, and {balance} is left instead of {expected}"
    )


def withdraw(me: Me) -> None:
    """Withdraw with a read-modify-write that is safe only under a lock."""
    balance = me.shared.bank.execute("SELECT balance FROM account WHERE id = ?", 1).value
    me.shared.bank.execute("UPDATE account SET balance = ? WHERE id = ?", balance - WITHDRAWAL, 1)


def withdraw_ignoring_result(me: Me) -> str:
    """Withdraw whether or not `acquire()` succeeded."""
    lock = lease_lock(me)
    acquisition = lock.acquire()
    with me.critical_section():
        withdraw(me)
    if isinstance(acquisition, Acquired):
        lock.release(acquisition.grant)
    return "done"


def withdraw_under_lock(me: Me) -> str:
    lock = lease_lock(me)
    acquisition = lock.acquire()
    if not isinstance(acquisition, Acquired):
        return "busy"
    with me.critical_section():
        withdraw(me)
    lock.release(acquisition.grant)
    return "done"


def withdraw_without_nx(me: Me) -> str:
    me.redis.set(KEY, me.token(), px=100)
    with me.critical_section():
        withdraw(me)
    return "done"


@dataclass(frozen=True)
class TruthyResult:
    """Another library's result type. It has no `__bool__`, so it is always true."""

    status: str


def enter_if_truthy(me: Me) -> str:
    """Test the result with a plain `if`, which also passes when the lock is busy."""
    token = me.token()
    result: Any = TruthyResult(
        "acquired" if me.redis.set(KEY, token, nx=True, px=TTL_MS) else "busy"
    )
    if result:
        with me.critical_section():
            me.redis.incr("work")
        return "done"
    return "busy"


def create_without_acquiring(me: Me) -> str:
    """Create a lock object but never call `acquire()`."""
    job = me.redis.get("job")
    lock = lease_lock(me)
    with me.critical_section():
        me.redis.set("done", f"{job} under {type(lock).__name__}")
    return "done"


def check_without_acquiring(me: Me) -> str:
    """Call `locked()`, which reports whether the lock is held but does not acquire it."""
    if me.redis.lock(KEY).locked():
        return "busy"
    with me.critical_section():
        me.redis.incr("work")
    return "done"


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "look-then-take",
        "F01",
        "GET followed by SET is not atomic, so both workers see a free lock and acquire it",
        title="Check-then-act acquire with GET and SET",
        buggy=lock_worker(lambda me: LookThenTake(me.redis, KEY)),
        fixed=correct_worker,
        check=mutual_exclusion,
        danger=lock_contended,
        pauses=0,
        mutants={"without NX": without_nx},
    ),
    Case(
        "take-then-expire",
        "F01",
        "a crash between SETNX and PEXPIRE leaves a lock that never expires",
        title="Crash between SETNX and PEXPIRE",
        buggy=take_then_expire,
        fixed=correct_worker,
        faults="!",
        pauses=0,
        check=freed_after_crash.on(KEY),
        danger=crashed_holding,
        mutants={"without PX": without_px},
    ),
    Case(
        "expiry-fails",
        "F02",
        "SETNX succeeds but PEXPIRE fails, so the lock never expires although no process crashed",
        title="Failed PEXPIRE after SETNX",
        buggy=take_then_expire,
        fixed=correct_worker,
        faults="~",
        pauses=0,
        check=freed_after_crash.on(KEY),
        danger=on_timeout_while_locked(
            "a release request was lost and the lock had a TTL", *RELEASING
        ),
        mutants={"without PX": without_px},
    ),
    Case(
        "no-expiry",
        "F02",
        "the lock has no TTL, so it is held forever after a crash",
        title="Lock without a TTL",
        buggy=without_px,
        fixed=correct_worker,
        faults="!",
        pauses=0,
        check=freed_after_crash.on(KEY),
        danger=crashed_holding,
        mutants={"TTL set by a second command": take_then_expire},
    ),
    Case(
        "rewrite-drops-the-expiry",
        "F02",
        "storing progress in the lock with a plain SET removes its TTL",
        title="Plain SET removes the TTL",
        buggy=progress_worker(lambda me, token: me.redis.set(KEY, f"{token}:half")),
        fixed=progress_worker(
            lambda me, token: me.redis.eval(COMPARE_AND_REWRITE, 1, KEY, token, f"{token}:half")
        ),
        check=[always_has_expiry, only_the_owner_changes],
        danger=on_reply("a stale holder's rewrite was rejected", "EVAL", reply=0),
        mutants={
            "without KEEPTTL": progress_worker(
                lambda me, token: me.redis.eval(
                    COMPARE_AND_REWRITE.replace(', "KEEPTTL"', ""), 1, KEY, token, f"{token}:half"
                )
            ),
            "without the owner check": progress_worker(
                lambda me, token: me.redis.set(KEY, f"{token}:half", xx=True, keepttl=True)
            ),
        },
    ),
    Case(
        "constant-value",
        "F03",
        "every worker uses the same token, so the owner check always passes",
        title="Same token for every worker",
        buggy=lock_worker(
            lambda me: CompareAndDelete(me.redis, KEY, ttl_ms=TTL_MS, token=lambda: "taken")
        ),
        fixed=correct_worker,
        check=only_the_owner_releases.on(KEY),
        danger=late_release,
        mutants={
            "without a unique token": raw_lock_worker(token=lambda me: "taken"),
            "without the owner check": without_owner_check,
        },
    ),
    Case(
        "process-id-as-token",
        "F03",
        "the token is the process ID, which is 1 in every container",
        title="Process ID as the owner token",
        buggy=raw_lock_worker(token=lambda me: "process 1"),
        fixed=correct_worker,
        check=only_the_owner_releases.on(KEY),
        danger=late_release,
        mutants={"hostname as the token": raw_lock_worker(token=lambda me: "web-1")},
    ),
    Case(
        "loser-sets-the-expiry",
        "F06",
        "EXPIRE runs even when SETNX fails, so a failed attempt extends the holder's lease",
        title="Failed acquire extends the lease",
        buggy=expire_unconditionally,
        fixed=correct_worker,
        check=only_the_owner_changes,
        danger=lock_contended,
        pauses=0,
        mutants={"without NX": without_nx},
    ),
    Case(
        "loser-keeps-a-dead-lock",
        "F06",
        "each attempt by a waiting worker extends the lock of a crashed holder",
        title="Waiters keep a crashed holder's lock alive",
        buggy=polling_worker(loser_refreshes=True),
        fixed=polling_worker(),
        faults="!",
        pauses=0,
        check=survivors_acquire,
        danger=crashed_holding,
        mutants={"without PX": polling_worker(px=False)},
    ),
    Case(
        "result-ignored",
        "F50",
        "the code ignores a busy result from acquire(), which causes a lost update",
        title="Result of acquire() is ignored",
        buggy=withdraw_ignoring_result,
        fixed=withdraw_under_lock,
        setup=setup_bank,
        check=balance_matches_withdrawals,
        danger=lock_contended,
        pauses=0,
        mutants={"without NX": withdraw_without_nx},
    ),
    Case(
        "busy-counts-as-true",
        "F50",
        "`if lock.acquire():` always passes, because the busy result is a truthy object",
        title="Busy result is truthy",
        buggy=enter_if_truthy,
        fixed=correct_worker,
        check=mutual_exclusion,
        danger=lock_contended,
        pauses=0,
        mutants={"without NX": without_nx},
    ),
    Case(
        "created-not-acquired",
        "F50",
        "the code creates the lock object but never calls acquire()",
        title="Lock object created but never acquired",
        buggy=create_without_acquiring,
        fixed=correct_worker,
        check=mutual_exclusion,
        danger=lock_contended,
        pauses=0,
        mutants={"without NX": without_nx},
    ),
    Case(
        "looked-not-taken",
        "F50",
        "the code checks locked() but never acquires the lock",
        title="Lock checked but never acquired",
        buggy=check_without_acquiring,
        fixed=correct_worker,
        check=mutual_exclusion,
        danger=lock_contended,
        pauses=0,
        mutants={"without NX": without_nx},
    ),
)
