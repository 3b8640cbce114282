"""Recognize Redis locks by what happens to their keys.

A key that a worker creates is a lock if it shows two of three signs:

    atomic      the command that creates it is conditional, or is a script
    released    its creator removes it again
    deters      a worker that starts while it exists waits, or leaves out work

So `EXISTS`, `SETEX`, `DEL` is a (broken) lock, and so is a `SET NX EX` that is left to expire. A
fencing counter or a cache entry shows at most one sign. A key that is never released and never
expires is a permanent marker, not a lock.
"""

from __future__ import annotations

import functools
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import product
from typing import NamedTuple

from locklab.engine.invariants.holdings import Holding, holdings, is_atomic, with_values
from locklab.engine.invariants.lock_section import Observer, Section, Standing
from locklab.engine.invariants.lock_work import Activity, CommandReader, Work, key_name, shape_of
from locklab.engine.invariants.name_guesses import is_lock_name
from locklab.engine.invariants.ownership import Location, mentions_key
from locklab.engine.invariants.serial.net_changes import changed_locations, free_values_created
from locklab.engine.invariants.serial.serializability import SerialExecutions, SoloRun
from locklab.engine.model.commands import RAISED
from locklab.engine.model.transitions import Transition, matches
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.search.solo import Sleep, run_alone
from locklab.engine.search.state_space import StateSpace

_CANDIDATES_MAX = 3


class Overrun(NamedTuple):
    """A worker that runs alone sleeps or waits for longer than its lease lasts."""

    worker: str
    key: str
    ttl_ms: int
    waited_ms: int

    def __str__(self) -> str:
        return (
            f"{self.worker} sleeps or waits for {self.waited_ms / 1000:g} s without renewing "
            f"{self.key}, whose TTL is {self.ttl_ms / 1000:g} s"
        )


@dataclass(frozen=True, eq=False)
class Locks:
    """What the serial runs show.

    Attributes:
        hint: what may explain a missing lock: an error, or the keys that are nearly locks.
        others: the throttles, and the locks that the key pattern leaves out.
        left_to_expire: the locks with a TTL that no holder tries to release.
        fields: for a lock that is a field of a hash, that field.
        renewed: whether a holder sets the TTL again after some time.
        sections: each worker's critical section.
        repeated: the requests, effects and emails that a second holder repeats unchanged.
    """

    keys: frozenset[str] = frozenset()
    overruns: tuple[Overrun, ...] = ()
    hint: str = ""
    others: frozenset[str] = frozenset()
    left_to_expire: frozenset[str] = frozenset()
    ttls_ms: Mapping[str, int | None] = field(default_factory=dict)
    fields: Mapping[str, str] = field(default_factory=dict)
    renewed: bool = False
    observer: Observer = field(default_factory=Observer)
    sections: Mapping[str, Section] = field(default_factory=dict)
    repeated: tuple[Work, ...] = ()

    @property
    def shortest_ttl_ms(self) -> int:
        return min(filter(None, self.ttls_ms.values()), default=0)

    @functools.cached_property
    def with_lasting_work(self) -> set[str]:
        return {
            key
            for key in self.keys
            for section in self.sections.values()
            if any(work.is_lasting for work in section.visible_work(key))
        }

    def doubts(self) -> Iterator[Doubt]:
        """Yield the reasons why a search could miss that workers overlap."""
        sections = self.sections.values()
        for key in sorted(self.keys - self.with_lasting_work):
            under = [work for section in sections for work in section.visible_work(key)]
            later = [work for section in sections for work in section.work_after(key)]
            if any(work.activity is Activity.SLEEP for work in under):  # Then it records its work.
                later = [work for work in later if work.activity is not Activity.WRITE]
            if not under:
                yield Doubt(Reason.LOCK_GUARDS_NOTHING, {"key": key_name(key)})
            elif later:
                details = {"key": key_name(key), "work": later[0].label}
                yield Doubt(Reason.WORK_AFTER_RELEASE, details)
        yield from self._unshared()
        yield from self._bypassed()

    def _bypassed(self) -> Iterator[Doubt]:
        """Find a worker that does a holder's work without ever acquiring the lock.

        Other code may write the same data, so a write counts only after a look at the lock.
        """
        for (worker, own), holder in product(self.sections.items(), self.sections.values()):
            for work, _ in own.outside:
                if work.is_lasting and not work.is_routine and holder.is_guarded(work):
                    key = key_name(holder.lock_of(work))
                    is_same = work.activity is not Activity.WRITE or shape_of(key) in own.touched
                    if is_same and work.shape not in own.guards:
                        details = {"worker": worker, "key": key, "work": work.label}
                        yield Doubt(Reason.UNGUARDED_WORK, details)
                        return

    def _unshared(self) -> Iterator[Doubt]:
        """Find work that several workers do, but each under a key of its own."""
        for worker, section in self.sections.items():
            for work, _ in section.under:
                guards = [each.guards.get(work.shape) for each in self.sections.values()]
                keys = [key for sets in guards if sets for key in frozenset[str]().union(*sets)]
                if sum(map(bool, guards)) > 1 and len(keys) == len(set(keys)):
                    details = {"worker": worker, "key": key_name(keys[-1]), "work": work.label}
                    yield Doubt(Reason.DIFFERENT_LOCKS, details)
                    return


