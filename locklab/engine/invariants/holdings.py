"""Follow what a worker creates, until it is removed or expires.

The invariants and the reports all start from this when they ask whether something is a lock.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence, Set
from dataclasses import dataclass, replace

from locklab.engine.invariants.ownership import FREE_VALUES, Location, occupied, released
from locklab.engine.invariants.serial.net_changes import changed_values
from locklab.engine.model.commands import Command
from locklab.engine.model.contents import differences, layers
from locklab.engine.model.store import Contents
from locklab.engine.model.transitions import Transition

#: Marks a conditional write, either as an argument or inside a Lua script.
_IF_ABSENT = re.compile(rb"""(?i)(^|['"])(NX|[HM]?SETNX|EXISTS)(['"]|$)""")


def writes_if_absent(command: Command) -> bool:
    """Whether a write depends on its key or field not existing yet."""
    return any(_IF_ABSENT.search(word) for argv in command.argvs for word in argv)


def is_atomic(command: Command) -> bool:
    return writes_if_absent(command) or command.name in ("EVAL", "FCALL")


def with_values(step: Transition, keys: Set[str]) -> Transition:
    """Give these keys a value in place of an empty one or 0, which would count as free."""

    def filled(contents: Contents) -> Contents:
        whole = layers(contents)
        blank = (key for key in keys if key in contents and contents[key].value in FREE_VALUES)
        entries = {key: replace(contents[key], value=b"1") for key in blank}
        return replace(whole, overlay={**whole.overlay, **entries})

    return replace(step, before=filled(step.before), after=filled(step.after)) if keys else step


@dataclass
class Holding:
    """The time for which a key that a worker created exists. Steps are numbered from 1.

    Attributes:
        end: the step that removed the key, or the first one that found it gone.
        renewed_ms, ttl_ms: when its TTL was last set, and to what.
    """

    worker: str
    key: str
    start: int
    is_atomic: bool
    end: int | None = None
    is_released: bool = False
    has_expired: bool = False
    renewed_ms: int = 0
    ttl_ms: int | None = None

    def covers(self, step: int) -> bool:
        return self.start <= step and (self.end is None or step <= self.end)


def held_keys(contents: Contents) -> set[str]:
    return {key for key, _ in occupied(contents, lambda _: True)}


def acquired_keys(step: Transition) -> set[str]:
    """Return the keys that were free before the step's command, and are not afterwards."""
    before, after = differences(step.before, step.after)
    if any(isinstance(entry.value, list) for entry in (*before.values(), *after.values())):
        return set()  # It moves a job, for example from Laravel's queue to its reserved jobs.
    return held_keys(after) - held_keys(before) if step.command else set()


def holdings(steps: Iterable[Transition]) -> list[Holding]:
    """Follow every key that a worker creates. The steps may leave out those that only pass time."""
    found: list[Holding] = []
    for number, step in enumerate(steps, 1):
        for holding in found:
            if holding.end is None:
                _follow(holding, number, step)
        for key in sorted(acquired_keys(step)):
            assert step.command and step.move.worker
            found.append(Holding(step.move.worker, key, number, is_atomic(step.command)))
            _record_ttl(found[-1], step)
    return found


def _follow(holding: Holding, number: int, step: Transition) -> None:
    key = holding.key
    if key not in step.before or (key not in step.after and not step.command):
        holding.end, holding.has_expired = number, True
    elif key not in step.after or not held_keys({key: step.after[key]}):
        holding.end = number
        holding.is_released = step.move.worker == holding.worker and bool(
            released(step, lambda name: name == key)
        )
    elif step.before[key].expires_at_ms != step.after[key].expires_at_ms:
        _record_ttl(holding, step)


def _record_ttl(holding: Holding, step: Transition) -> None:
    expiry_ms = step.after[holding.key].expires_at_ms
    holding.renewed_ms = step.at_ms
    holding.ttl_ms = None if expiry_ms is None else expiry_ms - step.at_ms


def acquired_locations(steps: Sequence[Transition]) -> set[Location]:
    """Return the keys, members and rows that one worker's steps treat like a lock.

    It creates them and removes them again. A key that it creates atomically may also be left for
    another worker to release, as with Laravel's unique jobs. Rows that a job deletes and then
    inserts again are neither.
    """
    atomic = {each.key for each in holdings(steps) if each.is_atomic}
    created: set[Location] = set()
    removed: set[Location] = set()
    for step in steps:
        before, after = changed_values(step)
        removed |= created & (before.keys() - after)
        created |= after.keys() - before
    return removed | {location for location in created if location[0] in atomic}
