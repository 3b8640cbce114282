"""Extract the content of a timeline from a trace. `timeline` lays it out and draws it.

A timeline has one horizontal lane for each worker, lock and stored value. Lanes contain marks (a
worker's steps), writes, and spans (intervals such as a lease). Positions are step numbers, starting
at 1. timeline.js has a port of `Story`, which must give the same results.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace

from locklab.drawing import vocabulary
from locklab.drawing.accesses import DataAccess, data_accesses
from locklab.drawing.assignments import SqlEvent, connection_of, sql_events
from locklab.drawing.captions import describe_reply
from locklab.drawing.labels import (
    DEFAULT_LOCKS,
    Label,
    LockKeys,
    crash_label,
    shorten_tokens,
    step_label,
    step_result,
)
from locklab.drawing.row_locks import Interval, LockEvent, RowLocks, lock_events
from locklab.drawing.statements import wrote_rows
from locklab.drawing.vocabulary import DELETED_BY, ENDINGS, NO_TTL, NONE, PAUSE, TIMED, WAITS
from locklab.engine.model import resp
from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import REDIS_READS, RETURNED, SCRIPTS, Command, Ended, Waiting
from locklab.engine.model.contents import differences
from locklab.engine.model.formatting import duration
from locklab.engine.model.redis_calls import Action
from locklab.engine.model.store import Contents
from locklab.engine.model.trace import Step, Trace, describe_delay
from locklab.engine.model.transitions import Turn, key_of, qualified_key
from locklab.engine.search.state_space import Transition

#: Kinds of mark. REFUSED: rejected, or without effect. UNSENT: blocked, delayed or lost. WAKE: the
#: worker resumes without a command. CONTROL: transaction control. REMOVED: a deletion.
READ, WRITE, REFUSED, UNSENT, WAKE = "read", "write", "refused", "unsent", "wake"
CONTROL, REMOVED = "control", "removed"
START = 0  # the position before the first step

_READS = REDIS_READS | {"TIME", "PING", "WATCH", "UNWATCH", "SELECT", "FIND", "LIST"}
_TRANSACTION_CONTROL = {"BEGIN", "START", "COMMIT", "ROLLBACK", "SAVEPOINT"}


@dataclass(frozen=True, slots=True)
class Mark:
    """One step on a worker's lane.

    Attributes:
        at: the step number.
        kind: READ, WRITE, REFUSED, CONTROL, UNSENT or WAKE.
        fault: the kind of injected fault, if any.
        notes: the worker's own notes, and its outcome if it ended in this step.
        fencing_token: the fencing token that the worker was granted, if any.
        label, result: the short forms of `command` and `reply` that are drawn.
    """

    at: int
    kind: str
    fault: str
    command: str
    reply: str
    notes: tuple[str, ...]
    fencing_token: str
    label: Label = ()
    result: str = ""

    @property
    def exception(self) -> str:
        """The note about the exception that ended the worker in this step, or ""."""
        return next((note for note in self.notes if re.match("worker . raised ", note)), "")


@dataclass(frozen=True, slots=True)
class Span:
    """An interval between two steps. `end` is None if it lasts beyond the end of the trace.

    Attributes:
        workers: the names of its workers, concatenated, or "" if the setup created it.
        text: its label. For a lease, this is the holder, the TTL and the value.
        ending: why a lease ended, unless its owner released it.
    """

    start: int
    end: int | None
    workers: str
    text: str = ""
    ending: str = ""


@dataclass(frozen=True, slots=True)
class Write:
    """A command that would change a key: accepted or rejected.

    Attributes:
        fencing_token: its fencing token.
        rewritten: the columns, as "name value", that it set to the value they already had.
    """

    at: int
    worker: str
    accepted: bool
    before: str
    after: str
    fencing_token: str = ""
    rewritten: tuple[str, ...] = ()

    @property
    def kind(self) -> str:
        if not self.accepted:
            return REFUSED
        return REMOVED if self.before and not self.after else WRITE

    @property
    def changes(self) -> list[str]:
        """Describe the change as lines of text. For a database row, omit the old values."""
        if not self.accepted:
            return [vocabulary.REFUSED]
        if self.kind == REMOVED:
            return [vocabulary.DELETED if self.worker else NONE]
        if self.after.startswith(f"{self.before}, "):  # a list that has grown
            return [f"+ {self.after.removeprefix(f'{self.before}, ')}"]
        old, new = self.before.split(", "), self.after.split(", ")
        if len(old) == len(new) > 1:
            return [
                new_field if old_field != new_field else f"{new_field} again"
                for old_field, new_field in zip(old, new, strict=True)
                if old_field != new_field or new_field in self.rewritten
            ]
        if not self.before and len(new) > 1:
            return [vocabulary.CREATED, *new]
        return [f"{self.before or NONE} → {self.after or NONE}"]


@dataclass(frozen=True, slots=True)
class StepEffects:
    """What one step contributes to the lanes, independently of the other steps.

    The website embeds these records, and assembles them into a `Story` in the browser.

    Attributes:
        marks: (worker, mark) pairs.
        ended: the workers that ended in this step.
        sections: critical section events, as (worker, "enter", "leave" or "crash").
        wait_states: for each worker that ran, why it was idle before. See `_wait_state`.
        keys: the keys that were accessed or changed.
        sets: the keys that a SET command wrote.
        connection: the connection of the step's own command.
        sql: transaction boundaries and assignments.
        locks: what the step does to database locks.
        accesses: the data that it reads and writes.
    """

    marks: tuple[tuple[str, Mark], ...]
    ended: tuple[str, ...]
    sections: tuple[tuple[str, str], ...]
    wait_states: dict[str, str]
    keys: tuple[str, ...]
    sets: tuple[str, ...]
    connection: str
    sql: tuple[SqlEvent, ...]
    locks: tuple[LockEvent, ...] = ()
    accesses: tuple[DataAccess, ...] = ()


def step_effects(step: Step, locks: LockKeys = DEFAULT_LOCKS) -> StepEffects:
    turns, before, after = step.transition.turns, step.transition.before, step.transition.after
    changed = {key for side in differences(before, after) for key in side}
    keys = tuple(sorted(changed | _step_keys(step.transition)))
    return StepEffects(
        marks=tuple((worker, _labelled(mark, step, locks)) for worker, mark in _marks(step)),
        ended=tuple(turn.worker for turn in turns if turn.ended is not None),
        sections=tuple(_section_events(step.transition)),
        wait_states={turn.worker: _wait_state(step.transition, turn) for turn in turns},
        keys=keys,
        sets=tuple(key for key in keys if _sets_key(step.transition, key)),
        connection=connection_of(step.transition.command),
        sql=tuple(sql_events(step.transition)),
        locks=tuple(lock_events(step.transition)),
        accesses=tuple(data_accesses(step.transition)),
    )


class Story:
    """The events of a trace, grouped by lane.

    Args:
        lock: a glob pattern for the keys that are locks, besides those that the search has found.

    Attributes:
        marks, sections: each worker's marks and critical sections.
        ended: the step in which each worker ended.
        next_labels: the label of each unfinished worker's next step.
        idle: the spans in which each worker is paused or waiting.
        overlaps: the spans in which several workers are in the critical section.
        leases: for each lock key, the spans in which it exists.
        writes: the writes to each of the other keys.
        initial_values: the values of those keys before the first step, or "".
        row_locks, lock_waits: for each database lock, the spans in which it is held and awaited.
        accesses: every read and write, with its step number.
    """

    def __init__(self, trace: Trace, lock: str) -> None:
        self.trace = trace
        self.marks: dict[str, list[Mark]] = {worker: [] for worker in trace.worker_names}
        self.sections: dict[str, list[Span]] = {worker: [] for worker in trace.worker_names}
        self.ended: dict[str, int] = {}
        self.overlaps: list[Span] = []
        locks = LockKeys(lock, trace.lock_keys)
        self.effects = [step_effects(step, locks) for step in trace.steps]
        contents = trace.steps[-1].transition.after if trace.steps else trace.start
        self.next_labels = {
            worker: step_label(pending, "", contents, locks)
            for worker, pending in trace.pending.items()
            if not isinstance(pending, Ended)
        }
        for number, effects in enumerate(self.effects, 1):
            for worker, mark in effects.marks:
                if mark.fault == moves.LATE_REQUEST:
                    _relabel_as_delayed(self.marks[worker], mark.command)
                self.marks[worker].append(mark)
            self.ended.update(dict.fromkeys(effects.ended, number))
        self._find_critical_sections()
        self.idle = {worker: list(self._idle(worker)) for worker in trace.worker_names}
        keys = self._keys()
        self.leases = {key: list(self._leases(key)) for key in keys if key in locks}
        self.writes = {
            key: list(filter(None, (write_to(step, key) for step in trace.steps)))
            for key in keys
            if key not in locks
        }
        for step, assignment in self._committed_assignments():
            if assignment.key not in locks:
                self._add_if_unchanged(step, assignment)
        self.initial_values = {key: _text(trace.start, key) for key in self.writes}
        database = RowLocks((effects.locks, effects.ended) for effects in self.effects)
        self.row_locks, self.lock_waits = _by_key(database.held), _by_key(database.waits)
        self.accesses = [
            (number, access)
            for number, effects in enumerate(self.effects, 1)
            for access in effects.accesses
        ]

    def _committed_assignments(self) -> Iterator[tuple[Step, SqlEvent]]:
        """Each assignment, with the step in which its own connection commits it."""
        transactions: dict[str, list[SqlEvent]] = {}
        events = (
            (step, event)
            for step in self.trace.steps
            for event in self.effects[step.number - 1].sql
        )
        for step, event in events:
            pending = transactions.get(event.connection)
            same_connection = event.connection == self.effects[step.number - 1].connection
            if event.action == "begin":
                transactions[event.connection] = []
            elif pending is None:
                if event.action == "set" and same_connection:
                    yield step, event
            elif event.action == "set":
                pending.append(event)
            elif event.action == "discard":
                pending.clear()
            else:
                del transactions[event.connection]
                if event.action == "commit" and same_connection:
                    yield from ((step, assignment) for assignment in pending)

    def _add_if_unchanged(self, step: Step, assignment: SqlEvent) -> None:
        key, field = assignment.key, f"{assignment.column} {assignment.value}"
        before, after = _text(step.transition.before, key), _text(step.transition.after, key)
        if all(text == assignment.value or field in text.split(", ") for text in (before, after)):
            writes = {write.at: write for write in self.writes.get(key, [])}
            unchanged = Write(step.number, step.move.worker or "", True, before, after)
            write = writes.get(step.number, unchanged)
            writes[step.number] = replace(write, rewritten=(*write.rewritten, field))
            self.writes[key] = [writes[at] for at in sorted(writes)]

    def _find_critical_sections(self) -> None:
        inside: dict[str, int] = {}
        since = START
        for number, effects in enumerate(self.effects, 1):
            before = tuple(inside)
            for worker, name in effects.sections:
                if name == "enter":
                    inside[worker] = number
                elif name == "leave" or worker in inside:
                    # A section with no "enter" event began before the first step.
                    start = inside.pop(worker, START)
                    self.sections[worker].append(Span(start, number, worker))
            if tuple(inside) != before:
                self._record_overlap(before, since, number)
                since = number
        for worker, start in inside.items():
            self.sections[worker].append(Span(start, None, worker))
        self._record_overlap(tuple(inside), since, None)

    def _record_overlap(self, workers: tuple[str, ...], start: int, end: int | None) -> None:
        if len(workers) > 1:
            self.overlaps.append(Span(start, end, "".join(sorted(workers))))

    def _idle(self, worker: str) -> Iterator[Span]:
        """The intervals between a worker's turns in which it is waiting or paused.

        A worker is paused if time passes although it could run. The pause lasts until it runs.
        """
        start, time_passed = START, False
        for step, effects in zip(self.trace.steps, self.effects, strict=True):
            state = effects.wait_states.get(worker)
            if state is None:
                time_passed |= step.move.kind == moves.TIME
                continue
            if start and (state in (WAITS, TIMED) or (state == PAUSE and time_passed)):
                yield Span(start, step.number, worker, state)
            start, time_passed = step.number, False
        pending = self.trace.pending[worker]
        if start and isinstance(pending, Waiting):
            yield Span(start, None, worker, vocabulary.WORKS if pending.why == "works" else WAITS)
        elif start and isinstance(pending, Command) and time_passed:
            yield Span(start, None, worker, PAUSE)

    def _keys(self) -> list[str]:
        """The keys that the workers touch or change, in order of appearance."""
        keys = dict.fromkeys(key for effects in self.effects for key in effects.keys)
        for pending in self.trace.pending.values():
            if isinstance(pending, Command):
                keys.update(dict.fromkeys(sorted(command_keys(pending))))
        return list(keys)

    def _leases(self, key: str) -> Iterator[Span]:
        """Yield a span for each period in which the lock's owner, value and expiry are constant."""
        current, since, owner, text = self.trace.start.get(key), START, "", ""
        if current is not None:
            text = current.text
        for step, effects in zip(self.trace.steps, self.effects, strict=True):
            after, sets = step.transition.after.get(key), key in effects.sets
            if after == current and not (sets and step.move.worker != owner):
                continue
            if current is not None:
                ending = _lease_end_label(step, owner) if after is None else ""
                yield Span(since, step.number, owner, text, ending)
            if after is not None:
                if current is None or after.value != current.value or sets:
                    owner = step.move.worker or ""
                expires_at_ms = after.expires_at_ms
                ttl = NO_TTL if expires_at_ms is None else duration(expires_at_ms - step.at_ms)
                holder = f"held by {owner}" if owner else "held"
                text = f"{holder} · {ttl} · {shorten_tokens(after.text)}"
            current, since = after, step.number
        if current is not None:
            yield Span(since, None, owner, text)


