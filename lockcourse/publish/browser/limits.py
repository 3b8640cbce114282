"""Report that the browser cannot run something exactly as the workbook would.

A grader or the reader's code may catch the exception and carry on to a mark. Each `CannotCheck` is
therefore recorded when it is created, and the cell runner discards the result of such a run.
"""

import contextlib
from collections.abc import Iterator

from locklab.engine.model.errors import NotModelled

_recordings: list[list[str]] = []


class CannotCheck(NotModelled):
    """The code needs something that the browser lacks. The reason is one or more sentences."""

    def __init__(self, reason: str) -> None:
        super().__init__(reason)
        for reasons in _recordings:
            reasons.append(reason)


@contextlib.contextmanager
def recording() -> Iterator[list[str]]:
    """Collect the reason of every `CannotCheck` that the block creates, even if it is caught."""
    _recordings.append([])
    try:
        yield _recordings[-1]
    finally:
        _recordings.pop()
