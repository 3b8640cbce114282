"""Follow how workers fill a cache entry, so that a program without any lock can fail too.

A *fill* lasts from a cache miss to the command that stores the entry. The serial runs show which
of its work the entry saves:

    A, alone               B, after A
    GET menu -> nil        GET menu -> "tea"
    GET API_URL/menu                             saved
    SETEX menu ...

A fill is complete only with all of that work and the write. So a worker that `WATCH` or a unique
index has stopped does not complete one.

A plain write that precedes all of that work, such as `SETEX menu 600 building`, is a *placeholder*.
It does not end the fill, because it stops no worker that has already missed the entry.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from locklab.engine.invariants.locks.critical_section import Action, Observer
from locklab.engine.invariants.locks.leases import writes_if_absent
from locklab.engine.invariants.locks.work import Activity, Work, key_name, shape_of, stored_keys
from locklab.engine.invariants.ownership import mentions_key
from locklab.engine.invariants.serial.serializability import SoloRun
from locklab.engine.model.transitions import Transition


class Fill(NamedTuple):
    """One worker's fill of one key.

    Attributes:
        saved: the work that it skips if another worker has stored the key, lasting work first.
        remaining: the shapes of that work that it has not done since its miss. None without a miss.
        has_placeholder: whether it stores a placeholder before that work.
    """

    worker: str
    key: str
    saved: tuple[Work, ...]
    remaining: frozenset[str] | None = None
    is_complete: bool = False
    has_placeholder: bool = False

    def after(self, step: Transition, done: Iterable[Work]) -> Fill:
        """Follow a step, in which this worker has `done` some work."""
        remaining = self.remaining
        if step.move.worker == self.worker and _uses(step, self.key):
            if remaining == frozenset() and self._is_stored_by(step):
                return self._replace(remaining=None, is_complete=True)
            if self.key in step.after:
                if not (self.has_placeholder and _overwrites(step, self.key)):
                    remaining = None
            elif remaining is None:
                remaining = frozenset(work.shape for work in self.saved)
        return self._replace(remaining=remaining and remaining - {work.shape for work in done})

    def _is_stored_by(self, step: Transition) -> bool:
        """Django's `get_or_set()` stores with NX. After mere reads, that may be a claim instead."""
        command, entry = step.command, step.after.get(self.key)
        if command and command.name == "SET" and writes_if_absent(command):
            return bool(entry and entry.expires_at_ms) and self.saved[0].is_lasting
        return self.key in stored_keys(step) or bool(command and command.name in ("HSET", "HMSET"))


def find_fills(observer: Observer, alone: SoloRun, later: Sequence[SoloRun]) -> Iterator[Fill]:
    """Compare a worker's run alone with its runs after each other worker."""
    steps = alone.timeline or alone.steps
    actions = [each for _, each in observer.walk(alone)]
    for key in sorted({key for step in steps for key in stored_keys(step)}):
        uses = [index for index, step in enumerate(steps) if _uses(step, key)]
        hits = [run for run in later if _only_finds(run, key)]
        if not hits:
            continue
        name = shape_of(key_name(key))
        usual = {work.shape for run in hits for work in observer.work_in(run)}
        has_placeholder = False
        for store in (index for index in uses if key in steps[index].after):
            if all(work.data != name for work in _work(actions[store])):
                break
            done = (work for each in actions[uses[0] : store] for work in _work(each))
            saved = [work for work in done if work.shape not in usual]
            if has_placeholder:
                saved = [work for work in saved if work.data != name]
            if not saved and _overwrites(steps[store], key):
                has_placeholder = True
                continue
            has_idempotency_key = any(work.is_message and not work.message for work in saved)
            if saved and not has_idempotency_key:
                saved.sort(key=lambda work: (not work.is_message, not work.is_lasting))
                yield Fill(alone.worker, key, tuple(saved), has_placeholder=has_placeholder)
            break


def _overwrites(step: Transition, key: str) -> bool:
    """Whether a step sets the key without learning whether it existed, unlike a claim."""
    command = step.command
    if not command or command.name not in ("SET", "SETEX", "PSETEX") or writes_if_absent(command):
        return False
    return step.reply == b"+OK\r\n" and key in step.after


def _work(actions: Iterable[Action]) -> Iterator[Work]:
    """Leave out printing, ignored data, sessions, logs, and reads that find nothing."""
    return (w for w, _ in actions if not (w.is_routine or w.activity is Activity.PRINT))


def _only_finds(run: SoloRun, key: str) -> bool:
    """A key that the next worker changes, such as a counter, is not a cache entry."""
    uses = [step for step in run.steps if _uses(step, key)]
    return bool(uses) and all(key in step.after and key not in stored_keys(step) for step in uses)


def _uses(step: Transition, key: str) -> bool:
    command = step.command
    return bool(command and step.reply and command.store == "redis" and mentions_key(command, key))
