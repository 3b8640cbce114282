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

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from locklab.engine.invariants.locks.leases import (
    Change,
    LeaseEvent,
    Leases,
    LockKeys,
    OwnLeases,
    advance,
    created_keys,
    is_atomic,
)
from locklab.engine.invariants.locks.work import (
    Activity,
    CommandReader,
    Work,
    key_name,
    names_in,
    shape_of,
    stored_keys,
    work_in_turn,
    work_of_event,
)
from locklab.engine.invariants.serial.net_changes import is_probe
from locklab.engine.invariants.serial.serializability import SoloRun
from locklab.engine.model.commands import READ_STEP_DONE, WRITE_STEP, Command
from locklab.engine.model.transitions import Transition

_SETS = {"SET", "SETEX", "PSETEX"}
_BLIND_WRITES = {*_SETS, "HSET", "INCR", "INCRBY", "HINCRBY", "LPUSH", "RPUSH"}


class Context(NamedTuple):
    """The circumstances in which a worker acts.

    Attributes:
        has_other_key: whether it has a key that no serial run has, or a share of a lock.
        is_marked: whether it has passed an `enter` marker under a lock, and no `leave` since.
        statement: the SQL statement that it is in the middle of, if that takes two steps.
    """

    leases: OwnLeases = OwnLeases()
    has_other_key: bool = False
    is_marked: bool = False
    statement: Command | None = None


class Action(NamedTuple):
    work: Work
    context: Context

    @property
    def leases(self) -> OwnLeases:
        return self.context.leases


class Observer(NamedTuple):
    """Pairs a worker's work with the leases that it has at that moment.

    Attributes:
        known: every key that a serial run creates.
    """

    keys: LockKeys = LockKeys()
    known: frozenset[str] = frozenset()
    reader: CommandReader = CommandReader()

    def follow(
        self,
        worker: str,
        context: Context,
        step: Transition,
        leases: Leases,
        events: Iterable[LeaseEvent],
    ) -> tuple[Context, list[Action]]:
        """Return the context after a step, and its actions. `advance` gives the last arguments."""
        actions: list[Action] = []
        if step.move.worker == worker and step.command:
            context, actions = self._complete(context, step.command, step.reply, step)
            own, names = leases.of(worker), self.keys.names
            context = context._replace(
                leases=own._replace(holds=own.holds & names, had=own.had & names),
                has_other_key=context.has_other_key or self._takes_other_key(step, events),
            )
        for turn in step.turns:
            if turn.worker != worker:
                continue
            if turn.unblocked:
                context, completed = self._complete(context, *turn.unblocked, step)
                actions += completed
            for event in turn.events:
                if event.name in ("enter", "leave"):
                    is_marked = event.name == "enter" and bool(context.leases.holds)
                    context = context._replace(is_marked=is_marked)
            actions += (Action(work, context) for work in work_in_turn(turn))
        return context, actions

    def walk(self, run: SoloRun) -> Iterator[tuple[list[LeaseEvent], list[Action]]]:
        """Yield what happens in each step of a serial run."""
        leases, context = Leases(), Context()
        for step in run.timeline or run.steps:
            leases, events = advance(leases, step, self.keys)
            context, actions = self.follow(run.worker, context, step, leases, events)
            yield events, actions

    def actions_in(self, run: SoloRun) -> list[Action]:
        return [action for _, actions in self.walk(run) for action in actions]

    def work_in(self, run: SoloRun) -> Counter[Work]:
        """A queue worker's run has no timeline, but its events include those after sleeps."""
        reported = Counter(filter(None, map(work_of_event, run.events)))
        return Counter(action.work for action in self.actions_in(run)) | reported

    def _complete(
        self, context: Context, command: Command, reply: object, step: Transition
    ) -> tuple[Context, list[Action]]:
        if not isinstance(reply, bytes):
            return context, []
        if reply == READ_STEP_DONE:
            return context._replace(statement=command), []
        if command.argvs == (WRITE_STEP,) and context.statement:
            command, context = context.statement, context._replace(statement=None)
        done = self.reader.work_in(command, reply, step)
        return context, [Action(work, context) for work in done]

    def _takes_other_key(self, step: Transition, events: Iterable[LeaseEvent]) -> bool:
        changes = {event.change for event in events if event.key in self.keys.names}
        if Change.ACQUIRED in changes or not step.command or step.command.store != "redis":
            return False
        is_new = is_atomic(step.command) and bool(created_keys(step) - self.known)
        return Change.JOINED in changes or (is_new and not is_probe(step))


