"""Learn a worker's critical section from its serial runs.

Its *guarded* work is what it does only while it holds a lock. In this run, that is the request and
the write. The read happens on both sides, so it says nothing about a worker without the lock.

    GET report                  outside
    SET lock:report ... NX
    GET report                  under the lock
    GET API_URL/sales           under the lock, guarded
    SETEX report ...            under the lock, guarded
    EVAL <release>
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from locklab.engine.invariants.holdings import acquired_keys, held_keys, is_atomic, with_values
from locklab.engine.invariants.lock_work import (
    Activity,
    CommandReader,
    Work,
    names_in,
    shape_of,
    work_in_turn,
    work_of_event,
)
from locklab.engine.invariants.ownership import may_acquire, mentions_key
from locklab.engine.invariants.serial.net_changes import changed_locations, is_probe
from locklab.engine.invariants.serial.serializability import SoloRun
from locklab.engine.model.commands import READ_STEP_DONE, WRITE_STEP, Command
from locklab.engine.model.transitions import Transition

_BLIND_WRITES = {"SET", "SETEX", "PSETEX", "HSET", "INCR", "INCRBY", "HINCRBY", "LPUSH", "RPUSH"}


class Standing(NamedTuple):
    """Where one worker stands with the locks.

    Attributes:
        holds, had: the locks that it has acquired and not released, and all that it has acquired.
        refused: the lock that it last asked for in vain, unless it has got it since.
        timed_out: whether that request got no reply.
        other_key: what it may hold instead: a key that no serial run has, or a share of a lock.
        in_section: whether it has entered a marked section under a lock, and not left it.
        statement: the SQL statement that it is in the middle of, if that takes two steps.
    """

    holds: frozenset[str] = frozenset()
    had: frozenset[str] = frozenset()
    refused: str = ""
    timed_out: bool = False
    other_key: str = ""
    in_section: bool = False
    statement: Command | None = None


class Deed(NamedTuple):
    work: Work
    standing: Standing


class Observer(NamedTuple):
    """Follows a worker through the steps of a serial run or a schedule.

    Attributes:
        known: every key that a serial run creates.
        blank: the locks whose value is empty or 0; see `with_values`.
    """

    locks: frozenset[str] = frozenset()
    known: frozenset[str] = frozenset()
    blank: frozenset[str] = frozenset()
    reader: CommandReader = CommandReader()

    def follow(self, worker: str, own: Standing, step: Transition) -> tuple[Standing, list[Deed]]:
        """Return a worker's standing after a step, and what it did in that step."""
        deeds: list[Deed] = []
        if step.move.worker == worker and step.command:
            own = self._complete(own, step.command, step.reply, step, deeds)
            own = self._after_command(own, step.command, step)
        for turn in step.turns:
            if turn.worker == worker:
                if turn.unblocked:
                    own = self._complete(own, *turn.unblocked, step, deeds)
                for marker in (each for each in turn.events if each.name in ("enter", "leave")):
                    own = own._replace(in_section=marker.name == "enter" and bool(own.holds))
                deeds += (Deed(work, own) for work in work_in_turn(turn))
        return own, deeds

    def deeds_in(self, run: SoloRun) -> list[Deed]:
        own, deeds = Standing(), []
        for step in run.timeline or run.steps:
            own, new = self.follow(run.worker, own, with_values(step, self.blank))
            deeds += new
        return deeds

    def work_in(self, run: SoloRun) -> Counter[Work]:
        """A queue worker's run has no timeline, but its events include those after sleeps."""
        reported = Counter(filter(None, map(work_of_event, run.events)))
        return Counter(deed.work for deed in self.deeds_in(run)) | reported

    def _complete(
        self, own: Standing, command: Command, reply: object, step: Transition, deeds: list[Deed]
    ) -> Standing:
        if not isinstance(reply, bytes):
            return own
        if reply == READ_STEP_DONE:
            return own._replace(statement=command)
        if command.argvs == (WRITE_STEP,) and own.statement:
            command, own = own.statement, own._replace(statement=None)
        deeds += (Deed(work, own) for work in self.reader.work_in(command, reply, step))
        return own

    def _after_command(self, own: Standing, command: Command, step: Transition) -> Standing:
        if command.store != "redis" or is_probe(step):
            return own
        acquired, existing = acquired_keys(step), held_keys(step.after)
        if new := acquired & self.locks:
            refused = "" if shape_of(own.refused) in map(shape_of, new) else own.refused
            return Standing(own.holds | new, own.had | new, refused, other_key=own.other_key)
        asked = {key for key in self.locks - own.holds if asks_for(command, key, key in own.had)}
        shared = asked & existing & {key for key, _ in changed_locations(step)}
        if others := shared or (acquired - self.known if is_atomic(command) else ()):
            return own._replace(other_key=min(others))
        timed_out = step.move.is_fault or step.refused
        if busy := asked if timed_out else asked & existing:
            return own._replace(refused=min(busy), timed_out=timed_out)
        gone = {key for key in own.holds - existing if key in step.before}
        return own._replace(holds=own.holds - gone)


