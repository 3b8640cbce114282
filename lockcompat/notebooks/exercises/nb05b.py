"""Graders for earlier editions of notebook 05b (transaction pitfalls).

Readers' copies of that notebook depend on the public names, parameters and answer strings here, so
these keep their original wording.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from lockcourse.bugs.cases.acquiring import balance_matches_withdrawals, setup_bank
from lockcourse.bugs.cases.transactions import report_is_written, setup_report
from lockcourse.bugs.cases.versions import compare_own_row, doctor_stays_on_call, setup_ward
from lockcourse.bugs.rules import lock_is_released, no_worker_raises
from lockcourse.bugs.workers import KEY, TTL_MS, Worker, release
from lockcourse.exercises.marking import (
    LEFT_OPEN,
    Criterion,
    Mark,
    ends_its_transaction,
    mark_fix,
    mark_schedule,
)
from locklab.engine.invariants.builtin import Invariant
from locklab.engine.runtime.handles import Lab
from locklab.engine.search.state_space import Transition

# -- ordering the lock and the transaction ---------------------------------------------------------


class _Withdrawal:
    """The operations of one withdrawal, as methods that can be called in any sequence."""

    def __init__(self, me: Any) -> None:
        self.me = me
        self.token = me.token()
        self.balance: int | None = None

    def take(self) -> bool:
        return bool(self.me.redis.set(KEY, self.token, nx=True, px=TTL_MS))

    def release(self) -> None:
        release(self.me, self.token)

    def begin(self) -> None:
        self.me.shared.bank.execute("BEGIN")

    def read(self) -> None:
        self.balance = self.me.shared.bank.execute("SELECT balance FROM account").value

    def write(self) -> None:
        if self.balance is None:
            raise ValueError("the balance is written before it is read")
        self.me.shared.bank.execute("UPDATE account SET balance = ?", self.balance - 30)

    def commit(self) -> None:
        self.me.shared.bank.execute("COMMIT")


LINES: Mapping[str, Callable[[_Withdrawal], Any]] = {
    "take the lock": _Withdrawal.take,
    "begin": _Withdrawal.begin,
    "read the balance": _Withdrawal.read,
    "write the balance": _Withdrawal.write,
    "release the lock": _Withdrawal.release,
    "commit": _Withdrawal.commit,
}


def worker_from_lines(lines: Sequence[str]) -> Worker:
    """Build a worker that runs the given `LINES`, and gives up if the lock is busy."""

    def withdraw(me: Any) -> str:
        withdrawal = _Withdrawal(me)
        for line in lines:
            if LINES[line](withdrawal) is False:
                return "busy"
        return "done"

    return withdraw


def order(lines: Sequence[str]) -> Mark:
    """Grade an arrangement of `LINES`, which must prevent a lost update."""
    if sorted(lines) != sorted(LINES):
        return Mark(False, f"Each of these lines is needed once: {', '.join(LINES)}.")
    if not lines.index("begin") < lines.index("write the balance") < lines.index("commit"):
        return Mark(False, "The write is not inside the transaction.")
    no_pauses = {"setup": setup_bank, "pauses": 0}
    criteria = [
        Criterion("Money is lost.", {"check": balance_matches_withdrawals, **no_pauses}),
        Criterion("One worker ends with an error.", {"check": no_worker_raises, **no_pauses}),
        Criterion("The lock is left behind.", {"check": lock_is_released, **no_pauses}),
    ]
    praise = "No withdrawal is lost."
    if lines.index("begin") < lines.index("take the lock"):
        praise += " But a worker that does not get the lock returns with an open transaction."
    return mark_fix(worker_from_lines(lines), criteria, praise)


# -- exercise 1 -----------------------------------------------------------------------------------

#: A shortest counterexample for `leave`, verified by a test.
SHORTEST_LEAVE = "A B B A"
leave = compare_own_row


def break_it(schedule: str) -> Mark:
    """Grade exercise 1: a write skew in which both doctors go off call despite version checks."""
    return mark_schedule(
        schedule,
        worker=leave,
        shortest=SHORTEST_LEAVE,
        setup=setup_ward,
        check=doctor_stays_on_call,
    )


# -- exercise 2 -----------------------------------------------------------------------------------


def both_are_done(lab: Lab) -> str | None:
    """Both withdrawals succeed, since the balance is sufficient."""
    answers = [
        f"{name} returns {answer!r}" for name, answer in lab.returned.items() if answer != "done"
    ]
    return ", ".join(answers) or None


def let_both_in(worker: Any) -> Mark:
    """Grade exercise 2: two concurrent withdrawals must both commit."""
    no_pauses = {"setup": setup_bank, "pauses": 0}
    endless = (
        "However often you repeat it, the same can happen again: both have read, and then "
        "both want to write."
    )
    criteria = [
        Criterion(
            "Money is lost.",
            {"check": balance_matches_withdrawals, **no_pauses},
            unbounded_retry_feedback=endless,
        ),
        Criterion("One of the two ends with an error.", {"check": no_worker_raises, **no_pauses}),
        Criterion("One of the two is not done.", {"check": both_are_done, **no_pauses}),
        Criterion(LEFT_OPEN, {"check": ends_its_transaction, **no_pauses}),
    ]
    return mark_fix(worker, criteria, "Both are done, and 40 is left.")


# -- exercise 3 -----------------------------------------------------------------------------------


def _check_overwrite(invariant: Invariant, state: Any, transition: Transition) -> Any:
    """Detect a step that changes the text of an existing report."""
    texts = [
        re.findall("text (.*), number", contents["bank.report 1"].text)[0]
        for contents in (transition.before, transition.after)
    ]
    if texts[0] in ("NULL", texts[1]):
        return state, None
    return state, f"{transition.move.worker} overwrites {texts[0]}'s report"


written_once = Invariant("An existing report is never overwritten", _check_overwrite)


def hand_it_on(worker: Any) -> Mark:
    """Grade exercise 3: take over a crashed worker's report, and reject stale writes."""
    criteria = [
        Criterion(
            "The report is never written.",
            {"check": report_is_written, "setup": setup_report, "pauses": 0},
        ),
        Criterion(
            "After a crash, no worker takes over the report.",
            {"check": report_is_written, "setup": setup_report, "pauses": 0, "faults": "!"},
        ),
        Criterion(
            "After a pause, a stale worker overwrites its successor's report.",
            {"check": written_once, "setup": setup_report, "pauses": 1},
        ),
    ]
    praise = "The report is written even after a crash, and is never overwritten."
    return mark_fix(worker, criteria, praise)
