"""Invariants and coverage conditions shared by the catalogue's cases.

An `Invariant` wraps a monitor function, which takes the invariant, its own state (`memory`) and a
transition, and returns its new state and a violation message or None. A function that takes a `Lab`
checks the final state. A `Danger` is a coverage condition: an event that is counted to show that an
invariant does not hold vacuously.

The lock is assumed to be the key "lock", with owner tokens of the form "<worker>-...". In the
events that workers report, `number` is the fencing token.
"""

import re
from collections.abc import Callable, Iterator
from typing import Any

from locklab.engine.invariants.builtin import Danger, Invariant
from locklab.engine.invariants.ownership import OwnedLock, owner_of, owners
from locklab.engine.invariants.vacuity import needing, worker_failure
from locklab.engine.model import resp
from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import CRASHED, RAISED, Command
from locklab.engine.model.events import Event
from locklab.engine.model.transitions import found_lock_held
from locklab.engine.runtime.handles import Lab
from locklab.engine.search.state_space import Transition

KEY = "lock"
#: Commands that can delete a key conditionally, and all commands that can release a lock.
CONDITIONAL_DELETES = ("EVAL", "EVALSHA", "DELEX", "DELIFEQ")
RELEASING = (*CONDITIONAL_DELETES, "DEL", "UNLINK", "EXEC")


def reported_events(transition: Transition) -> Iterator[tuple[str, Event]]:
    """Yield (worker, event) for each event reported during a transition."""
    return ((turn.worker, event) for turn in transition.turns for event in turn.events)


def _check_expiry(
    invariant: Invariant, memory: Any, transition: Transition
) -> tuple[Any, str | None]:
    for key, current in transition.after.items():
        if invariant.covers(key) and not current.row and current.expires_at_ms is None:
            return memory, f"{key} has no expiry after {_describe_command(transition)}"
    return memory, None


