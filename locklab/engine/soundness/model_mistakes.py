"""Find the mistakes in Python workers that have nothing to do with the order of their steps.

A slip that ends a worker in every schedule is no race, so it makes the verdict "undecided" even if
the invariant is violated. One that only some schedules reach may be the race itself, as when a
consumer runs before its producer and gets None. Then the verdict stays, and the report names it.

A fault or an expiry can stop every worker before it reaches the slip, so only the schedules without
them count. Pauses count if a worker sleeps, because they then decide who comes first.
"""

from __future__ import annotations

from dataclasses import replace

from locklab.engine.invariants.vacuity import Evidence
from locklab.engine.model.commands import Command
from locklab.engine.model.lazy import MemoTable
from locklab.engine.model.slips import Slip, slip_in
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.search.solo import Sleep, run_alone
from locklab.engine.search.state_space import BUDGET, STORE_STATE, WORKERS, State, StateSpace
from locklab.engine.soundness.failing_workers import constant_failures

_STEPS_MAX = 1_000


class ConstantSlips:
    """Collects the slips of a search's final states."""

    def __init__(self, space: StateSpace) -> None:
        self._space = space
        self._slips_at = MemoTable[int, frozenset[Slip]](self._find_slips)
        self._workers: dict[Slip, set[str]] = {}
        #: Whether the schedules have a pause -> the slips that all of them have.
        self._common: dict[bool, frozenset[Slip]] = {}

    def add(self, state: State) -> None:
        """Record a final state."""
        budgets = self._space.budgets
        if not budgets.has_faulted(state[BUDGET]):
            slips = frozenset[Slip]().union(*(self._slips_at[each] for each in state[WORKERS:]))
            has_paused = budgets.has_paused(state[BUDGET])
            self._common[has_paused] = self._common.get(has_paused, slips) & slips

    def _find_slips(self, local: int) -> frozenset[Slip]:
        node = self._space.reply_tree.nodes[local]
        rejections = self._space.store_states.rejections.values()
        slips = frozenset(
            filter(None, (slip_in(each, rejections) for each in node.pending_actions))
        )
        for slip in slips:
            self._workers.setdefault(slip, set()).add(node.worker)
        return slips

    def first(self) -> Slip | None:
        """Return a slip that every schedule has. The search must have seen them all."""
        common = self._common.get(False, frozenset())
        if common and any(node.sleep_ms for node in self._space.reply_tree.nodes):
            common &= self._common.get(True, common)
        return min(filter(self._needs_no_other_worker, common), default=None)

    def _needs_no_other_worker(self, slip: Slip) -> bool:
        """A worker that comes second may find the data gone, and then its error is no typo."""
        if not slip.depends_on_data:
            return True
        space, start = self._space, self._space.start[STORE_STATE]
        return any(
            slip in self._slips_at[step.local]
            for worker in space.worker_names
            for step in run_alone(space, worker, start, limit=_STEPS_MAX, sleep=Sleep.AS_IN_SEARCH)
        )

    def doubt(self, slip: Slip, evidence: Evidence) -> Doubt:
        """Name the worker that always fails or, if that depends on the schedule, the candidates."""
        known = (
            each for each in constant_failures(evidence) if each.details["error"] == slip.error
        )
        details = {"worker": " or ".join(sorted(self._workers[slip])), "error": slip.error}
        doubt = next(known, Doubt(Reason.WORKER_ALWAYS_FAILS, details))
        return replace(doubt, hint=slip.advice or None)


def never_committing(space: StateSpace) -> tuple[str, ...]:
    """Return the Python workers that write in a transaction, but commit in no schedule."""
    verbs: dict[str, set[str]] = {}
    for node in space.reply_tree.nodes if space.store_states.has_received_sql else ():
        commands = (each for each in node.pending_actions if isinstance(each, Command))
        verbs.setdefault(node.worker, set()).update(
            each.name for each in commands if each.statement
        )
    return tuple(
        worker
        for worker, sent in sorted(verbs.items())
        if sent & {"BEGIN", "START"} and sent & {"INSERT", "UPDATE", "DELETE", "REPLACE"}
        if not (sent & {"COMMIT", "END"} or space.reply_tree.is_external(worker))
    )