def _by_key(intervals: list[Interval]) -> dict[str, list[Span]]:
    spans: dict[str, list[Span]] = {}
    for key, worker, start, end in intervals:
        spans.setdefault(key, []).append(Span(start, end, worker))
    return spans


def _text(contents: Contents, key: str) -> str:
    """A value as text, or "" if there is none. A row with only key columns has no text itself."""
    return (contents[key].text or vocabulary.EXISTS) if key in contents else ""


def _relabel_as_delayed(marks: list[Mark], command: str) -> None:
    """Correct the label of the latest lost request for `command`, because it has now arrived."""
    for index, mark in reversed(list(enumerate(marks))):
        lost = mark.fault == moves.LOST_REQUEST and mark.reply != vocabulary.DELAYED
        if lost and mark.command == command:
            marks[index] = replace(mark, reply=vocabulary.DELAYED, result=vocabulary.DELAYED)
            return


def _marks(step: Step) -> Iterator[tuple[str, Mark]]:
    if step.move.kind == moves.LATE_REQUEST:  # no worker resumes, and the reply is discarded
        yield (
            step.move.worker or "",
            Mark(step.number, UNSENT, step.move.kind, step.command, "", ("arrives late",), ""),
        )
    for turn in step.transition.turns:
        own = turn.worker == step.move.worker
        reported = (event for event in turn.events if not event.output)
        notes = [str(event["text"]) for event in reported if event.name == "note"]
        if step.move.kind == moves.LATE_START:
            own, notes = False, [describe_delay(step.transition), *notes]
        if turn.ended is not None and step.move.kind != moves.CRASH:
            notes += _outcome_notes(turn.worker, turn.ended)
        tokens = [str(event["number"]) for event in turn.events if event.name == "granted"]
        command, reply = (step.command, _own_reply(step)) if own else ("", "")
        kind = kind_of(step.transition) if own else WAKE
        if not own and turn.unblocked and isinstance(turn.unblocked.reply, bytes):
            blocked, received = turn.unblocked.command, turn.unblocked.reply
            command, reply = "(resumes)", describe_reply(blocked, received, step.transition)
            text = resp.show(received)
            had_effect = text not in ("(nil)", "0") or wrote_rows(received)
            kind = _kind(blocked, text, had_effect)
        yield (
            turn.worker,
            Mark(
                step.number,
                kind,
                step.move.kind if own else "",
                command,
                reply,
                tuple(notes),
                "".join(tokens),
            ),
        )


