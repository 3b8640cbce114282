"""Replay a set of programs on real servers, and tabulate which servers confirm the simulation.

Every schedule really runs when the table is built. A mismatch raises an error, so the table shows
only successes and unsupported commands.
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from typing import Any

from locklab.engine.model.formatting import table
from locklab.engine.search.reply_tree import Worker
from locklab.servers.launcher import available, running
from locklab.servers.live_replay import replay_on
from locklab.servers.server import Server, UnsupportedCommand

Programs = Mapping[str, tuple[Worker, Callable[[Any], None], Sequence[str]]]
UNSUPPORTED = "not supported"


@dataclass(frozen=True)
class Verified:
    """The result of `verified_on`, which prints as a table.

    Attributes:
        servers: the name and version of each server.
        rows: the number of matching schedules, by program and server. It is 0 if the server lacks a
            command that the program needs.
    """

    servers: tuple[str, ...]
    rows: Mapping[str, Mapping[str, int]]

    @property
    def unverified(self) -> tuple[str, ...]:
        """The programs that none of the servers could run, and that remain unverified."""
        return tuple(name for name, row in self.rows.items() if not any(row.values()))

    def __str__(self) -> str:
        lines = [("verified on", *self.servers)]
        for name, row in self.rows.items():
            cells = (f"{row[s]} schedules match" if row[s] else UNSUPPORTED for s in self.servers)
            lines.append((name, *cells))
        return "\n".join(table(lines))

    __repr__ = __str__


def verified_on(programs: Programs, servers: Sequence[Server] | None = None) -> Verified:
    """Replay each program's schedules on every server that supports its commands.

    Args:
        programs: (worker, setup, schedules) by name, such as `lockcourse.bugs.ladder.RUNGS`.
        servers: defaults to one server of each available kind.

    Raises:
        Disagreement: at the first step that differs from the simulation.
    """
    with ExitStack() as stack:
        if servers is None:
            servers = [stack.enter_context(running(kind)) for kind in available()]
        rows = {
            name: {server.name: _count_verified(server, *program) for server in servers}
            for name, program in programs.items()
        }
    return Verified(tuple(server.name for server in servers), rows)


def _count_verified(
    server: Server, worker: Worker, setup: Callable[[Any], None], schedules: Sequence[str]
) -> int:
    try:
        for schedule in schedules:
            replay_on(server, worker, schedule, setup=setup, partial=True)
    except UnsupportedCommand:
        return 0
    return len(schedules)
