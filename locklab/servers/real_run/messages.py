"""The messages between the runner and a worker's process.

The runner first sends a `Job`. Before each command, the worker sends `Ready` and waits for the URL
of the current primary, which is its permission to continue. It sends a Redis command to that server
itself. A command for another resource goes to the runner as a `Command`, and the runner answers
with the reply. The worker's last message is `Finished`.
"""

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from locklab.engine.runtime.handles import Me, Resource


class Job(NamedTuple):
    name: str
    function: Callable[[Me], Any]
    url: str
    resources: Mapping[str, Resource]


class Ready(NamedTuple):
    """The worker is about to send this command."""

    command: str


class Replied(NamedTuple):
    """The worker has received this reply from Redis."""

    reply: str


class Printed(NamedTuple):
    text: str


class Finished(NamedTuple):
    """The worker's function has returned `value`, or has raised the exception in `error`.

    Attributes:
        file, line: where the exception passed through the user's code last.
    """

    value: Any = None
    error: str = ""
    file: str = ""
    line: int = 0
