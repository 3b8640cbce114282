"""The monitor of `no_self_deadlock`: a worker is refused a lock that it holds.

The server refuses a command such as SET NX, wherever it runs. A script refuses by its own logic,
so the monitor remembers how each lock was acquired. If the same script then leaves the lock alone,
it has refused, unless it was given the owner token and reports success, as a reentrant lock does.

If the client decides, as with WATCH and GET, a second attempt looks like a check of ownership.
Repeating the read that found the lock free is therefore only doubted. So is another script that
could write, but reads the lock without its token and changes nothing.

Known gap: an attempt that writes even when it is refused, as INCR and GETSET do, is not seen.
"""

from collections.abc import Callable
from typing import NamedTuple

from locklab.engine.invariants.ownership import (
    DELIVERS_REPLY,
    OwnedLock,
    may_acquire,
    occupied,
    owners,
    sends_token,
)
from locklab.engine.invariants.suspicions import Judgement, Suspicion
from locklab.engine.model import resp
from locklab.engine.model.commands import Argv
from locklab.engine.model.redis_calls import Access, Action
from locklab.engine.model.transitions import Transition, refusals, written_keys
from locklab.engine.model.verdict import Reason
from locklab.engine.model.violations import Breach, Place, Violation


class Attempt(NamedTuple):
    """A script that acquired a key, or a read that found it free, in which case `script` is b""."""

    worker: str
    key: str
    script: bytes
    argvs: tuple[Argv, ...]
    reply: bytes | None


class Attempts(NamedTuple):
    """The monitor's memory. `suspicion` is the first attempt that it could not judge."""

    locks: frozenset[OwnedLock] = frozenset()
    attempts: frozenset[Attempt] = frozenset()
    suspicion: Suspicion | None = None


def watch_attempts(
    memory: Attempts, step: Transition, covers: Callable[[str], bool]
) -> tuple[Attempts, str | None]:
    attempts, suspicion = memory.attempts, memory.suspicion
    worker, command, written = step.move.worker or "", step.command, set(written_keys(step))
    for access in step.accesses:
        if command is None or not covers(key := access.key):
            continue
        held = [lock for lock in memory.locks if access.overlaps(*lock.location)]
        attempt = Attempt(worker, key, command.script, command.argvs, step.reply)
        if not held:
            is_free = not any(access.overlaps(*each) for each in occupied(step.before, covers))
            if key in written if command.script else is_free and access.call.is_read_only:
                attempts |= {attempt}
        elif (
            step.move.kind in DELIVERS_REPLY
            and key in step.after
            and key not in written
            and all(lock.owner == worker for lock in held)
        ):
            judgement = _judge(access, attempt, memory, step)
            if judgement is Judgement.VIOLATION:
                name = f"{key} {access.member}".strip()
                text = f"{worker} cannot acquire {name} because it already holds it"
                return memory, Violation(text, Breach.LOCK, workers=[worker], data=[Place(key)])
            if judgement is Judgement.UNCLEAR and suspicion is None:
                suspicion = Suspicion(Reason.POSSIBLE_SELF_DEADLOCK, worker, key)
    return Attempts(owners(memory.locks, step, covers), attempts, suspicion), None


def _judge(access: Access, attempt: Attempt, memory: Attempts, step: Transition) -> Judgement:
    """Decide whether an access to the worker's own lock is a refused attempt to acquire it."""
    earlier = [
        each
        for each in memory.attempts
        if (each.worker, each.key, each.script) == (attempt.worker, attempt.key, attempt.script)
    ]
    is_repeat = any(each.argvs == attempt.argvs for each in earlier)
    may_reenter = _reads_owner(access, step) and (is_repeat or _has_token(attempt, step))
    if access in refusals(step) and not may_reenter:  # The server refused.
        return Judgement.VIOLATION
    if not attempt.script:  # The client decides.
        return Judgement.UNCLEAR if is_repeat else Judgement.HARMLESS
    if earlier:  # This script acquired the lock before.
        return _judge_reentry(attempt, earlier, step) if may_reenter else Judgement.VIOLATION
    could_acquire = step.command and may_acquire(step.command) and not may_reenter
    return Judgement.UNCLEAR if could_acquire and not any(step.changes) else Judgement.HARMLESS


def _reads_owner(access: Access, step: Transition) -> bool:
    """Whether the step can tell who holds the lock, from its value or from a member's name."""
    actions = {each.action for each in step.accesses if each.key == access.key}
    return Action.READ in actions or (bool(access.member) and Action.INSPECT in actions)


def _has_token(attempt: Attempt, step: Transition) -> bool:
    held = occupied(step.before, lambda key: key == attempt.key)
    return any(sends_token(attempt.argvs, member, value) for (_, member), value in held.items())


def _judge_reentry(attempt: Attempt, acquisitions: list[Attempt], step: Transition) -> Judgement:
    """A script has let the owner in again if it renews the lock, or replies as it did at first."""
    renews = any(each.action.writes for each in step.accesses if each.key == attempt.key)
    if renews or any(each.reply == attempt.reply for each in acquisitions):
        return Judgement.HARMLESS
    return Judgement.UNCLEAR if resp.decode(attempt.reply or resp.NIL) else Judgement.VIOLATION
