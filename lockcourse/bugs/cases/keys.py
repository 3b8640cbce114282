"""Bugs in choosing lock keys (F36) and in acquiring several locks (F37).

Each individual lock is implemented correctly, and no pauses or faults are injected.
"""

from collections.abc import Callable
from typing import Any

from lockcourse.bugs.case import Case
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import lock_contended, reported_events, workers_in_section
from lockcourse.bugs.workers import TTL_MS, Worker, lock_worker
from lockcourse.locks import COMPARE_AND_DELETE, CompareAndDelete
from locklab.engine.invariants.builtin import Danger, Invariant, mutual_exclusion, no_lost_update
from locklab.engine.model.transitions import Transition
from locklab.engine.runtime.handles import Lab, Me

# -- F36: two keys for one resource, or one key for two -------------------------------------------


def lock_factory(key: str) -> Callable[[Me], CompareAndDelete]:
    """Return a function that creates a worker's lock on `key`."""
    return lambda me: CompareAndDelete(me.redis, key, ttl_ms=TTL_MS, token=me.token)


def order_workers(make_key: Callable[[Any], str], orders: dict[str, Any]) -> dict[str, Worker]:
    """Build a worker for each entry of `orders`, which locks the key `make_key(order)`."""
    return {name: lock_worker(lock_factory(make_key(order))) for name, order in orders.items()}


#: One order ID, as formatted by the shop and by an uploaded file.
ONE_ORDER = {"A": "7", "B": "007"}
#: Order 11 of customer 1, and order 1 of customer 11.
TWO_ORDERS = {"A": (1, 11), "B": (11, 1)}


def raw_key(order: str) -> str:
    return f"lock:order:{order}"


def normalized_key(order: str) -> str:
    return f"lock:order:{int(order)}"


def concatenated_key(order: tuple[int, int]) -> str:
    return f"lock:{order[0]}{order[1]}"


def global_key(order: tuple[int, int]) -> str:
    return "lock"


def delimited_key(order: tuple[int, int]) -> str:
    return f"lock:{order[0]}:{order[1]}"


def no_false_contention(lab: Lab) -> str | None:
    """Workers on different orders do not block each other."""
    busy = [name for name, result in lab.returned.items() if result == "busy"]
    return f"{busy[0]} was blocked although no other worker uses its order" if busy else None


worked_concurrently = Danger(
    "two workers processed different orders concurrently",
    lambda transition, inside: len(workers_in_section(inside, transition)) > 1,
    workers_in_section,
)


def setup_debt(lab: Lab) -> None:
    """Set the amount that customer 3 owes to 100."""
    lab.redis.set("owes", 100)


def debt_workers(lock_keys: dict[str, str]) -> dict[str, Worker]:
    """Build two workers that reduce the same debt, each under its key in `lock_keys`.

    A cancels an order worth 30, and B applies a discount of 5.
    """

    def reduce_debt(amount: int) -> Callable[[Me], None]:
        return lambda me: me.redis.set("owes", int(me.redis.get("owes")) - amount)

    return {
        name: lock_worker(lock_factory(lock_keys[name]), reduce_debt(amount))
        for name, amount in (("A", 30), ("B", 5))
    }


# -- F37: two locks -------------------------------------------------------------------------------


def multi_lock_worker(keys: str, *, waits: bool = True, releases_on_failure: bool = True) -> Worker:
    """Build a worker that acquires one lock for each letter of `keys`, in that order.

    With `waits`, it retries a busy lock. With `releases_on_failure`, it releases the locks that it
    already holds when it gives up.
    """

    def worker(me: Me) -> str:
        token = me.token()
        held: list[str] = []
        for key in keys:
            if not _acquire(me, key, token, 3 if waits else 1):
                for held_key in held if releases_on_failure else ():
                    _release(me, held_key, token)
                return "busy"
            held.append(key)
        with me.critical_section():
            me.redis.incr("work")
        for key in held:
            _release(me, key, token)
        return "done"

    return worker


