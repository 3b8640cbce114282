"""Graders for earlier editions of notebook 04 (fencing tokens).

Readers' copies of that notebook depend on the public names, parameters and answer strings here, so
these keep their original wording.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from lockcourse.bugs.cases.acquiring import INITIAL_BALANCE, balance_matches_withdrawals
from lockcourse.bugs.rules import holds_lock, no_worker_raises, tokens_never_decrease
from lockcourse.exercises.marking import (
    Criterion,
    Mark,
    mark_fix,
    mark_schedule,
    some_worker_finishes,
)
from locklab.engine.invariants.builtin import Invariant
from locklab.engine.runtime.handles import Lab
from locklab.engine.search.state_space import Transition
from locklab.locks import TAKE_AND_COUNT, Acquired, FencedLease
from locklab.stores import fenced_row, sqlite

# -- concurrent edits to a page --------------------------------------------------------------------


def page(lab: Lab) -> None:
    """Create a page with a column for the last writer's fencing token."""
    lab.shared.db = sqlite(
        "CREATE TABLE page (id INTEGER PRIMARY KEY, text TEXT, fence INTEGER NOT NULL)",
        "INSERT INTO page VALUES (1, 'empty', 0)",
    )


def page_worker(save: Callable[[Any, str, int], Any]) -> Callable[[Any], str]:
    """Build a worker that calls `save(db, text, fencing_token)` while holding a lease."""

    def worker(me: Any) -> str:
        lock = FencedLease(me.redis, "lock", counter="fence", ttl_ms=100, token=me.token)
        acquisition = lock.acquire()
        if not isinstance(acquisition, Acquired):
            return "busy"
        number = acquisition.grant.fence or 0
        saved = save(me.shared.db, f"text {number} by {me.name}", number)
        lock.release(acquisition.grant)
        return "saved" if saved else "no answer" if saved is None else "too late"

    return worker


