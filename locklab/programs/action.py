"""What a program does in one step, in a form that can be compared between runs."""

from dataclasses import dataclass, replace
from typing import Any

from locklab.engine.model.commands import (
    Argv,
    Command,
    Ended,
    Pending,
)
from locklab.engine.model.verdict import Doubt
from locklab.programs.capture import time_limited
from locklab.programs.determinism.random_values import ValueMap
from locklab.programs.markers import MarkerEvent
from locklab.programs.produced import Produced
from locklab.stores.sql_commands import extract_values, without_types
from locklab.web.responses.response import Response


@dataclass(frozen=True, slots=True)
class Action:
    """What a program does between receiving a reply and being suspended again.

    Attributes:
        pending: its next command, a sleep, or its exit.
        events: the events that it printed, such as "labkit: enter".
        clock_read: whether it read its clock.
        subscriptions: its Pub/Sub subscriptions so far.
        output: the last few lines that it printed.
        produced: its log lines, emails and files.
        parallel_reads: the pairs of commands that it has just had pending together.
        doubt: something that it has done which rules out "holds", such as sending CLIENT LIST.
        result: the response of a server that has finished its request.
    """

    pending: Pending
    events: tuple[MarkerEvent, ...]
    clock_read: bool
    subscriptions: tuple[Argv, ...] = ()
    output: tuple[str, ...] = ()
    parallel_reads: tuple[tuple[Command, Command], ...] = ()
    doubt: Doubt | None = None
    result: Response | None = None
    produced: Produced = Produced()

    @property
    def signature(self) -> tuple[Argv, ...]:
        """What a repeated run must reproduce: all events except notes, and the command or exit."""
        lines = [
            (name.encode(), *(str(value).encode() for _, value in details))
            for name, details in time_limited(self.events)
            if name != "note"
        ]
        if isinstance(self.pending, Command):
            is_sql = self.pending.statement is not None
            lines += map(without_types, self.pending.argvs) if is_sql else self.pending.argvs
        elif isinstance(self.pending, Ended):
            lines.append((self.pending.how.encode(), self.pending.reason.encode()))
        return tuple(lines)

    @property
    def values(self) -> tuple[Argv, ...]:
        """The signature without table and column names, which are never random."""
        if not isinstance(self.pending, Command) or self.pending.statement is None:
            return self.signature
        command_count = len(self.pending.argvs)
        return (*self.signature[:-command_count], *map(extract_values, self.pending.argvs))

    def canonicalized(self, value_map: ValueMap, repeated: Pending | None = None) -> Action:
        """Return a copy in which run-specific values are replaced by their canonical values.

        Args:
            repeated: what was pending at this point in another run.
        """
        events = tuple(
            (name, tuple((key, _canonical_text(value, value_map)) for key, value in details))
            for name, details in time_limited(self.events)
        )
        pending = self.pending
        if isinstance(pending, Command):
            other = repeated if isinstance(repeated, Command) else None
            pending = value_map.canonical_command(pending, other)
        elif isinstance(pending, Ended):
            pending = replace(pending, reason=_canonical_text(pending.reason, value_map))
        subscriptions = self.subscriptions and value_map.canonicalize(self.subscriptions)
        return replace(self, pending=pending, events=events, subscriptions=subscriptions)


def _canonical_text(value: Any, value_map: ValueMap) -> Any:
    if not isinstance(value, str):
        return value
    text = value_map.canonicalize(((value.encode("utf-8", "surrogateescape"),),))[0][0]
    return text.decode("utf-8", "surrogateescape")
