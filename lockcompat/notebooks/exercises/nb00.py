"""Graders for earlier editions of notebook 00 (lost updates).

Readers' copies of that notebook depend on the public names, parameters and answer strings here, so
these keep their original wording.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from labkit.stepper import be_the_scheduler
from labkit.stored_widget import StoredWidget
from lockcourse.bugs.workers import account, money_is_right
from lockcourse.exercises.marking import Criterion, Mark, mark_fix, without_faults
from locklab.engine.explore import explore
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.schedule import Schedule
from locklab.engine.replay import replay, simulate


def withdraw(me: Any) -> bool:
    """Withdraw 30 with an unprotected read-modify-write."""
    balance = int(me.redis.get("balance"))
    me.redis.set("balance", balance - 30)
    return True


def keep_the_money(*schedules: str) -> Mark:
    """Grade a list of all the schedules in which two withdrawals cause no lost update."""
    submitted = set()
    for schedule in schedules:
        try:
            trace = replay(withdraw, schedule, setup=account, check=money_is_right)
        except LabkitError as error:
            return Mark(
                False, without_faults(error).replace(" To stop here, pass partial=True.", "")
            )
        if trace.broken:
            return Mark(False, f'"{schedule}" loses money: {trace.broken}.', trace)
        submitted.add(str(Schedule.parse(schedule)))
    result = explore(withdraw, setup=account, check=money_is_right, pauses=0)
    correct = result.schedules - result.violating
    if len(submitted) < correct:
        return Mark(False, f"You have found {len(submitted)}. There is one more.")
    return Mark(
        True, f"These are the {correct} of {result.schedules} schedules with no lost update."
    )


def by_hand() -> StoredWidget:
    """Show a stepper for two withdrawals, with a hint on avoiding the lost update."""
    return be_the_scheduler(
        withdraw,
        setup=account,
        check=money_is_right,
        pauses=0,
        hint="Run each worker's SET immediately after its GET.",
    )


def repair_it(worker: Any) -> Mark:
    """Grade exercise 2: both withdrawals must succeed without a lost update."""
    no_pauses = {"pauses": 0, "setup": account}
    criteria = [
        Criterion(
            "Your worker does not report whether the withdrawal succeeded.",
            {"check": all_return_a_result, "workers": "A", **no_pauses},
        ),
        Criterion(
            "One worker alone leaves a wrong balance.",
            {"check": [money_is_right, all_withdrawals_succeed], "workers": "A", **no_pauses},
        ),
        Criterion("Money is still lost.", {"check": money_is_right, **no_pauses}),
        Criterion(
            "A valid withdrawal is rejected.", {"check": all_withdrawals_succeed, **no_pauses}
        ),
    ]
    mark = mark_fix(worker, criteria, "No money is lost, and both get their 30.")
    if mark.solved and len(simulate(worker, workers="A", setup=account).steps) == 1:
        return replace(mark, sentence=f"{mark.sentence} With one command there is no gap.")
    return mark


def all_return_a_result(lab: Any) -> str | None:
    """Every worker returns a result."""
    returned_none = [name for name, answer in lab.returned.items() if answer is None]
    return f"{returned_none[0]} returns None. End it with: return True" if returned_none else None


def all_withdrawals_succeed(lab: Any) -> str | None:
    """Every withdrawal succeeds, since the balance is sufficient."""
    rejected = [name for name, answer in lab.returned.items() if not answer]
    return f"{rejected[0]} failed despite sufficient funds" if rejected else None


def count_them(workers: int, *, orders: int, right: int) -> Mark:
    """Grade exercise 3: count all schedules (`orders`) and the correct ones (`right`)."""
    names = "ABCD"[:workers]
    result = explore(withdraw, workers=names, setup=account, check=money_is_right, pauses=0)
    if orders != result.schedules:
        return Mark(False, f"{orders} is not the number of schedules. With two workers it is 6.")
    if right != result.schedules - result.violating:
        return Mark(False, f"There are {orders} schedules, but not {right} of them are safe.")
    if workers != 3:
        return Mark(False, f"That is right for {workers}. Here it is three: count_them(3, ...).")
    share = round(100 * right / orders)
    return Mark(True, f"{right} of {orders}: {share} %. With two workers it was 33 %.")
