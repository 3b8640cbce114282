"""Turn the transitions of one execution into a trace that the user can read.

A trace has one row per step, with the command, its reply and any side effects. It uses only virtual
time, so its text is the same on every machine.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from itertools import zip_longest
from pathlib import Path

from locklab.engine.model import resp
from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import (
    CRASHED,
    DOWN,
    IDLE_END,
    WRITE_STEP,
    Command,
    Ended,
    Pending,
)
from locklab.engine.model.contents import differences, removed_names
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.formatting import clock_time, fill, shortened, table, wrapped
from locklab.engine.model.redaction import without_secrets
from locklab.engine.model.schedule import Move, Schedule, thread_name
from locklab.engine.model.secret_values import without_known_secrets
from locklab.engine.model.store import Contents
from locklab.engine.model.timestamps import EPOCH_S
from locklab.engine.model.transitions import Transition, Turn
from locklab.engine.model.verdict import Doubt
from locklab.engine.model.violations import Violation
from locklab.engine.model.writing import write_atomically


@dataclass(frozen=True, slots=True)
class Step:
    """One executed step of a schedule.

    Attributes:
        number: the 1-based position in the trace.
        at_ms: the virtual time after the step.
        command: the formatted command, even if it was lost or never sent.
        reply: the formatted reply, or the reason why there was none.
        notes: side effects, such as expired keys, critical section events and worker exits.
        transition: the underlying data, which diagrams use.
    """

    number: int
    move: Move
    at_ms: int
    command: str
    reply: str
    notes: tuple[str, ...]
    transition: Transition = field(compare=False, repr=False)

    def redacted(self) -> Step:
        command, reply, *notes = map(without_secrets, (self.command, self.reply, *self.notes))
        return replace(self, command=command, reply=reply, notes=tuple(notes))

    @property
    def spoken(self) -> str:
        """A prose description of the step."""
        actor, kind = self.move.worker, self.move.kind
        if kind == moves.TIME:
            description = f"time passes to {clock_time(self.at_ms)}"
            return f"{description} ({self.notes[0]})" if self.notes else description
        if kind in moves.SERVER_FAULTS:
            return self.command.strip("()")
        actor = str(Move(moves.RUN, actor, self.move.thread))
        if kind == moves.LATE_START:
            return f"{actor} {describe_delay(self.transition)}"
        if kind == moves.CRASH:
            if self.command:
                command = self.transition.command
                store = command.store if command else ""
                is_sql = command and (command.statement or command.argvs == (WRITE_STEP,))
                noun = "database" if is_sql else "service"
                where = "Redis" if store == "redis" else f"the {noun} {store}"
                return f"{actor} crashes before {self.command}, which never reaches {where}"
            return f"{actor} crashes while waiting"
        if self.transition.command is None:
            return f"the reply reaches {actor}"
        if self.transition.refused:
            return f"{actor}'s {self.command} cannot reach the server"
        descriptions = {
            moves.RUN: f"{actor} runs {self.command}",
            moves.LATE_REPLY: f"{actor} runs {self.command}, and the reply is delayed",
            moves.LATE_REQUEST: f"{actor}'s delayed {self.command} finally arrives",
            moves.LOST_REPLY: f"{actor} runs {self.command}, and the reply is lost",
            moves.LOST_REQUEST: f"{actor}'s {self.command} does not arrive",
        }
        return descriptions[kind]


@dataclass(frozen=True)
class Trace:
    """The record of one execution.

    Attributes:
        worker: the name of the worker function.
        worker_names: the workers' names in the schedule: A, B and so on.
        steps: the executed steps, in order.
        pending: each worker's pending operation after the last step.
        broken: the description of the invariant violation, or None.
        broken_at: the number of the violating step (0 for the initial state), or None.
        rule: the invariant's name, or None if nothing was checked.
        call: Python code that replays the trace.
        complete: whether every worker has finished or is stuck.
        start: the initial contents of the stores.
        start_time_s: the Unix time at which the virtual clock started.
        doubt: why `replay` could neither accept nor reject the final state, or None.
        early_output: the worker and the text of each `print` before that worker's first command.
        serial_runs: the steps of each serial order, if the invariants have run any.
        added_deadlines: the times to which the search let the clock advance unasked, in ms.
        lock_keys: the keys that `correct_lock` has recognized as locks.
        is_redacted: whether text that is derived from the underlying data must hide secrets.
        undefined_names: the names in `call` that the user's code has not defined or imported.
        checks_lock: whether `correct_lock` is among the invariants.
    """

    worker: str
    worker_names: tuple[str, ...]
    steps: tuple[Step, ...]
    pending: Mapping[str, Pending]
    broken: str | None
    broken_at: int | None
    rule: str | None
    call: str
    complete: bool
    start: Contents = field(compare=False, repr=False)
    start_time_s: int = EPOCH_S
    doubt: Doubt | None = field(default=None, compare=False)
    early_output: tuple[tuple[str, str], ...] = field(default=(), compare=False)
    serial_runs: Mapping[tuple[str, ...], tuple[Transition, ...]] = field(
        default_factory=dict, compare=False, repr=False
    )
    added_deadlines: tuple[int, ...] = ()
    lock_keys: frozenset[str] = frozenset()
    is_redacted: bool = False
    undefined_names: frozenset[str] = field(default=frozenset(), compare=False)
    checks_lock: bool = field(default=False, compare=False)

    @property
    def violation(self) -> Violation:
        """The facts behind `broken`. There are none if nothing was violated."""
        return Violation.of(self.broken, self.rule)

    @property
    def output(self) -> str:
        """What the Python workers printed, with a line for each call of `print`."""
        lines = self._early_output_lines()
        for step in self.steps:
            for turn in step.transition.turns:
                prefix = f"{turn.worker} printed after step {step.number}"
                lines += [f"{prefix}: {event['text']}" for event in turn.events if event.printed]
        return "\n".join(lines)

    def _early_output_lines(self) -> list[str]:
        return [f"{worker} printed at its start: {text}" for worker, text in self.early_output]

    @property
    def schedule(self) -> Schedule:
        return Schedule(step.move for step in self.steps)

    @property
    def spoken(self) -> str:
        """A prose description of all steps, on one line."""
        return "; ".join(step.spoken for step in self.steps) + "."

    @property
    def about_to(self) -> str:
        """The pending operations of the unfinished workers, on one line."""
        text = " · ".join(
            f"{worker} {'will run: ' if isinstance(pending, Command) else ''}{pending}"
            for worker, pending in self.pending.items()
            if not isinstance(pending, Ended)
        )
        return without_secrets(text) if self.is_redacted else without_known_secrets(text)

    def redacted(self) -> Trace:
        """Return a copy for a report, with no secrets in its text. Its `call` still runs."""
        return replace(
            self,
            worker=without_secrets(self.worker),
            steps=tuple(step.redacted() for step in self.steps),
            broken=self.broken and without_secrets(self.broken),
            rule=self.rule and without_secrets(self.rule),
            early_output=tuple((name, without_secrets(text)) for name, text in self.early_output),
            is_redacted=True,
        )

    @property
    def steps_text(self) -> str:
        """The table of steps and the pending commands, without the verdict."""
        lines = self._early_output_lines()
        lines += _format_table(
            [
                ("#", "step", "time", "command", "reply", ""),
                *(
                    (
                        str(step.number),
                        str(step.move),
                        clock_time(step.at_ms),
                        *map(
                            without_known_secrets, (step.command, step.reply, "; ".join(step.notes))
                        ),
                    )
                    for step in self.steps
                ),
            ]
        )
        if self.about_to:
            lines.append(fill(self.about_to))
        return "\n".join(lines)

    def __str__(self) -> str:
        lines = [self.steps_text]
        if self.broken is not None:
            earlier = self.broken_at != len(self.steps)
            where = f" at step {self.broken_at}" if earlier else ""
            lines.append(fill(without_known_secrets(f"Invariant violated{where}: {self.broken}.")))
        return "\n".join(lines)

    __repr__ = __str__

    def save(self, path: str | Path) -> Path:
        """Save the trace as SVG, HTML or Markdown, depending on the file extension."""
        path = Path(path)
        render = RENDERERS.get(path.suffix)
        if render is None:
            extensions = ", ".join(sorted(RENDERERS))
            raise LabkitError(f'"{path.name}": unknown file extension. Use one of {extensions}.')
        write_atomically(path, render(self.redacted()))
        return path


#: The width of a trace, the last column at which notes may start, the width reserved for replies,
#: and the approximate number of lines after which a command or reply is abbreviated.
_WIDTH, _NOTES_COLUMN, _REPLY_WIDTH, _MAX_CELL_LINES = 96, 74, 24, 8


def _format_table(rows: list[tuple[str, ...]]) -> list[str]:
    """Format rows as a table, wrapping long commands, replies and notes."""
    *fixed_widths, command_width, reply_width, _ = [
        max(map(len, column)) for column in zip(*rows, strict=True)
    ]
    gaps = 2 * (len(fixed_widths) + 2)  # two spaces after each column except the notes
    available = _NOTES_COLUMN - sum(fixed_widths) - gaps
    reply_width = min(reply_width, max(_REPLY_WIDTH, available - command_width))
    command_width = min(command_width, available - reply_width)
    notes_width = max(
        _WIDTH - sum(fixed_widths) - command_width - reply_width - gaps,
        _WIDTH - _NOTES_COLUMN,
    )
    lines: list[tuple[str, ...]] = []
    for *cells, command_text, reply_text, note in rows:
        for parts in zip_longest(
            wrapped(shortened(command_text, _MAX_CELL_LINES * command_width), command_width),
            _wrap_reply(reply_text, reply_width),
            wrapped(note, notes_width),
            fillvalue="",
        ):
            lines.append((*cells, *parts))
            cells = [""] * len(cells)
    return table(lines)


def _wrap_reply(text: str, width: int) -> list[str]:
    """Wrap a reply. Long words are split, not abbreviated, so constraint names stay complete."""
    if len(text) <= width:
        return [text]
    # Break at a space if possible, otherwise after an underscore, otherwise anywhere.
    line = rf"(?=\S)(?:.{{1,{width}}}(?!\S)|.{{1,{width - 1}}}_|.{{1,{width}}})"
    return re.findall(line, shortened(text, _MAX_CELL_LINES * width))


#: The renderer for each file extension. Higher layers register theirs here.
RENDERERS: dict[str, Callable[[Trace], str]] = {}


def step_of(number: int, transition: Transition) -> Step:
    """Format a transition as step `number` of a trace."""
    command = str(transition.command or "")
    if transition.move.kind == moves.TIME:
        command = f"(time passes to {clock_time(transition.at_ms)})"
    elif transition.move.kind in moves.SERVER_FAULTS:
        command = f"({_describe_server_fault(transition)})"
    elif transition.move.kind == moves.LATE_START:
        command = f"({describe_delay(transition)})"
    elif transition.move.kind == moves.RUN and transition.command is None:
        command = "(the reply arrives)"
    return Step(
        number,
        transition.move,
        transition.at_ms,
        command,
        _format_reply(transition),
        tuple(_step_notes(transition)),
        transition,
    )


def describe_delay(transition: Transition) -> str:
    """Describe a LATE_START step, which delays either a worker's start or a clock read."""
    return "starts late" if transition.turns[0].is_first else "reads its clock late"