def _check_reported_save(
    invariant: Invariant, texts: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Track the page's versions, and report a worker that falsely claims to have saved one."""
    texts |= {transition.after["db.page 1"].text}
    for turn in transition.turns:
        returned = getattr(turn.ended, "value", None)
        if returned == "saved" and not any(f"by {turn.worker}" in text for text in texts):
            return texts, f"{turn.worker} reports a save that never happened"
    return texts, None


def _check_stale_overwrite(
    invariant: Invariant, state: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Detect a stale write from the page's text, as the answer may not update `fence`."""
    before, after = (
        re.findall(r"text (\d+) by (\w)", contents["db.page 1"].text)
        for contents in (transition.before, transition.after)
    )
    if before and after and int(after[0][0]) < int(before[0][0]):
        return state, f"{after[0][1]}'s stale write overwrites {before[0][1]}'s text"
    return state, None


no_stale_overwrite = Invariant("Stale text never overwrites newer text", _check_stale_overwrite)
reported_saves_happened = Invariant(
    "Every reported save happened", _check_reported_save, start=frozenset()
)


def every_holder_saves(lab: Lab) -> str | None:
    """Without pauses, every lock holder saves successfully."""
    for name, answer in lab.returned.items():
        if answer == "no answer":
            return f"{name}'s function returns None: return True for saved, False for too late"
        if answer == "too late":
            return f"{name} has the lock, and cannot save"
    return None


def latest_holder_saves(lab: Lab) -> str | None:
    """The write with the highest fencing token is accepted."""
    text = lab.shared.db.execute("SELECT text FROM page WHERE id = 1").value
    refused = [name for name, answer in lab.returned.items() if answer == "too late"]
    if refused and not text.startswith(f"text {lab.redis.get('fence')} "):
        return f"{refused[0]} has the highest fencing token, but cannot save"
    return None


def refuse_the_late(save: Callable[[Any, str, int], Any]) -> Mark:
    """Grade a `save` function, whose UPDATE must reject stale fencing tokens."""
    no_pauses, paused = {"setup": page, "pauses": 0}, {"setup": page, "pauses": 1}
    criteria = [
        Criterion(
            "Even without a pause, a save fails.", {"check": every_holder_saves, **no_pauses}
        ),
        Criterion(
            "A worker falsely reports success.",
            {"check": reported_saves_happened, **no_pauses},
        ),
        Criterion(
            "After a pause, the stale write is accepted.", {"check": no_stale_overwrite, **paused}
        ),
        Criterion(
            "After a pause, a worker falsely reports success.",
            {"check": reported_saves_happened, **paused},
        ),
        Criterion(
            "After a pause, the newest write is rejected.", {"check": latest_holder_saves, **paused}
        ),
    ]
    return mark_fix(page_worker(save), criteria, "The table rejects stale writes.")


def for_real() -> None:
    """Pause a real process until its lease expires, with and without a fencing check."""
    from locklab.servers import late_write, running

    with running() as server:
        for checked, condition in ((False, "WHERE id = 1"), (True, "WHERE id = 1 AND fence < ?")):
            print(f"{condition}\n{late_write(server, checked=checked)}\n")


# -- read-modify-write on an account ---------------------------------------------------------------


def bank(lab: Lab) -> None:
    """Create an account with a balance of 100 and a column for the fencing token."""
    lab.shared.bank = sqlite(
        "CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER, fence INTEGER)",
        f"INSERT INTO account VALUES (1, {INITIAL_BALANCE}, 0)",
    )


def my_repair(worker: Any) -> Mark:
    """Grade a withdrawal that must not lose an update, even after a pause."""
    no_pauses = {"setup": bank, "pauses": 0}
    criteria = [
        Criterion(
            "Even without a pause, no withdrawal succeeds.",
            {"check": some_worker_finishes, **no_pauses},
        ),
        Criterion(
            "Without any pause, money is lost.", {"check": balance_matches_withdrawals, **no_pauses}
        ),
        Criterion(
            "After a pause, money is lost.",
            {"check": balance_matches_withdrawals, "setup": bank, "pauses": 1},
        ),
        Criterion(
            "After a pause, one worker ends with an error. SQLite locks the whole file; "
            "PostgreSQL at its default level, and MySQL, would let both write 70.",
            {"check": no_worker_raises, "setup": bank, "pauses": 1},
        ),
        Criterion(
            "After a pause, a stale holder lowers the fencing token.",
            {"check": no_late_write, "setup": bank, "pauses": 1},
        ),
    ]
    return mark_fix(
        worker,
        criteria,
        "No withdrawal is lost. (If one UPDATE can do the work, "
        "or compare what was read, you need the lock only for efficiency.)",
    )


# -- exercise 1 -----------------------------------------------------------------------------------

#: A shortest counterexample for `asks_first`, verified by a test.
SHORTEST_ASKS_FIRST = "A A t B B B A"


def asks_first(me: Any) -> str:
    """Check the stored fencing token, then write."""
    token = me.token()
    fence = me.redis.eval(TAKE_AND_COUNT, 2, "lock", "fence", token, 100)
    if fence is None:
        return "busy"
    balance, seen = me.shared.bank.execute("SELECT balance, fence FROM account").rows[0]
    if seen > fence:
        return "too late"
    me.shared.bank.execute("UPDATE account SET balance = ?, fence = ?", balance - 30, fence)
    return "done"


no_late_write = replace(tokens_never_decrease, name="Fencing tokens never decrease")


def break_it(schedule: str) -> Mark:
    """Grade exercise 1: a schedule in which `asks_first` makes a stale write."""
    return mark_schedule(
        schedule, worker=asks_first, shortest=SHORTEST_ASKS_FIRST, setup=bank, check=no_late_write
    )


# -- exercise 2 -----------------------------------------------------------------------------------


def row(lab: Lab) -> None:
    """Create a row that requires strictly increasing fencing tokens."""
    lab.shared.row = fenced_row("nobody")


def _check_holder_can_write(invariant: Invariant, state: Any, transition: Transition) -> Any:
    worker, command = transition.move.worker or "", transition.command
    writes = command is not None and command.store == "row" and "UPDATE" in str(command)
    if writes and transition.before == transition.after and holds_lock(worker, transition):
        return state, f"{worker} holds the lock, but its write is rejected"
    return state, None


def row_is_written(lab: Lab) -> str | None:
    """The row was written by a worker that reported success."""
    written = lab.shared.row.read()
    done = [name for name, answer in lab.returned.items() if answer == "done"]
    return None if written in done else f"the row holds what {written} wrote"


holder_writes = Invariant("The lock holder can write", _check_holder_can_write)


def number_it(worker: Any) -> Mark:
    """Grade exercise 2: acquire the lock and its fencing token atomically."""
    criteria = [
        Criterion("No worker writes.", {"check": row_is_written, "setup": row, "pauses": 0}),
        Criterion(
            "Without any pause, the holder's write is rejected.",
            {"check": holder_writes, "setup": row, "pauses": 0},
        ),
        Criterion(
            "After a pause, the stale write is accepted and the holder's is rejected.",
            {"check": holder_writes, "setup": row, "pauses": 1},
        ),
    ]
    return mark_fix(worker, criteria, "The lock holder can always write.")


# -- exercise 3 -----------------------------------------------------------------------------------


class Write(NamedTuple):
    """An attempted write to the protected resource. `number` is its fencing token."""

    worker: str
    number: int
    accepted: bool

    def __str__(self) -> str:
        return f"{self.worker} with {self.number}{'' if self.accepted else ' (refused)'}"


def _parse_history(text: str) -> tuple[Write, ...]:
    """Parse a history such as `A1 B2 A1-`: worker, fencing token, and `-` if rejected."""
    return tuple(Write(word[0], int(word[1]), not word.endswith("-")) for word in text.split())


VALID_HISTORIES = [
    _parse_history(text)
    for text in (
        "",
        "A1",
        "A1 B2",
        "A1 B2 C3",
        "B2 A1-",
        "A1 A1",
        "A1 A1 B2 B2",
        "B3 A1- C4",
        "A1 B3 C5",
        "B2 A1- A1-",
    )
]
INVALID_HISTORIES = [
    _parse_history(text)
    for text in ("B2 A1", "A1 B1", "A1 B3 C2", "C3 C3 A1- B2", "B2 A1- A1", "A1 A1 B1")
]

Rule = Callable[[Sequence[Write]], str | None]


def write_the_rule(rule: Rule) -> Mark:
    """Grade exercise 3: `rule` must flag exactly the histories that accept a bad write.

    A write is bad if its fencing token is stale or was already used by another worker.
    """
    for histories, broken in ((INVALID_HISTORIES, True), (VALID_HISTORIES, False)):
        for history in histories:
            description = ", then ".join(map(str, history)) or "(nothing is written)"
            try:
                answer = rule(list(history))
            except Exception as error:
                return Mark(
                    False, f"Your rule raised {type(error).__name__}: {error}\nAt: {description}"
                )
            if broken and answer is None:
                return Mark(False, f"Your rule lets this through: {description}.")
            if not broken and answer is not None:
                return Mark(
                    False, f"Your rule complains, but nothing is wrong here: {description}."
                )
    return Mark(
        True,
        f"It finds all {len(INVALID_HISTORIES)} wrong histories, "
        f"and accepts the {len(VALID_HISTORIES)} right ones.",
    )
