"""Measure how long a slow external call inside a transaction blocks other workers.

In every function, `inside` selects whether the transaction stays open during the call, and `engine`
is a database factory from `locklab.stores`. All times are virtual.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from lockcourse.bugs.cases.transactions import execute_with_retry
from lockcourse.bugs.workers import Worker
from locklab.engine.model.trace import Trace
from locklab.engine.replay import simulate
from locklab.engine.runtime.handles import Lab
from locklab.stores import sqlite

CALL_S = 2
TABLES = (
    "CREATE TABLE purchase (id INTEGER PRIMARY KEY, state TEXT)",
    "INSERT INTO purchase VALUES (1, 'open'), (2, 'open')",
)


def build_workers(*, inside: bool) -> dict[str, Worker]:
    """Build the workers: A pays for order 1, which takes 2 s, while B cancels 2 and C cancels 1."""

    def pay(me: Any) -> None:
        me.shared.bank.execute("BEGIN")
        me.shared.bank.execute("UPDATE purchase SET state = 'paying' WHERE id = 1")
        if not inside:
            me.shared.bank.execute("COMMIT")
        me.work(CALL_S)
        me.shared.bank.execute("UPDATE purchase SET state = 'paid' WHERE id = 1")
        if inside:
            me.shared.bank.execute("COMMIT")

    def cancel_worker(order: int) -> Worker:
        def cancel(me: Any) -> None:
            sql = "UPDATE purchase SET state = 'cancelled' WHERE id = ? AND state = 'open'"
            execute_with_retry(me, sql, order, tries=100, every_s=0.2)

        return cancel

    return {"A": pay, "B": cancel_worker(2), "C": cancel_worker(1)}


def run(*, inside: bool, engine: Callable[..., Any] = sqlite, **limits: int) -> Trace:
    """Simulate the three workers and return the trace.

    Args:
        limits: database timeouts, such as `idle_in_transaction_session_timeout_ms`.
    """

    def setup(lab: Lab) -> None:
        lab.shared.bank = engine(*TABLES, **limits)

    return simulate(build_workers(inside=inside), setup=setup)


def ready_at_ms(*, inside: bool, engine: Callable[..., Any] = sqlite) -> dict[str, int]:
    """Return the time at which each worker finishes, by worker name."""
    finished_at_ms = {
        note.removesuffix(" returned"): step.at_ms
        for step in run(inside=inside, engine=engine).steps
        for note in step.notes
        if note.endswith(" returned")
    }
    return dict(sorted(finished_at_ms.items()))