def _labelled(mark: Mark, step: Step, locks: LockKeys) -> Mark:
    command, label = step.transition.command, Label()
    if command is not None and mark.command == step.command:
        label = step_label(command, mark.reply, step.transition.before, locks)
    elif mark.command:
        label = ((mark.command, "label"),)
    if mark.fault == moves.CRASH:
        return replace(mark, label=crash_label(label))
    return replace(mark, label=label, result=step_result(label, mark.reply))


def _outcome_notes(worker: str, ended: Ended) -> list[str]:
    """The end of the lifeline already shows that a worker returned, so only its value is news."""
    if ended.how == RETURNED:
        return [] if ended.value is None else [f"{worker} {ended}"]
    return [f"worker {worker} {ended}"]


def _own_reply(step: Step) -> str:
    command, reply = step.transition.command, step.transition.reply
    if command is None or reply is None or step.move.kind != moves.RUN:
        return step.reply
    return describe_reply(command, reply, step.transition)


def _wait_state(transition: Transition, turn: Turn) -> str:
    """Whether the worker was blocked (WAITS), on a timer (TIMED) or could have run (PAUSE)."""
    if turn.unblocked:
        return WAITS
    if transition.move.kind == moves.TIME:
        return TIMED
    if transition.move.kind == moves.LATE_START:
        return "" if transition.turns[0].is_first else PAUSE
    return WAITS if transition.command is None else PAUSE


