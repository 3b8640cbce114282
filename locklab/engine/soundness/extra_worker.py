"""Look for violations that need one more worker than the search had.

A worker that gives up waiting may release something that it does not own, such as the lock, the
head of a queue or the next ticket. With two workers this goes unnoticed, because no third one is
there to be admitted too early. The extra worker runs the first worker's function, so these probes
apply only if several workers already share that function.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from string import ascii_uppercase
from typing import Any

from locklab.engine.invariants.capacity import CapacityProbe
from locklab.engine.invariants.vacuity import Evidence
from locklab.engine.model.commands import Argv, Command, is_sql, statement_of
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.search.reply_tree import Node
from locklab.engine.search.state_space import MONITOR_STATE, VIOLATED, StateSpace
from locklab.engine.soundness import long_pauses

_MAX_STATES = 5_000
_MAX_ARRIVALS = 20  # each one may have to start an external program
#: Commands that remove entries by position, regardless of which worker added them.
_POP_COMMANDS = {b"LPOP", b"RPOP", b"ZPOPMIN", b"ZPOPMAX", b"LTRIM", b"ZREMRANGEBYRANK"}
_POPS_IN_SCRIPT = re.compile(rb"\b(?:[lr]pop|zpop\w+|ltrim|zremrangebyrank|limit|min\s*\()", re.I)
_SCRIPTS_AND_SQL = {b"EVAL", b"DELETE", b"UPDATE"}
_RELEASE_COMMANDS = (
    _POP_COMMANDS
    | _SCRIPTS_AND_SQL
    | {b"DEL", b"UNLINK", b"INCR", b"INCRBY", b"DECR", b"DECRBY", b"HINCRBY"}
)


def find_early_release(space: StateSpace, evidence: Evidence, limit: int) -> Doubt | None:
    """Check whether a worker arriving just after another has ended would exceed `limit`."""
    extra_name = _extra_worker_name(space)
    if extra_name is None or not evidence.occupied_after_exit:
        return None
    probe = CapacityProbe(space, 1, immediately=True)
    for store_state, occupants in sorted(evidence.occupied_after_exit)[:_MAX_ARRIVALS]:
        if occupants + probe.count_admitted(store_state) > limit:
            names = "".join(sorted(space.worker_names)) + extra_name
            return Doubt(Reason.RELEASED_WHILE_OCCUPIED, retry_with={"workers": names})
    return None


def find_violation(
    space: StateSpace, monitors: list[Any], pauses: int, reads: long_pauses.KnownReads
) -> Doubt | None:
    """Run a short search with an extra worker, if some worker releases without having entered."""
    extra_name = _extra_worker_name(space)
    if extra_name is None:
        return None
    after_leaving, without_entering = _shared_releases(
        node for searched in (space, *space.others) for node in searched.reply_tree.nodes
    )
    pops = {argv for argv in without_entering if _pops_first_entry(argv)}
    if not (pops or after_leaving & without_entering):
        return None
    workers = space.reply_tree.workers
    extended = StateSpace(
        {**workers, extra_name: workers[space.worker_names[0]]},
        monitors=monitors,
        symmetry=True,
        stores_of=space,
    )
    retry_with: dict[str, str | int] = {"workers": "".join(extended.worker_names)}
    result = long_pauses.search(
        extended, pauses, lambda state, _: state[MONITOR_STATE] == VIOLATED, _MAX_STATES, reads
    )
    if result.schedule is not None:
        if result.pauses > pauses:
            retry_with["pauses"] = result.pauses
        return Doubt(
            Reason.VIOLATED_WITH_EXTRA_WORKER, schedule=result.schedule, retry_with=retry_with
        )
    suspects = sorted(argv[0].decode() for argv in after_leaving & pops)
    if result.complete or not suspects:
        return None
    return Doubt(Reason.RELEASE_WITHOUT_ENTRY, {"command": suspects[0]}, retry_with=retry_with)


def _extra_worker_name(space: StateSpace) -> str | None:
    """Return an unused name, or None if there is none or the first worker's role is unique."""
    functions = [*space.reply_tree.workers.values()]
    if functions.count(functions[0]) == 1:
        return None
    return next((name for name in ascii_uppercase if name not in space.worker_names), None)


def _shared_releases(nodes: Iterable[Node]) -> tuple[set[Argv], set[Argv]]:
    """Return the releases sent after leaving the critical section, and those without entering it.

    A command that only one worker sends is excluded: it presumably contains that worker's token.
    """
    events: dict[Node, frozenset[str]] = {}
    after_leaving, without_entering = (
        defaultdict[Argv, set[str]](set),
        defaultdict[Argv, set[str]](set),
    )
    for node in nodes:
        before = events.get(node.parent, frozenset()) if node.parent else frozenset()
        events[node] = before | {event.name for event in node.events}
        for argv in _pending_releases(node):
            if "leave" in events[node]:
                after_leaving[argv].add(node.worker)
            elif "enter" not in events[node]:
                without_entering[argv].add(node.worker)
    shared = {
        argv
        for argv in {*after_leaving, *without_entering}
        if len(after_leaving[argv] | without_entering[argv]) > 1
    }
    return shared & after_leaving.keys(), shared & without_entering.keys()


def _pops_first_entry(argv: Argv) -> bool:
    if is_sql(argv):
        return statement_of(argv).contains("limit", "min (")
    name = argv[0].upper()
    return name in _POP_COMMANDS or (name == b"EVAL" and bool(_POPS_IN_SCRIPT.search(argv[1])))


def _pending_releases(node: Node) -> Iterator[Argv]:
    for pending in node.pending_actions:
        if isinstance(pending, Command):
            yield from (argv for argv in pending.argvs if argv[0].upper() in _RELEASE_COMMANDS)