class CriticalSection:
    """What one worker does under its locks and outside them.

    Args:
        runs: its run alone, followed by its runs after each other worker.

    Attributes:
        under, outside: the actions of these runs, in order.
        unclear: those of a refused run that are outside only because of their data's name.
        guards: for the shape of each work under a lock, the sets of locks that were held.
        allowed: for each shape, how often one run has it outside the locks.
        locked_alone: the shapes that its run alone has only under a lock.
        touched, read: the shapes of the tables and keys that it names, and that it reads.
        stored: the shapes of those in which it stores something under a lock.
        copies: the shapes of the keys that it sets to the value of an entry that it checks twice.
    """

    def __init__(self, observer: Observer, runs: Sequence[SoloRun]) -> None:
        self.under: list[Action] = []
        self.outside: list[Action] = []
        self.unclear: list[Action] = []
        self.allowed = Counter[str]()
        self.guards: dict[str, set[frozenset[str]]] = defaultdict(set)
        self.locked_alone: set[str] = set()
        self.touched: set[str] = set()
        self.read: set[str] = set()
        for run in runs:
            actions = observer.actions_in(run)
            if self.under and any(
                each.leases.refused and not each.leases.holds for each in actions
            ):
                self._learn_end(actions)
            else:
                self._learn(actions, (step.command for step in run.steps if step.command))
            if run is runs[0]:
                self.locked_alone = {work.shape for work, _ in self.under} - self.allowed.keys()
        for action in self.under:
            self.guards[action.work.shape].add(action.leases.holds)
        self.keys = {key for action in self.under for key in action.leases.holds}
        self.targets = {work.target for work, _ in self.under if work.is_lasting}
        writes = (each for each, _ in self.under if each.activity is Activity.WRITE)
        self.stored = {each.data for each in writes if not each.is_deletion}
        self._checked = _read_by(self.under)
        self.copies = set(self._copies_in(runs[0])) if runs else set()

    def _copies_in(self, run: SoloRun) -> Iterator[str]:
        """The entry is the first of the holder's keys that it misses before the lock."""
        reads = (w for w, c in self.outside if w.activity is Activity.READ and not c.leases.had)
        entry = next((w.data for w in reads if w.is_routine and w.data in self.stored), None)
        if entry not in self._checked:
            return
        values = defaultdict(list)
        for step in run.steps:
            if step.command and step.command.name in _SETS and not is_atomic(step.command):
                for key in filter(step.after.__contains__, stored_keys(step)):
                    values[shape_of(key_name(key))].append(step.after[key].value)
        yield from (name for name in values if name != entry and values[name] == values.get(entry))

    def _learn(self, actions: list[Action], commands: Iterable[Command]) -> None:
        self.under += (each for each in actions if each.leases.holds)
        self._allow([each for each in actions if not each.leases.holds])
        self.touched.update(work.data for work, _ in actions if work.place)
        for command in commands:
            self.touched |= names_in(command)
            if not _only_writes(command):
                self.read |= names_in(command)

    def _allow(self, actions: list[Action]) -> None:
        self.outside += actions
        self.allowed |= Counter(work.shape for work, _ in actions)

    def _learn_end(self, refused_run: list[Action]) -> None:
        """A lock that is left to expire guards what a refused worker skips, if it skips work.

        No release marks the end of this section, so the run alone has both commands under the lock.
        The run of a refused worker shows that the count is outside:

            if redis.set("cooldown", 1, nx=True, ex=60):
                redis.set("report", build())
            redis.incr("visits")
        """
        unlocked = {each.work.shape for each in refused_run if not each.leases.holds}
        skipped = [each for each in self.under if each.work.shape not in unlocked]
        repeated = [each for each in self.under if each.work.shape in unlocked]
        if not any(work.is_lasting for work, _ in skipped):
            if not (skipped and all(work.is_routine for work, _ in repeated)):
                return
            self.unclear += (each for each in repeated if each.work.is_change)
        self.under = skipped
        usual = {work.shape for work, _ in repeated}
        self.locked_alone -= usual
        self._allow([each for each in refused_run if each.work.shape in usual])

    def is_guarded(self, work: Work) -> bool:
        return work.shape in self.guards and not self.allowed[work.shape]

    def is_also_outside(self, work: Work) -> bool:
        """Whether it does exactly this without a lock too, as with a check that it repeats."""
        return any(each.instance == work.instance for each, _ in self.outside)

    def resembles(self, work: Work) -> bool:
        """Whether a holder acts on the same target, or stores something in the same place."""
        return work.is_lasting and (work.target in self.targets or work.data in self.stored)

    def lacks_lock(self, action: Action) -> bool:
        """Whether the worker holds no lock, or was refused one that it needs beside the others."""
        usual, own = self.guards.get(action.work.shape, ()), action.leases
        lacks_one = usual and not any(locks <= own.holds for locks in usual)
        return not own.holds or bool(own.refused and lacks_one)

    def locks_of(self, work: Work) -> set[str]:
        return {key for keys in self.guards.get(work.shape, ()) for key in keys}

    def always_held_for(self, work: Work) -> frozenset[str]:
        """Return the locks without which it never does exactly this work."""
        actions = (*self.under, *self.outside)
        held = [each.leases.holds for each in actions if each.work.instance == work.instance]
        return frozenset.intersection(*held) if held else frozenset()

    def work_under(self, key: str) -> list[Work]:
        """Return the work under this lock, or under one that differs only in an ID."""
        return [
            work
            for work, context in self.under
            if shape_of(key) in map(shape_of, context.leases.holds)
            if not (work.uses_lock or (work.activity is Activity.READ and work.is_routine))
        ]

    def work_after(self, key: str) -> list[Work]:
        """Return the changes that follow the release, except for a framework's routine.

        A write is never routine if the holder has read that data under the lock.
        """
        return [
            work
            for work, context in self.outside
            if key in context.leases.had and work.is_change
            if not work.is_routine or work.data in self._checked
        ]

    def visible_work(self, key: str) -> Iterator[Work]:
        """Yield the work by which one could tell that a worker has ignored this lock."""
        return (work for work in self.work_under(key) if work.is_lasting or self.is_guarded(work))

    @property
    def lacks_second_check(self) -> bool:
        """Whether the holder changes data that it has read only before the lock."""
        stale = _read_by(each for each in self.outside if not each.leases.had) - self._checked
        return any(work.is_change and work.data in stale for work, _ in self.under)


def _read_by(actions: Iterable[Action]) -> set[str]:
    reads = (work for work, _ in actions if work.activity is Activity.READ)
    return {name for work in reads for name in work.data.split(" and ")}


def _only_writes(command: Command) -> bool:
    if command.statement:
        return command.name == "INSERT" and "select" not in command.statement.words
    return command.name in _BLIND_WRITES
