"""Reads that a program sends at the same time over several connections.

They run in one fixed order, so every counterexample is real. The opposite order of two reads can
matter only if both can return different results, so that case rules out "holds".
"""

from __future__ import annotations

from collections import defaultdict

from locklab.engine.model.commands import REDIS_READS, Command, Pending, Reply
from locklab.engine.model.verdict import Doubt, Reason
from locklab.stores.http_stub import HttpRequest


def is_read(command: Command) -> bool:
    """Whether a command certainly changes nothing and requests no lock."""
    if request := HttpRequest.of(command):
        return request.is_safe
    if statement := command.statement:
        access = statement.access
        return access.operation == "SELECT" and not (
            access.problem
            or access.locks
            or access.tables_written
            or statement.contains("into", "next value for")
            or any("lock" in name or name in ("nextval", "setval") for name in statement.functions)
        )
    return command.name in REDIS_READS


class ParallelReads:
    """The overlapping reads of one program, and the replies to its commands in all schedules."""

    def __init__(self) -> None:
        self.pairs: set[tuple[Command, Command]] = set()
        self._replies: defaultdict[object, set[int]] = defaultdict(set)

    def record(self, command: Pending, reply: Reply) -> None:
        if isinstance(command, Command) and isinstance(reply, bytes):
            self._replies[command.argvs].add(hash(reply))

    def doubt(self) -> Doubt | None:
        for first, second in sorted(self.pairs, key=repr):
            if all(len(self._replies[read.argvs]) != 1 for read in (first, second)):
                return Doubt(Reason.PARALLEL_READS, {"first": str(first), "second": str(second)})
        return None
