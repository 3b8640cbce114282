"""Read what `scheduler.php` logs: the output of each scheduled task, followed by its result."""

import json
import re
from collections import deque
from collections.abc import Iterator, Sequence
from itertools import dropwhile, takewhile

from locklab.engine.model.events import ScheduledTask
from locklab.engine.model.formatting import strip_terminal_codes

_RESULT = "labkit task: "
_KEPT_LINES, _QUOTED_LINES, _QUOTED_LENGTH = 200, 3, 300
#: What precedes an exception's message in Symfony Console, and in Collision.
_EXCEPTION_HEADING = re.compile(r"\s*(In \S+ line \d+:|[\w\\]*(Exception|Error))\s*")


class TaskLog:
    """The log of one run. A task's output can span several steps."""

    def __init__(self) -> None:
        self._output = deque[str](maxlen=_KEPT_LINES)

    def read(self, text: str) -> Iterator[ScheduledTask]:
        """Yield the tasks that have ended in this part of the log."""
        for line in text.splitlines(keepends=True):
            if line.startswith(_RESULT) and line.endswith("}\n"):
                result = json.loads(line.removeprefix(_RESULT))
                error = result["exception"] or self._error(
                    result["exit_code"], result["output_file"]
                )
                error = " ".join(error.split())[:_QUOTED_LENGTH].rstrip(".")
                yield ScheduledTask(result["number"], result["command"], error)
                self._output.clear()
            else:
                self._output.append(strip_terminal_codes(line.rstrip("\r\n")))

    def _error(self, exit_code: int, output_file: str | None) -> str:
        if not exit_code:
            return ""
        message = f"see {output_file}" if output_file else _message_in(list(self._output))
        return f"exit code {exit_code}, {message}" if message else f"exit code {exit_code}"


def _message_in(output: Sequence[str]) -> str:
    """Return the message of the exception that Artisan has printed, or else the last lines.

    >>> _message_in(["Go", "In Rates.php line 6:", "", "  No fil  ", "  e given.  ", "", "x"])
    'No file given.'
    >>> _message_in(["Importing", "", "sh: 1: rsync: not found"])
    'Importing / sh: 1: rsync: not found'
    """
    for index, line in enumerate(output):
        if _EXCEPTION_HEADING.fullmatch(line):
            block = takewhile(
                str.strip, dropwhile(lambda each: not each.strip(), output[index + 1 :])
            )
            # The block has a margin, and breaks its lines in the middle of a word.
            return "".join(each.removeprefix("  ").removesuffix("  ") for each in block)
    return " / ".join([line.strip() for line in output if line.strip()][-_QUOTED_LINES:])