def kind_of(transition: Transition) -> str:
    """Whether a command read, wrote, was rejected, or never reached the server."""
    if transition.command is None or transition.reply is None:
        return UNSENT
    kind = _kind(transition.command, resp.show(transition.reply), accepted(transition))
    is_refused_script = transition.command.script and kind == REFUSED
    return READ if transition.only_reads and not is_refused_script else kind


def _kind(command: Command, reply: str, had_effect: bool) -> str:
    if reply.startswith("(error)"):
        return REFUSED
    if command.name in _READS:
        return READ
    if command.name in _TRANSACTION_CONTROL:
        return CONTROL
    return WRITE if had_effect else REFUSED


def accepted(transition: Transition) -> bool:
    """Whether the server did what a writing command asked for."""
    if transition.reply is None or transition.command is None:
        return False
    if transition.before != transition.after:
        return True
    if transition.command.name == "SEND":  # a service also confirms a duplicate that it ignores
        return False
    if transition.command.statement and wrote_rows(transition.reply):
        return True
    if any(access.action.writes for access in transition.accesses):
        return True
    if transition.calls and not transition.command.script:  # A script may succeed without writing.
        return False
    reply = resp.show(transition.reply)
    return reply not in ("(nil)", "0") and not reply.startswith("(error)")


def _section_events(transition: Transition) -> Iterator[tuple[str, str]]:
    for turn in transition.turns:
        for event in turn.events:
            if event.name in ("enter", "leave"):
                yield turn.worker, event.name
        if transition.move.kind == moves.CRASH:
            yield turn.worker, "crash"


