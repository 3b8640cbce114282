"""Record what the final state does not show: each worker's conflicts, and the side effects.

This is a monitor because workers that end in the same way share a node of the reply tree, whatever
replies they received.
"""

from collections.abc import Iterable, Iterator
from functools import reduce
from typing import NamedTuple

from locklab.engine.invariants.effects import SideEffect, add_effects
from locklab.engine.invariants.ownership import Location, delivered_replies
from locklab.engine.invariants.serial.late_arrivals import LateArrivals
from locklab.engine.invariants.serial.net_changes import Change, changed_locations, track_changes
from locklab.engine.invariants.serial.outcome.conflicts import Request, failure_in, is_refusal
from locklab.engine.invariants.serial.outcome.unreadable import Unreadable
from locklab.engine.model.causes import request_target
from locklab.engine.model.commands import READ_STEP_DONE, WRITE_STEP, Command
from locklab.engine.model.log import Email
from locklab.engine.model.schedule import LATE_REPLY
from locklab.engine.model.transitions import Transition


class Conflicts(NamedTuple):
    """What has got in the way of one worker.

    Attributes:
        refusals: each refused request that no retry has made up for, and the worker's next
            request for another key or table, if any.
        failure: the cause and the request of its latest aborted statement, unless it has retried.
        contended: the locations that it accessed after another worker had written to them.
        faulted: whether an injected fault, other than a mere delay, affected it.
        statement: the statement that it is in the middle of, if that takes two steps.
        busy: the keys whose latest request was refused while they held another worker's value.
        waited_for: those among them whose request before that was refused too.
        has_locked_rows: whether it has read rows under a lock, as with FOR UPDATE.
    """

    refusals: frozenset[tuple[Request, Request | None]] = frozenset()
    failure: tuple[str, Request] | None = None
    contended: frozenset[Location] = frozenset()
    faulted: bool = False
    statement: Command | None = None
    busy: frozenset[str] = frozenset()
    waited_for: frozenset[str] = frozenset()
    has_locked_rows: bool = False


class History(NamedTuple):
    """The monitor's memory.

    Attributes:
        started: the workers that have taken a step. This is recorded only for `webhooks`, because
            it keeps the search from reducing a worker's first read.
        requests: the sender and target of each request to a stub, and `started` at that time.
        late: the workers that started after a pause, or None if that restricts no serial run.
        has_fault: whether any fault was injected, into a worker or a server.
        unattributed: the rows that appeared in a step that also unblocked a write to their table.
            `changes` has them under the worker that took the step, which may not be the writer.
    """

    changes: frozenset[Change] = frozenset()
    effects: tuple[SideEffect, ...] = ()
    conflicts: frozenset[tuple[str, Conflicts]] = frozenset()
    started: frozenset[str] = frozenset()
    requests: frozenset[tuple[str, str, frozenset[str]]] = frozenset()
    late: LateArrivals | None = LateArrivals()
    emails: tuple[Email, ...] = ()
    has_fault: bool = False
    unreadable: Unreadable = Unreadable()
    unattributed: frozenset[Location] = frozenset()

    def conflicts_of(self, worker: str) -> Conflicts:
        return dict(self.conflicts).get(worker, Conflicts())


def track_history(history: History, transition: Transition) -> History:
    """Return the history after a transition."""
    conflicts, move = dict(history.conflicts), transition.move
    changes = track_changes(history.changes, transition)
    if move.worker and ((move.is_fault and move.kind != LATE_REPLY) or transition.refused):
        conflicts[move.worker] = history.conflicts_of(move.worker)._replace(faulted=True)
    for worker, command, reply in delivered_replies(transition):
        own = conflicts.get(worker, Conflicts())
        if command.argvs == (WRITE_STEP,) and own.statement:
            command, own = own.statement, own._replace(statement=None)
        target = Request.of(command).target
        contended = {
            change.location
            for change in changes
            if change.worker != worker
            and change.location[0] in transition.after
            and is_within(change.location, target)
        }
        is_busy = contended and command.name == "EVAL" and is_refusal(command, reply)
        busy = own.busy | {target} if is_busy else own.busy - {target}
        waited_for = (own.waited_for | (own.busy & {target})) & busy
        own = own._replace(contended=own.contended | contended, busy=busy, waited_for=waited_for)
        conflicts[worker] = _after_reply(own, command, reply)
    events = [event for turn in transition.turns for event in turn.events]
    emails = [event.email for event in events if event.email]
    started, requests = history.started, history.requests
    if transition.may_start_webhooks and move.worker and transition.command:
        started |= {move.worker}
        targets = filter(None, map(request_target, events))
        requests |= {(move.worker, target, started) for target in targets}
    return History(
        changes,
        add_effects(history.effects, events),
        frozenset(item for item in conflicts.items() if item[1] != Conflicts()),
        started,
        requests,
        history.late and history.late.after(transition, bool(changes)),
        tuple(sorted((*history.emails, *emails), key=repr)) if emails else history.emails,
        history.has_fault or move.is_fault,
        history.unreadable.after(transition),
        history.unattributed.union(_unattributed_rows(transition)),
    )


def _unattributed_rows(transition: Transition) -> Iterator[Location]:
    for command in (turn.unblocked.command for turn in transition.turns if turn.unblocked):
        for table in command.statement and command.statement.access.tables_written or ():
            target = f"{command.store}.{table}".lower()
            yield from (each for each in changed_locations(transition) if is_within(each, target))


def conflicts_in(worker: str, steps: Iterable[Transition]) -> Conflicts:
    """Return what gets in the way of a worker during these steps."""
    return reduce(track_history, steps, History()).conflicts_of(worker)


def is_within(location: Location, target: str) -> bool:
    """Whether a location belongs to the key or table that a request names."""
    return location[0] == target or location[0].lower().startswith(f"{target} ")


def _after_reply(own: Conflicts, command: Command, reply: bytes) -> Conflicts:
    if reply == READ_STEP_DONE:
        return own._replace(statement=command)
    request = Request.of(command)
    if cause := failure_in(reply):
        return own._replace(failure=(cause, request))
    if own.failure and own.failure[1] == request:
        own = own._replace(failure=None)
    if command.statement and command.statement.access.locks_result:
        own = own._replace(has_locked_rows=True)
    refusals = dict(own.refusals)
    if request.target:
        refusals.pop(request, None)
        for refused, following in refusals.items():
            if following is None and refused.target != request.target:
                refusals[refused] = request
    if is_refusal(command, reply):
        refusals[request] = None
    return own._replace(refusals=frozenset(refusals.items()))
