"""The grader for chapter 09, Testing: run the learner's test on mutants."""

import sys
from collections.abc import Callable
from typing import Any

from lockcourse import shop
from lockcourse.exercises.marking import Mark, mark_for_non_function
from lockcourse.exercises.running import supervised
from lockcourse.exercises.tracking import tracked
from lockcourse.locks import COMPARE_AND_DELETE
from lockcourse.search_limits import OUT_OF_TIME, SECONDS_MAX, WORK_MAX
from locklab.engine.model.errors import CheckError
from locklab.engine.runtime import time_limit
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import sqlite

LOCK = "lock:credit"
_TOO_LARGE = "Your test has too many schedules to try here. Use fewer workers, pauses or faults."


def customer(lab: Lab) -> None:
    lab.shared.db = sqlite(
        "CREATE TABLE customers (id INT PRIMARY KEY, credit INT, version INT)",
        f"INSERT INTO customers VALUES (1, {shop.CREDIT}, 0)",
        "CREATE TABLE rejections (credit INT)",
    )


def credit_adds_up(lab: Lab) -> str | None:
    """Every purchase is deducted from the store credit."""
    spent = shop.PRICE * shop.purchases(lab)
    credit = lab.shared.db.execute("SELECT credit FROM customers").value
    if credit == shop.CREDIT - spent:
        return None
    return f"the customer spent {spent} of {shop.CREDIT}, but {credit} is left"


def checkout(
    *,
    check_version: bool = True,
    check_owner: bool = True,
    ttl: int | None = 10,
    minimum_credit: int = shop.PRICE,
) -> Callable[[Me], bool | None]:
    """Build the chapter's fixed worker. Changing any argument introduces one bug."""

    def buy(me: Me) -> bool | None:
        token, db = me.token(), me.shared.db
        if not me.redis.set(LOCK, token, nx=True, ex=ttl):
            return False
        try:
            credit, version = db.execute("SELECT credit, version FROM customers").rows[0]
            if credit < minimum_credit:
                # The checker would catch this mutant for the learner if it changed only the lock,
                # or if it returned the same as for a busy lock.
                db.execute("INSERT INTO rejections VALUES (?)", credit)
                return None
            sql = "UPDATE customers SET credit = ?, version = version + 1 WHERE id = 1"
            if check_version:
                result = db.execute(f"{sql} AND version = ?", credit - shop.PRICE, version)
            else:
                result = db.execute(sql, credit - shop.PRICE)
            return bool(result.rowcount == 1)
        finally:
            if check_owner:
                me.redis.eval(COMPARE_AND_DELETE, 1, LOCK, token)
            else:
                me.redis.delete(LOCK)

    return buy


#: Each mutant, with the feedback for a test that misses it.
MUTANTS = [
    (
        checkout(check_version=False),
        "Your test still passes without the version check. What has to happen to the lease "
        "before that check matters?",
    ),
    (
        checkout(check_owner=False),
        "Your test still passes when the lock is released with a plain DEL. The credit stays "
        "correct, so check only_the_owner_releases, in a search where the lease can expire.",
    ),
    (
        checkout(ttl=None),
        "Your test still passes when the lock has no TTL, so a crash would leave it forever. "
        "The invariant correct_lock, from labkit, finds that mistake.",
    ),
    (
        checkout(minimum_credit=300),
        "Your test still passes when every purchase is rejected. Check that one succeeds.",
    ),
]


@tracked("catch-mutants")
def catch_the_mutants(test: Callable[[Any], Any]) -> Mark:
    """Check that `test(worker)` passes for the correct worker and fails for every mutant."""
    return mark_for_non_function(test) or supervised(lambda: _grade(test), "Your test")


def _grade(test: Callable[[Any], Any]) -> Mark:
    if (failure := _failure(test, checkout())) is not None:
        return Mark(False, f"Your test fails for the correct worker.\n{failure}")
    for mutant, feedback in MUTANTS:
        if _failure(test, mutant) is None:
            return Mark(False, feedback)
    return Mark(True, f"Your test accepts the correct worker and catches all {len(MUTANTS)} bugs.")


def _failure(test: Callable[[Any], Any], worker: Callable[[Me], bool | None]) -> str | None:
    """Return the first line of the failed assertion, or None if the test passes."""
    # After the limit, searches return at once, so the watchdog also ends a loop of searches.
    with time_limit.within_work(WORK_MAX), time_limit.within(SECONDS_MAX):
        try:
            test(worker)
        except _test_failures() as error:
            time_limit.check(_TOO_LARGE if time_limit.is_out_of_work() else OUT_OF_TIME)
            return str(error).strip().partition("\n")[0]
        except CheckError as error:
            if not isinstance(error.__cause__, AssertionError):
                raise
            return str(error)  # an assertion inside an invariant fails the test too
    return None


def _test_failures() -> tuple[type[BaseException], ...]:
    """The exceptions that fail a test. `pytest.fail()` does not raise an `AssertionError`."""
    pytest = sys.modules.get("pytest")
    return (AssertionError, pytest.fail.Exception) if pytest else (AssertionError,)