def overruns(steps: Sequence[Transition]) -> Iterator[Overrun]:
    """Yield the keys that expired before their creator's last command, in a run without pauses."""
    for each in holdings(steps):
        if each.has_expired and each.end and each.ttl_ms:
            following = steps[each.end - 1]
            if following.move.worker == each.worker:
                yield Overrun(each.worker, each.key, each.ttl_ms, following.at_ms - each.renewed_ms)


def find_locks(space: StateSpace, pattern: str = "*", ignored: tuple[str, ...] = ()) -> Locks:
    """Run the workers one at a time. Any key that matches a pattern other than "*" is a lock."""
    serial = SerialExecutions(space, may_idle=False)
    alone = [run for name in space.worker_names if (run := serial.run_alone(name, serial.start))]
    pairs = [
        (first, second)
        for first, worker in product(alone, space.worker_names)
        if worker != first.worker and (second := serial.run_alone(worker, first.store_state))
    ]
    runs = [*alone, *(second for _, second in pairs)]
    blank = {key for run in runs for key, member in free_values_created(run.steps) if not member}
    runs = [
        replace(run, steps=tuple(with_values(step, blank) for step in run.steps)) for run in runs
    ]
    created = [(run, each) for run in runs for each in holdings(run.steps)]
    found = _lock_keys(serial, created, pattern)
    keys = frozenset(key for key in found if matches(key, pattern))
    revisited = frozenset(key for key in keys if any(_returns_to(key, run) for run in runs))
    if pattern == "*":  # Beside a lock that is released, a key that is not is only a throttle.
        keys = revisited or keys
    leases = [(run, each) for run, each in created if each.key in keys]
    known = frozenset(each.key for _, each in created)
    observer = Observer(keys, known, found & blank, CommandReader(found, ignored))
    errors = (f"Worker {run.worker} {run.ended}" for run in runs if run.ended.how == RAISED)
    return Locks(
        keys,
        overruns=tuple(each for run in runs for each in overruns(run.steps) if each.key in keys),
        hint=next(errors, "") or _describe_candidates([each for _, each in created], found),
        others=found - keys,
        left_to_expire=frozenset(each.key for _, each in leases if each.ttl_ms) - revisited,
        ttls_ms={each.key: each.ttl_ms for _, each in leases},
        fields=dict(pair for run, each in leases for pair in _fields(run.steps[each.start - 1])),
        renewed=any(each.renewed_ms > run.steps[each.start - 1].at_ms for run, each in leases),
        observer=observer,
        sections={
            worker: Section(observer, [run for run in runs if run.worker == worker])
            for worker in space.worker_names
        },
        repeated=tuple(work for pair in pairs for work in _repeated(observer, *pair)),
    )


def _fields(step: Transition) -> set[Location]:
    return changed_locations(step) if step.command and step.command.name == "HSETNX" else set()