def _check_changed_by_owner(
    invariant: Invariant, memory: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Track which worker last set each key or changed its expiry."""
    set_by = {key: owner for key, owner in memory if key in transition.after}
    for key, current in transition.after.items():
        before = transition.before.get(key)
        if transition.reply is not None and before != current and invariant.covers(key):
            if before is not None and set_by.get(key, "") != transition.move.worker:
                return (
                    memory,
                    f"{_describe_command(transition)} changed the {key} that {set_by[key]} had set",
                )
            set_by[key] = transition.move.worker or ""
    return frozenset(set_by.items()), None


def _check_not_recreated(
    invariant: Invariant, inside: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Track the workers in the critical section, none of which may create the lock key."""
    actor = transition.move.worker
    if actor in inside:
        for key in transition.after.keys() - transition.before.keys():
            if invariant.covers(key):
                return (
                    inside,
                    f"{_describe_command(transition)} recreated the {key} that {actor} had lost",
                )
    return workers_in_section(inside, transition), None


def workers_in_section(inside: frozenset[str], transition: Transition) -> frozenset[str]:
    """Update the set of workers in the critical section with a transition's events."""
    for worker, event in reported_events(transition):
        if event.name == "enter":
            inside |= {worker}
        elif event.name == "leave":
            inside -= {worker}
    return inside


def _check_tokens_never_decrease(
    invariant: Invariant, memory: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Inspect stored rows instead of events, to include writes whose reply was lost."""
    for key, current in transition.after.items():
        before = transition.before.get(key)
        if before is not None and current.row and before != current:
            # The fencing token is the last number that follows "fence " or "(" in the row's text.
            tokens = [re.findall(r"(?:fence |\()(\d+)", value.text) for value in (before, current)]
            if all(tokens) and int(tokens[1][-1]) < int(tokens[0][-1]):
                return (
                    memory,
                    f"{_describe_command(transition)} was accepted after token {tokens[0][-1]}",
                )
    return memory, None


def holds_lock(worker: str, transition: Transition) -> bool:
    """Whether the lock contains this worker's token after the transition."""
    lock = transition.after.get(KEY)
    return lock is not None and lock.text.startswith(f"{worker}-")


def _check_holder_not_rejected(
    invariant: Invariant, memory: Any, transition: Transition
) -> tuple[Any, str | None]:
    for worker, event in reported_events(transition):
        if event.name == "refused" and holds_lock(worker, transition):
            return memory, f"{worker} holds the lock, but its write is rejected"
    return memory, None


def _check_lease_really_valid(
    invariant: Invariant, memory: Any, transition: Transition
) -> tuple[Any, str | None]:
    """A worker reports the event "valid" when it believes that it still holds its lease."""
    for worker, event in reported_events(transition):
        if event.name == "valid" and not holds_lock(worker, transition):
            return memory, f"{worker} relies on its lease, but no longer holds the lock"
    return memory, None


def _check_loss_is_real(
    invariant: Invariant, released_by: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Track the workers that released their own lock, and so cannot have lost it."""
    actor = transition.move.worker or ""
    for worker, event in reported_events(transition):
        if event.name == "lost" and (worker in released_by or holds_lock(worker, transition)):
            fact = "has already released it" if worker in released_by else "still holds it"
            return released_by, f"{worker} reports its lock as lost, but {worker} {fact}"
    before = transition.before.get(KEY)
    if before is not None and KEY not in transition.after and before.text.startswith(f"{actor}-"):
        return released_by | {actor}, None
    return released_by - ({actor} if holds_lock(actor, transition) else frozenset()), None


def _check_one_writer_per_token(
    invariant: Invariant, memory: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Track the first worker that wrote with each fencing token."""
    writers = dict(memory)
    for worker, event in reported_events(transition):
        if event.name == "accepted":
            first = writers.setdefault(event["number"], worker)
            if first != worker:
                token = event["number"]
                return (
                    memory,
                    f"{worker}'s write is accepted with {first}'s fencing token, {token}",
                )
    return frozenset(writers.items()), None


def _check_acquisition_order(
    invariant: Invariant, memory: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Track the order of acquisitions, and the latest holder that has written."""
    order, latest = memory
    for worker, event in reported_events(transition):
        if event.name == "granted":
            order = (*(holder for holder in order if holder != worker), worker)
        elif event.name == "accepted" and worker in order:
            if latest in order and order.index(worker) < order.index(latest):
                return memory, f"{worker}'s write is accepted after one by {latest}, a later holder"
            latest = worker
    return (order, latest), None


tokens_never_decrease = Invariant(
    "Accepted fencing tokens never decrease", _check_tokens_never_decrease
)
holder_is_not_refused = Invariant(
    "The resource accepts the current holder's writes", _check_holder_not_rejected
)
trusted_lease_is_held = Invariant(
    "A worker that relies on its lease holds the lock", _check_lease_really_valid
)
no_false_alarm = Invariant("A lock is reported as lost only if it was lost", _check_loss_is_real)
writes_in_acquisition_order = Invariant(
    "No write is accepted after a later holder's write", _check_acquisition_order, start=((), None)
)
one_writer_per_token = Invariant(
    "Each fencing token is accepted from only one worker", _check_one_writer_per_token
)
always_has_expiry = Invariant("A lock always has an expiry", _check_expiry, keys=KEY)
only_the_owner_changes = Invariant(
    "Only its owner changes a lock or its expiry", _check_changed_by_owner, keys=KEY
)
never_revived = Invariant(
    "A renewal never recreates an expired lock", _check_not_recreated, keys=KEY
)


def _remember_owners(
    invariant: Invariant, owned: frozenset[OwnedLock], transition: Transition
) -> tuple[frozenset[OwnedLock], None]:
    return owners(owned, transition, invariant.covers), None


def _check_released(owned: frozenset[OwnedLock], final_state: object) -> str | None:
    """The holder comes from the history, because a library's random token does not name it."""
    holder = owner_of(owned, KEY)
    return holder and f"all workers have finished, but {holder} still holds the lock"


lock_is_released = Invariant(
    "The lock is free after all workers have finished normally",
    _remember_owners,
    keys=KEY,
    make_final_check=lambda space: _check_released,
)


def no_worker_raises(lab: Lab) -> str | None:
    """No worker raises an exception: a busy or expired lock is an expected outcome."""
    for worker, outcome in lab.outcome.items():
        if outcome.error is not None:
            return f"{worker} raised {type(outcome.error).__name__}: {outcome.error}"
    return None


@needing(worker_failure)
def body_error_survives(lab: Lab) -> str | None:
    """An exception from the critical section is not masked by an exception during cleanup."""
    for worker, outcome in lab.outcome.items():
        hidden = outcome.error and outcome.error.__context__
        while hidden is not None:
            if isinstance(hidden, BodyFailed):
                error_name = type(outcome.error).__name__
                return f"{worker}'s caller sees {error_name}, which hides {hidden!r}"
            hidden = hidden.__context__
    return None


class BodyFailed(Exception):
    """The exception that a worker raises to simulate a failure in its critical section."""


def survivors_acquire(lab: Lab) -> str | None:
    """No worker gives up waiting because another has crashed."""
    if CRASHED in lab.outcome.values():
        for worker, result in lab.returned.items():
            if result == "gave up":
                return f"{worker} gave up waiting for a lock whose owner has crashed"
    return None


# -- coverage conditions --------------------------------------------------------------------------


def _describe_command(transition: Transition) -> str:
    return f"{transition.move.worker}'s {transition.command}"


def _on_reply(name: str, matches: Callable[[Command, Any], bool]) -> Danger:
    """Match a step without an injected fault whose command and reply satisfy `matches`."""

    def happens(transition: Transition) -> bool:
        command = transition.command
        if command is None or transition.reply is None or transition.move.kind != moves.RUN:
            return False
        return matches(command, resp.decode(transition.reply))

    return Danger(name, happens)


def on_reply(name: str, *commands: str, reply: Any) -> Danger:
    """Match a step in which one of `commands` returns `reply`."""
    return _on_reply(name, lambda command, actual: command.name in commands and actual == reply)


def _is_rejected_release(command: Command, reply: Any) -> bool:
    """Whether a compare-and-delete deleted nothing, or WATCH aborted the transaction."""
    return (
        reply is None
        if command.name == "EXEC"
        else command.name in CONDITIONAL_DELETES and reply == 0
    )


def on_timeout(name: str, *commands: str) -> Danger:
    """Match a lost request or a lost reply for one of `commands`."""

    def happens(transition: Transition) -> bool:
        is_lost = transition.move.kind in (moves.LOST_REPLY, moves.LOST_REQUEST)
        return is_lost and transition.command is not None and transition.command.name in commands

    return Danger(name, happens)


def on_timeout_while_locked(name: str, *commands: str) -> Danger:
    """Like `on_timeout`, but only if the lock exists afterwards."""
    is_lost = on_timeout(name, *commands).happens
    return Danger(name, lambda transition: is_lost(transition) and KEY in transition.after)


def on_delayed_request(name: str, reply: Any) -> Danger:
    """Match the arrival of a delayed request whose (discarded) reply is `reply`."""

    def happens(transition: Transition) -> bool:
        arrives = transition.move.kind == moves.LATE_REQUEST and transition.reply is not None
        return arrives and resp.decode(transition.reply or resp.NIL) == reply

    return Danger(name, happens)


def event_occurred(name: str, event: str) -> Danger:
    """Match a step in which a worker reports `event`."""
    return Danger(
        name, lambda transition: any(e.name == event for _, e in reported_events(transition))
    )


def _crashes_holding(transition: Transition, owned: frozenset[OwnedLock]) -> bool:
    is_owner = owner_of(owned, KEY) == transition.move.worker
    return transition.move.kind == moves.CRASH and KEY in transition.after and is_owner


def _track_lock_owners(owned: frozenset[OwnedLock], transition: Transition) -> Any:
    is_lock_key = always_has_expiry.covers
    return owners(owned, transition, is_lock_key)


def _lease_expires(transition: Transition) -> bool:
    gone = KEY in transition.before and KEY not in transition.after
    return gone and transition.move.kind == moves.TIME


def _raises_after_release(transition: Transition) -> bool:
    ended = [turn.ended for turn in transition.turns if turn.ended]
    return KEY not in transition.after and any(outcome.how == RAISED for outcome in ended)


lock_contended = _on_reply(
    "a second worker found the lock busy",
    lambda command, reply: found_lock_held(command.argvs[-1], reply),
)
late_release = _on_reply("a stale holder's release was rejected", _is_rejected_release)
crashed_holding = Danger(
    "a worker crashed while it held the lock", _crashes_holding, _track_lock_owners
)
overrun = Danger("a lease expired before its holder had released it", _lease_expires)
late_write = event_occurred("a stale write was rejected", "refused")
loss_detected = event_occurred("a holder learned that its lease was lost", "lost")
body_raised = Danger("the work failed, and the lock was free afterwards", _raises_after_release)