def _describe_server_fault(transition: Transition) -> str:
    """Describe an injected server fault."""
    lost = transition.lost_writes
    changes = "the last write is" if lost == 1 else f"the last {lost} writes are"
    return {
        moves.FAILOVER: f"failover: {changes} lost",
        moves.EVICTION: "eviction",
        moves.DOWN: "the Redis server goes down",
        moves.UP: "the Redis server comes back",
    }[transition.move.kind]


def _format_reply(transition: Transition) -> str:
    kind = transition.move.kind
    placeholders = {
        moves.LOST_REPLY: "(reply lost)",
        moves.LOST_REQUEST: "(request lost)",
        moves.LATE_REPLY: "(reply delayed)",
    }
    if kind in placeholders:
        return placeholders[kind]
    if kind == moves.CRASH:
        return "(never sent)" if transition.command else ""
    if transition.reply is None:
        if not transition.command or kind == moves.LATE_REQUEST:
            return ""
        until = f" until {transition.blocked_until}" if transition.blocked_until else ""
        return "(no connection)" if transition.refused else f"(waits{until})"
    return resp.show(transition.reply)


def _step_notes(transition: Transition) -> list[str]:
    notes = []
    if transition.move.kind == moves.TIME:
        expired = sorted(removed_names(transition.before, transition.after))
        notes += [f"{key} expires" for key in expired]
        notes += [
            f"the timestamp in {name} has passed"
            for name in transition.passed_deadlines
            if name not in expired
        ]
        woken = (turn for turn in transition.turns if turn.ended != IDLE_END)
        notes += [f"{turn.who} wakes" for turn in woken if not turn.unblocked]
    if transition.move.kind in (moves.FAILOVER, moves.EVICTION):
        notes += _key_changes(transition)
    for turn in transition.turns:
        notes += _turn_notes(turn)
    return notes