def _lock_keys(
    serial: SerialExecutions, created: list[tuple[SoloRun, Holding]], pattern: str
) -> frozenset[str]:
    keys: set[str] = set()
    for run, holding in created:
        is_named = pattern != "*" and matches(holding.key, pattern)
        if holding.key not in keys and (is_named or _is_lock(serial, run, holding)):
            keys.add(holding.key)
    return frozenset(keys)


def _describe_candidates(created: list[Holding], locks: frozenset[str]) -> str:
    """Say what the keys that come closest to a lock lack."""
    likely = [each for each in created if each.is_atomic or each.is_released]
    likely += (each for each in created if is_lock_name(each.key))
    sentences = (
        f"{key_name(each.key)} {_lack(each, locks)}."
        for each in likely or [each for each in created if each.ttl_ms]
    )
    return " ".join(list(dict.fromkeys(sentences))[:_CANDIDATES_MAX])


def _lack(holding: Holding, locks: frozenset[str]) -> str:
    if holding.key in locks:
        return "is a lock, but does not match"
    if not (holding.is_released or holding.ttl_ms):
        return "has no TTL and is not released, so as a lock it could stay forever"
    if holding.is_atomic:
        return "is not released, and no other worker skips work because of it"
    other = "keeps no other worker out" if holding.is_released else "is not released"
    return f"is set without NX, and {other}"


def _repeated(observer: Observer, first: SoloRun, second: SoloRun) -> Iterator[Work]:
    earlier = {work.message for work, _ in observer.deeds_in(first)}
    for work, standing in observer.deeds_in(second):
        if standing.holds and work.message and work.message in earlier:
            yield work


def _returns_to(key: str, run: SoloRun) -> bool:
    starts = [each.start for each in holdings(run.steps) if each.key == key]
    return any(_touches(step, key) for start in starts for step in run.steps[start:])


def _touches(step: Transition, key: str) -> bool:
    return step.command is not None and mentions_key(step.command, key)


def _is_lock(serial: SerialExecutions, run: SoloRun, holding: Holding) -> bool:
    if holding.is_atomic == holding.is_released:
        return holding.is_atomic
    if not holding.is_released and (holding.ttl_ms is None or _is_guarded_fill(run, holding)):
        return False
    step = run.steps[holding.start - 1]
    before = run.steps[holding.start - 2].store_state if holding.start > 1 else run.start
    assert before is not None
    for other in sorted(serial.worker_names - {run.worker}):
        usual, now = (
            _opening(serial.space, other, holding.key, each) for each in (before, step.store_state)
        )
        if usual - now - {holding.key}:
            return True
    return False


def _is_guarded_fill(run: SoloRun, entry: Holding) -> bool:
    """Django's `get_or_set()` looks for a key, and then stores it with NX, here under a lock."""
    locks = (each for each in holdings(run.steps) if each.is_atomic and each.is_released)
    was_missing = any(_touches(step, entry.key) for step in run.steps[: entry.start - 1])
    return was_missing and any(lock.covers(entry.start) for lock in locks)


#: A worker that takes more steps without sleeping is probably spinning on a lock.
_MAX_OPENING_STEPS = 300


def _opening(space: StateSpace, worker: str, key: str, store_state: int) -> set[str]:
    """Run a worker until it ends or waits. Return what it changed and reported, and its wait."""
    actions: set[str] = set()
    has_asked = False
    for step in run_alone(space, worker, store_state, limit=_MAX_OPENING_STEPS, sleep=Sleep.STOP):
        if step.command:  # What it does before its first command cannot depend on a lock.
            actions.update(name for name, _ in changed_locations(step.transition))
            actions.update(event.name for event in step.events if event.name != "note")
            has_asked |= mentions_key(step.command, key) and is_atomic(step.command)
        if has_asked:  # Earlier work may be the computation of a cache entry with this key.
            deeds = Observer().follow(worker, Standing(), step.transition)[1]
            actions.update(work.target for work, _ in deeds if work.is_lasting and not work.place)
    return actions | {"ends" if step.ended else str(step.node.pending)}