class Section:
    """What one worker does under its locks and outside them.

    Args:
        runs: its run alone, followed by its runs after each other worker.

    Attributes:
        under, outside: the deeds of these runs, in order.
        guards: for the shape of each work under a lock, the sets of locks that were held.
        allowed: for each shape, how often one run has it outside the locks.
        locked_alone: the shapes that its run alone has only under a lock.
        touched, read: the shapes of the tables and keys that it names, and that it reads.
    """

    def __init__(self, observer: Observer, runs: Sequence[SoloRun]) -> None:
        self.under: list[Deed] = []
        self.outside: list[Deed] = []
        self.allowed = Counter[str]()
        self.guards: dict[str, set[frozenset[str]]] = defaultdict(set)
        self.locked_alone: set[str] = set()
        self.touched: set[str] = set()
        self.read: set[str] = set()
        for run in runs:
            deeds = observer.deeds_in(run)
            if self.under and any(deed.standing.refused for deed in deeds):
                self._learn_end(deeds)
            else:
                self._learn(deeds, (step.command for step in run.steps if step.command))
            if run is runs[0]:
                self.locked_alone = {work.shape for work, _ in self.under} - self.allowed.keys()
        for work, standing in self.under:
            self.guards[work.shape].add(standing.holds)
        self.targets = {work.target for work, _ in self.under if work.is_lasting}

    def _learn(self, deeds: list[Deed], commands: Iterable[Command]) -> None:
        self.under += (deed for deed in deeds if deed.standing.holds)
        self._allow([deed for deed in deeds if not deed.standing.holds])
        self.touched.update(place_shape(work) for work, _ in deeds if work.place)
        for command in commands:
            self.touched |= names_in(command)
            if not _only_writes(command):
                self.read |= names_in(command)

    def _allow(self, deeds: list[Deed]) -> None:
        self.outside += deeds
        self.allowed |= Counter(work.shape for work, _ in deeds)

    def _learn_end(self, refused_run: list[Deed]) -> None:
        """A lock that is left to expire guards what a refused worker skips, if it skips work."""
        unlocked = {work.shape for work, standing in refused_run if not standing.holds}
        skipped = [deed for deed in self.under if deed.work.shape not in unlocked]
        repeated = [deed for deed in self.under if deed.work.shape in unlocked]
        if any(work.is_lasting for work, _ in skipped) or (
            skipped and all(work.is_routine for work, _ in repeated)
        ):
            self.under = skipped
            usual = {work.shape for work, _ in repeated}
            self.locked_alone -= usual
            self._allow([deed for deed in refused_run if deed.work.shape in usual])

    def is_guarded(self, work: Work) -> bool:
        return work.shape in self.guards and not self.allowed[work.shape]

    def is_also_outside(self, work: Work) -> bool:
        """Whether it does exactly this without a lock too, as with a check that it repeats."""
        return any(each.instance == work.instance for each, _ in self.outside)

    def resembles(self, work: Work) -> bool:
        """Whether a holder acts on the same target, or stores something in the same place."""
        writes = (each for each, _ in self.under if each.activity is Activity.WRITE)
        places = {place_shape(each) for each in writes if not each.is_deletion}
        return work.is_lasting and (work.target in self.targets or place_shape(work) in places)

    def lacks_lock(self, work: Work, standing: Standing) -> bool:
        """Whether the worker holds no lock, or was refused one that it needs beside the others."""
        usual = self.guards.get(work.shape, ())
        lacks_one = usual and not any(locks <= standing.holds for locks in usual)
        return not standing.holds or bool(standing.refused and lacks_one)

    def lock_of(self, work: Work) -> str:
        return min(key for keys in self.guards[work.shape] for key in keys)

    def work_under(self, key: str) -> list[Work]:
        """Return the work under this lock, or under one that differs only in an ID."""
        return [
            work
            for work, standing in self.under
            if shape_of(key) in map(shape_of, standing.holds)
            if not (work.uses_lock or (work.activity is Activity.READ and work.is_routine))
        ]

    def work_after(self, key: str) -> list[Work]:
        """Return the lasting work that follows the release, except for a framework's routine."""
        later = (work for work, standing in self.outside if key in standing.had - standing.holds)
        return [work for work in later if work.is_lasting and not work.is_routine]

    def visible_work(self, key: str) -> Iterator[Work]:
        """Yield the work by which one could tell that a worker has ignored this lock."""
        return (work for work in self.work_under(key) if work.is_lasting or self.is_guarded(work))


def asks_for(command: Command, key: str, has_released: bool) -> bool:
    """After the release, only another acquisition counts, and not a check that it worked."""
    return mentions_key(command, key) and (not has_released or may_acquire(command))


def place_shape(write: Work) -> str:
    """Return what `names_in` gives for the table or key of a write."""
    return write.target.partition(" ")[2]


def _only_writes(command: Command) -> bool:
    if command.statement:
        return command.name == "INSERT" and "select" not in command.statement.words
    return command.name in _BLIND_WRITES
