"""Infer which worker owns each lock in Redis from the commands that the workers send.

A lock occupies a location: a key, a hash field, or a member of a set or sorted set. A location is
free if it is absent or holds "", "0" or "false". Its owner is the worker that last filled or
overwrote it. Its owner token is the value, or the member's name if that is unique.

An owner can hand a lock over by passing the token to a delegate, for example through a queue. The
delegate may release or renew the lock if it sends the token with the command, or has read the lock
to compare it. Reading the token from the lock itself does not make a worker a delegate. A worker
that tries to acquire the lock with the same value is not one either, since the value is not unique.
"""

import re
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import Argv, Command
from locklab.engine.model.contents import overlay
from locklab.engine.model.formatting import format_value
from locklab.engine.model.redis_calls import Action
from locklab.engine.model.store import Contents, Key, Stream, without_database
from locklab.engine.model.transitions import Transition, renewed_keys

Location = tuple[str, str]  # a key and its field or member, which is "" for a whole key

#: Kinds of step in which the worker receives the reply, possibly late.
DELIVERS_REPLY = (moves.RUN, moves.LATE_REPLY)
FREE_VALUES = (b"", b"0", b"false")
#: A count, amount or status code. It is too short to be a timestamp or a token.
_SMALL_INTEGER = re.compile(rb"-?[0-9]{1,8}")
#: A token from `me.token()`, a token of an external program, or a random hexadecimal string.
UNIQUE_TOKEN = re.compile(rb"(?<![\w-])(token-)?[A-Z]-[0-9]+(?![\w-])|[0-9a-f-]{16,}")
#: Commands that can acquire a lock. The pattern also finds them inside Lua scripts.
_ACQUIRE_COMMANDS = re.compile(
    rb"(?i)\b([HM]?SET(NX)?|P?SETEX|GETSET|HMSET|SADD|ZADD|H?INCR(BY)?)\b"
)
#: Commands that consume a queue or prune old entries, which does not count as a release.
_POP_OR_TRIM_COMMANDS = re.compile(
    r"B?[LR]POP\w*|B?LMOVE|B?[LZ]MPOP|B?ZPOP\w+|LREM|LTRIM|ZREMRANGE\w+"
)


class OwnedLock(NamedTuple):
    """A lock and its owner.

    Attributes:
        delegates: contains `(worker, False)` for each worker that was handed the token, and also
            `(worker, True)` once that worker has read the lock.
    """

    key: str
    member: str
    owner: str
    delegates: frozenset[tuple[str, bool]] = frozenset()

    @property
    def location(self) -> Location:
        return self.key, self.member

    def authorizes(self, worker: str, command: Command, value: Any) -> bool:
        """Whether `worker` may use `command` to release or renew this lock, which holds `value`."""
        if worker == self.owner or (worker, True) in self.delegates:
            return True
        return (worker, False) in self.delegates and sends_token(command.argvs, self.member, value)


def sends_token(argvs: tuple[Argv, ...], member: str, value: Any) -> bool:
    """Whether a request contains the owner token of a lock."""
    token = _token(member, value)
    return token is not None and any(
        _contains_token(word, token) for argv in argvs for word in argv
    )


def occupied(contents: Contents, covers: Callable[[str], bool]) -> dict[Location, Any]:
    """Return the value of each Redis location that is not free, in the keys that are covered."""
    return {
        (key, member): value
        for key, entry in overlay(contents).items()
        if not entry.row and covers(key)
        for member, value in members_of(entry.value)
        if value not in FREE_VALUES
    }


def members_of(value: Any) -> Iterable[tuple[str, Any]]:
    """Split a hash, set, sorted set or stream into (member, value) pairs. Others give one pair."""
    if isinstance(value, bytes | list):
        return [("", value)]
    if isinstance(value, Stream):
        return [(name, tuple(items)) for name, items in value.members.items()]
    if hasattr(value, "items"):
        return [(decode_name(name), item) for name, item in value.items()]
    is_set = type(value).__name__.endswith("Set") or isinstance(value, set)
    return [(decode_name(item), True) for item in value] if is_set else [("", value)]


def values_in(entry: Key | None) -> dict[str, Any]:
    """Return a Redis key's values by member. A list's elements are numbered from both ends."""
    if entry is None or entry.row:
        return {}
    if isinstance(items := entry.value, list):
        return {str(index): items[index] for index in range(-len(items), len(items))}
    return dict(members_of(items))