def command_keys(command: Command | None) -> set[str]:
    """Return a Redis command's keys: the KEYS of a script, otherwise the first argument."""
    if command is None or command.store != "redis":
        return set()
    keys: set[str] = set()
    for argv in command.argvs:
        if argv[0].decode("latin-1").upper() in SCRIPTS and argv[2].isdigit():
            keys.update(qualified_key(command, key) for key in argv[3 : 3 + int(argv[2])])
        elif len(argv) > 1 and argv[0].upper() not in (b"PING", b"MULTI", b"EXEC"):
            keys.add(key_of(command, argv))
    return keys


def _step_keys(transition: Transition) -> set[str]:
    written = {access.key for access in transition.accesses if access.action.writes}
    return command_keys(transition.command) | written


def _sets_key(transition: Transition, key: str) -> bool:
    return key in transition.after and any(
        access[:3] in ((Action.OVERWRITE, key, ""), (Action.CLAIM, key, ""))
        for access in transition.accesses
    )


def _lease_end_label(step: Step, owner: str) -> str:
    if step.move.kind in ENDINGS:
        return ENDINGS[step.move.kind]
    return f"{DELETED_BY} {step.move.worker}" if step.move.worker != owner else ""


def write_to(step: Step, key: str) -> Write | None:
    """Return the step's write to `key`, accepted or rejected, or None if it attempted none."""
    transition, worker = step.transition, step.move.worker or ""
    # A row's key begins with the name of its resource.
    tokens = {
        event.name: str(event["number"])
        for turn in transition.turns
        for event in turn.events
        if event.name in ("accepted", "refused")
        and "resource" in dict(event.details)
        and str(event["resource"]) in (key, key.partition(".")[0])
    }
    token = "".join(tokens.values())
    before, after = _text(transition.before, key), _text(transition.after, key)
    if before != after:
        return Write(step.number, worker, True, before, after, token)
    if "refused" in tokens:
        return Write(step.number, worker, False, before, after, token)
    if (
        key in _step_keys(transition)
        and transition.reply is not None
        and kind_of(transition) != READ
    ):
        return Write(step.number, worker, accepted(transition), before, after, token)
    return None