def _key_changes(transition: Transition) -> list[str]:
    """Describe the keys that a failover or an eviction removed or reverted."""
    notes = []
    old, new = differences(transition.before, transition.after)
    for key in sorted({*old, *new}):
        before, after = old.get(key), new.get(key)
        if after is None:
            notes.append(f"{key} is gone")
        else:
            same_value = before is not None and before.value == after.value
            notes.append(
                f"{key} reverts to its previous expiry"
                if same_value
                else f"{key} reverts to {after.text}"
            )
    return notes


def _turn_notes(turn: Turn) -> list[str]:
    descriptions = {"enter": "enters the critical section", "leave": "leaves the critical section"}
    notes = []
    if turn.unblocked:
        command, reply = turn.unblocked
        if isinstance(reply, bytes):
            notes.append(f"{turn.who}'s {command} returns: {resp.show(reply)}")
        elif reply is DOWN:
            notes.append(f"{turn.who}'s {command} fails: connection lost")
        else:
            notes.append(f"{turn.who} times out waiting for {command}")
    for event in (each for each in turn.events if not each.implied):
        if event.name == "note":
            notes.append(f"{turn.worker} {event['text']}" if event.output else event["text"])
        else:
            details = ", ".join(f"{name} {value}" for name, value in event.details)
            actor = thread_name(turn.worker, event.thread)
            notes.append(
                f"{actor} {descriptions[event.name]}"
                if event.name in descriptions
                else f"{actor}: {event.name} {details}".rstrip()
            )
    if turn.ended:
        notes.append(end_note(turn.worker, turn.ended))
    return notes


def end_note(worker: str, ended: Ended) -> str:
    return f"{worker} has crashed" if ended.how == CRASHED else f"{worker} {ended}"