def changed_members(transition: Transition) -> set[Location]:
    """Return the members, as `values_in` names them, that a command added, changed or removed."""
    changed = set()
    for key in {key for call in transition.calls for key in call.written}:
        old, new = values_in(transition.before.get(key)), values_in(transition.after.get(key))
        changed |= {(key, member) for member in old | new if old.get(member) != new.get(member)}
    return changed


def owners(
    memory: frozenset[OwnedLock], transition: Transition, covers: Callable[[str], bool]
) -> frozenset[OwnedLock]:
    """Return the owned locks after a transition, given those before it in `memory`."""
    after = occupied(transition.after, covers)
    locks = {lock.location: lock for lock in memory if lock.location in after}
    if transition.command is not None and transition.reply is not None:
        before = occupied(transition.before, covers)
        for location, value in after.items():
            if location not in before or before[location] != value:
                _record_write(locks, location, transition, before.get(location), value)
    for location, lock in locks.items():
        locks[location] = _update_delegates(lock, transition, after[location])
    return frozenset(locks.values())


def owner_of(memory: frozenset[OwnedLock], key: str) -> str | None:
    """Return the worker that owns a whole key, or None."""
    return next((lock.owner for lock in memory if lock.location == (key, "")), None)


def _record_write(
    locks: dict[Location, OwnedLock],
    location: Location,
    transition: Transition,
    before: Any,
    value: Any,
) -> None:
    """Update the owner of a location that was written.

    Incrementing a counter or changing a score keeps the owner. An integer that several workers
    overwrite is shared data, and has no owner.
    """
    worker, lock = transition.move.worker or "", locks.get(location)
    if before is not None and (is_counter_update(transition) or isinstance(value, float)):
        return
    both_integers = all(
        isinstance(n, bytes) and _SMALL_INTEGER.fullmatch(n) for n in (before, value)
    )
    if both_integers and (lock is None or lock.owner != worker):
        locks.pop(location, None)
    else:
        locks[location] = OwnedLock(*location, worker)


def is_counter_update(transition: Transition) -> bool:
    """Whether the step only increments or decrements, which neither transfers nor frees a lock.

    A script does not count, because it may decide whether to, as a reentrant lock does.
    """
    writes = {access.action for access in transition.accesses if access.action.writes}
    is_scripted = any(call.in_script for call in transition.calls)
    return writes - {Action.EXPIRE} == {Action.INCREMENT} and not is_scripted


def _update_delegates(lock: OwnedLock, transition: Transition, value: Any) -> OwnedLock:
    """Return the lock with its delegates updated from the replies delivered in a transition."""
    token, delegates = _token(lock.member, value), set(lock.delegates)
    if token is None:
        return lock
    for worker, command, reply in delivered_replies(transition):
        if worker == lock.owner:
            continue
        targets_lock = mentions_key(command, lock.key)
        if targets_lock and _is_failed_acquire(command, token, transition, lock.key):
            delegates -= {(worker, False), (worker, True)}
        elif _contains_token(reply, token) and ((worker, False) in delegates or not targets_lock):
            delegates.add((worker, targets_lock))
    return lock._replace(delegates=frozenset(delegates)) if delegates != lock.delegates else lock


def delivered_replies(transition: Transition) -> Iterator[tuple[str, Command, bytes]]:
    """Yield (worker, command, reply) for the step itself and for commands that it unblocked."""
    if (
        transition.command is not None
        and transition.reply
        and transition.move.kind in DELIVERS_REPLY
    ):
        yield transition.move.worker or "", transition.command, transition.reply
    for turn in transition.turns:
        if turn.unblocked is not None and isinstance(turn.unblocked.reply, bytes):
            yield turn.worker, turn.unblocked.command, turn.unblocked.reply


def mentions_key(command: Command, key: str) -> bool:
    name = without_database(key)
    return any(decode_name(word) == name for argv in command.argvs for word in argv)


def _is_failed_acquire(command: Command, token: bytes, transition: Transition, key: str) -> bool:
    """Whether a command tried and failed to acquire the lock with the owner's token."""
    argv = [word for command_words in command.argvs for word in command_words]
    return (
        transition.before.get(key) == transition.after.get(key)
        and any(_contains_token(word, token) for word in argv)
        and may_acquire(command)
    )


def may_acquire(command: Command) -> bool:
    """Whether a command or script contains a write that could acquire a lock."""
    return any(_ACQUIRE_COMMANDS.search(word) for argv in command.argvs for word in argv)


