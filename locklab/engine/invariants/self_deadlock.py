"""The monitor of `no_self_deadlock`: a worker is refused a lock that it holds.

The server refuses a command such as SET NX, wherever it runs. A script refuses by its own logic,
so the monitor remembers how each lock was acquired. If the same script then leaves the lock alone,
it has refused, unless it was given the owner token and reports success, as a reentrant lock does.

If the client decides, as with WATCH and GET, a second attempt looks like a check of ownership.
Repeating the read that found the lock free is therefore only doubted. So is another script that
could write, but reads the lock without its token and changes nothing.

Known gap: an attempt that writes even when it is refused, as INCR and GETSET do, is not seen.
"""

from __future__ import annotations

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
from locklab.engine.model import resp
from locklab.engine.model.commands import Argv
from locklab.engine.model.redis_calls import Access, Action
from locklab.engine.model.transitions import Transition, refusals, written_keys
from locklab.engine.model.verdict import Doubt, Reason


class Attempt(NamedTuple):
    """A script that acquired a key, or a read that found it free, in which case `script` is b""."""

    worker: str
    key: str
    script: bytes
    argvs: tuple[Argv, ...]
    reply: bytes | None


class Attempts(NamedTuple):
    """The monitor's memory. `doubted` is the worker and key of the first doubtful attempt."""

    locks: frozenset[OwnedLock] = frozenset()
    attempts: frozenset[Attempt] = frozenset()
    doubted: tuple[str, str] | None = None

    @property
    def doubt(self) -> Doubt | None:
        if self.doubted is None:
            return None
        worker, key = self.doubted
        return Doubt(Reason.POSSIBLE_SELF_DEADLOCK, {"worker": worker, "key": key})


def watch_attempts(
    memory: Attempts, step: Transition, covers: Callable[[str], bool]
) -> tuple[Attempts, str | None]:
    locks, attempts, doubted = owners(memory.locks, step, covers), memory.attempts, memory.doubted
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
            is_refused = _is_refused(access, attempt, memory, step)
            if is_refused:
                name = f"{key} {access.member}".strip()
                return memory, f"{worker} cannot acquire {name} because it already holds it"
            if is_refused is None:
                doubted = doubted or (worker, key)
    return Attempts(locks, attempts, doubted), None


def _is_refused(
    access: Access, attempt: Attempt, memory: Attempts, step: Transition
) -> bool | None:
    """Whether an access to the worker's own lock is a refused attempt, or None if unclear."""
    key = access.key
    earlier = [each for each in memory.attempts if each[:3] == attempt[:3]]
    is_repeat = any(each.argvs == attempt.argvs for each in earlier)
    actions = {each.action for each in step.accesses if each.key == key}
    values = occupied(step.before, key.__eq__)
    may_reenter = Action.READ in actions or (bool(access.member) and Action.INSPECT in actions)
    may_reenter &= is_repeat or any(
        sends_token(attempt.argvs, member, value) for (_, member), value in values.items()
    )
    if access in refusals(step) and not may_reenter:
        return True
    if not attempt.script:
        return None if is_repeat else False
    if not earlier:
        could_acquire = step.command and may_acquire(step.command) and not may_reenter
        return None if could_acquire and not any(step.changes) else False
    if not may_reenter:
        return True
    if any(each.reply == attempt.reply for each in earlier) or any(a.writes for a in actions):
        return False
    return None if resp.decode(attempt.reply or resp.NIL) else True
