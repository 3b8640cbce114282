"""Describe an exception to the reader, with the lines of their cells and no other frames."""

import linecache
import traceback
from collections.abc import Mapping

from locklab.engine.model.errors import LabkitError

#: Endless recursion has a thousand frames.
_MAX_FRAMES = 5


def describe(error: BaseException, cells: Mapping[str, str]) -> str:
    """Return the exception's message, followed by where it was raised, innermost line first.

    Args:
        cells: the file names of the reader's cells, with the words that follow a line number.
    """
    if isinstance(error, SyntaxError) and error.filename in cells:
        return _syntax_error(error, cells)
    if isinstance(error, LabkitError):
        return f"{type(error).__name__}: {error}"  # as in the workbook
    summary = traceback.TracebackException.from_exception(error)
    frames = (frame for frame in reversed(summary.stack) if frame.filename in cells)
    places = dict.fromkeys(_place(frame, cells[frame.filename]) for frame in frames)
    message = "".join(summary.format_exception_only()).rstrip()
    return "\n".join([message, *list(places)[:_MAX_FRAMES]])


def _place(frame: traceback.FrameSummary, cell: str) -> str:
    function = "" if frame.name.startswith("<") else f", in {frame.name}"
    return f"Line {frame.lineno}{cell}{function}:\n    {frame.line}"


def _syntax_error(error: SyntaxError, cells: Mapping[str, str]) -> str:
    file, number = error.filename or "", error.lineno or 1
    line = linecache.getline(file, number).rstrip()
    column = (error.offset or 1) - 1 - (len(line) - len(line.lstrip()))
    return (
        f"{type(error).__name__}: {error.msg}\nLine {number}{cells[file]}:\n"
        f"    {line.lstrip()}\n    {' ' * max(column, 0)}^"
    )