def wrongly_released(
    memory: frozenset[OwnedLock], transition: Transition, covers: Callable[[str], bool]
) -> OwnedLock | None:
    """Return a lock that the step released without being authorized to, or None."""
    command, worker = transition.command, transition.move.worker or ""
    if command is None or transition.reply is None:
        return None
    before = occupied(transition.before, covers)
    for location in sorted(released(transition, covers)):
        lock = next((lock for lock in memory if lock.location == location), None)
        if lock is not None and not lock.authorizes(worker, command, before[location]):
            return lock
    return None


def wrongly_renewed(
    memory: frozenset[OwnedLock],
    ownership: frozenset[OwnedLock],
    transition: Transition,
    covers: Callable[[str], bool],
) -> OwnedLock | None:
    """Return a lease that a command changed without being authorized to, or None.

    `memory` and `ownership` are the owned locks before and after the step.
    """
    command, worker = transition.command, transition.move.worker or ""
    assert command is not None
    before, after = occupied(transition.before, covers), occupied(transition.after, covers)
    extended = _new_expiries(transition)
    own_keys = {lock.key for lock in ownership if lock.owner == worker}
    for lock in sorted(memory):
        if lock.authorizes(worker, command, before.get(lock.location)):
            continue
        if lock.key in renewed_keys(transition) and lock.key not in transition.after:
            return lock  # The new deadline has already passed.
        if lock.location in after:
            has_ttl = transition.before[lock.key].expires_at_ms is not None
            value = after[lock.location]
            rewritten = value != before[lock.location] and not is_counter_update(transition)
            is_score = isinstance(value, float)
            # A worker with its own member in a shared key may extend that key's TTL.
            extends_shared_key = extended.get(lock.key) and lock.key in own_keys
            expiry_changed = lock.key in extended and not extends_shared_key
            if (rewritten and (has_ttl or is_score)) or (has_ttl and expiry_changed):
                return lock
    return None


def _new_expiries(transition: Transition) -> dict[str, bool]:
    """Map each key whose expiry was set to whether it now lives at least as long as before."""
    extended = {}
    refreshed = renewed_keys(transition)
    for key in overlay(transition.before).keys() & overlay(transition.after).keys():
        before, after = (side[key].expires_at_ms for side in (transition.before, transition.after))
        if before != after or key in refreshed:
            extended[key] = after is None or (before is not None and after >= before)
    return extended


def released(
    transition: Transition, covers: Callable[[str], bool] = lambda _: True
) -> set[Location]:
    """Return the locations that a command deleted or overwrote with one of `FREE_VALUES`."""
    if transition.command is None or transition.reply is None:
        return set()
    before, after = occupied(transition.before, covers), occupied(transition.after, covers)
    argv = [word for command_words in transition.command.argvs for word in command_words]
    pops_or_trims = any(_POP_OR_TRIM_COMMANDS.fullmatch(call.name) for call in transition.calls)
    return {
        (key, member)
        for key, member in before.keys() - after.keys()
        if not (pops_or_trims and _is_popped_or_trimmed(before[key, member], member, argv))
        and not (is_counter_update(transition) and key in transition.after)
    }


def _is_popped_or_trimmed(value: Any, member: str, argv: list[bytes]) -> bool:
    """Whether the removed value was a list, or a set member that the command did not name."""
    unnamed_member = isinstance(value, bool | float) and member not in map(decode_name, argv)
    return isinstance(value, list) or unnamed_member


def _token(member: str, value: Any) -> bytes | None:
    """Return a lock's owner token, or None if neither its value nor its name can serve as one."""
    if isinstance(value, bytes) and not _SMALL_INTEGER.fullmatch(value):
        return value
    name = member.encode()
    return name if UNIQUE_TOKEN.search(format_value(name).encode()) else None


def _contains_token(data: bytes, token: bytes) -> bool:
    """Whether `data` contains the token as a whole word."""
    return token in data and bool(re.search(rb"(?<![\w-])%s(?![\w-])" % re.escape(token), data))


def decode_name(word: bytes) -> str:
    """Decode a key or member name in the same way as the keys of `Contents`."""
    return word.decode("utf-8", "backslashreplace")


def decode_value(value: object) -> str:
    """Convert a stored value or an argument to text."""
    return decode_name(value) if isinstance(value, bytes) else str(value)