def _acquire(me: Me, key: str, token: str, tries: int) -> bool:
    """Try to acquire one lock, emitting the events that `_check_deadlock` uses to track waits."""
    for attempt in range(tries):
        if me.redis.set(f"lock {key}", token, nx=True, px=TTL_MS):
            me.event("wait ended")
            return True
        if attempt + 1 < tries:
            me.event("waits", key=f"lock {key}")
            me.sleep(0.04)
    me.event("wait ended")
    return False


def _release(me: Me, key: str, token: str) -> None:
    me.redis.eval(COMPARE_AND_DELETE, 1, f"lock {key}", token)


def _check_deadlock(
    invariant: Invariant, waits: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Report two workers that wait for each other. `waits` holds (worker, key) pairs.

    Any event from a worker ends its previous wait. A token starts with its holder's name.
    """
    for worker, event in reported_events(transition):
        waits = frozenset(wait for wait in waits if wait[0] != worker)
        if event.name == "waits":
            waits |= {(worker, event["key"])}
    locks = transition.after
    holders = {waiter: locks[key].text[0] for waiter, key in waits if key in locks}
    for waiter, holder in sorted(holders.items()):
        if holders.get(holder) == waiter:
            return waits, f"{waiter} waits for {holder}, and {holder} waits for {waiter}"
    return waits, None


no_deadlock = Invariant("No two workers wait for each other", _check_deadlock)


def no_leaked_locks(lab: Lab) -> str | None:
    """A worker that gave up holds no locks."""
    for key in ("lock a", "lock b"):
        holder = str(lab.redis.get(key))[0]  # A token starts with its holder's name.
        if lab.returned.get(holder) == "busy":
            return f"{holder} gave up without releasing {key}"
    return None


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "one-thing-two-keys",
        "F36",
        "7 and 007 identify the same order but produce different lock keys",
        title="Two lock keys for one resource",
        buggy=order_workers(raw_key, ONE_ORDER),
        fixed=order_workers(normalized_key, ONE_ORDER),
        pauses=0,
        check=mutual_exclusion,
        danger=lock_contended,
    ),
    Case(
        "two-things-one-key",
        "F36",
        "order 11 of customer 1 and order 1 of customer 11 produce the same lock key",
        title="One lock key for two resources",
        buggy=order_workers(concatenated_key, TWO_ORDERS),
        fixed=order_workers(delimited_key, TWO_ORDERS),
        pauses=0,
        check=no_false_contention,
        danger=worked_concurrently,
        mutants={"one lock for everything": order_workers(global_key, TWO_ORDERS)},
    ),
    Case(
        "two-locks-one-sum",
        "F36",
        "one worker locks the order and the other locks the customer, but both update one balance",
        title="Different locks guard the same balance",
        buggy=debt_workers({"A": "lock:order:7", "B": "lock:customer:3"}),
        fixed=debt_workers({"A": "lock:customer:3", "B": "lock:customer:3"}),
        setup=setup_debt,
        pauses=0,
        check=no_lost_update.on("owes"),
        danger=lock_contended,
        mutants={"a lock for each task": debt_workers({"A": "lock:cancel", "B": "lock:discount"})},
    ),
    Case(
        "locks-in-opposite-order",
        "F37",
        "two workers acquire two locks in opposite order and deadlock",
        title="Deadlock from inconsistent lock order",
        buggy={"A": multi_lock_worker("ab"), "B": multi_lock_worker("ba")},
        fixed={"A": multi_lock_worker("ab"), "B": multi_lock_worker("ab")},
        pauses=0,
        check=no_deadlock,
        danger=lock_contended,
        mutants={
            "without a fixed lock order": {
                "A": multi_lock_worker("ba"),
                "B": multi_lock_worker("ab"),
            }
        },
    ),
    Case(
        "one-of-two-left-behind",
        "F37",
        "a worker finds its second lock busy and gives up without releasing the first",
        title="First lock leaked when the second is busy",
        buggy={
            "A": multi_lock_worker("ab", waits=False, releases_on_failure=False),
            "B": multi_lock_worker("b"),
        },
        fixed={"A": multi_lock_worker("ab", waits=False), "B": multi_lock_worker("b")},
        pauses=0,
        check=no_leaked_locks,
        danger=lock_contended,
    ),
)
