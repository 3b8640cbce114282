"""Display the progress of a long search in a notebook, a terminal or a log.

A progress message is a status line, optionally preceded by a header such as an early
counterexample. A notebook replaces the whole message on each update. A terminal prints the header
once and overwrites the status line. A log gets each header with one status line, and then a status
line every half minute.
"""

import contextlib
import math
import os
import shutil
import sys
import time
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from typing import Any

from locklab.engine.model.secret_values import without_known_secrets
from locklab.engine.model.trace import Trace
from locklab.engine.result_html import FAILED

#: Short searches display no progress, because it cannot be erased from a log afterwards.
INITIAL_DELAY_S = 3.0
_REPORT_EVERY_S = 1.0
_OVERDUE_AFTER_S = 5.0
_LOG_EVERY_S = 30.0
_real_clock = time.perf_counter  # bound at import, before virtual time replaces it
_STILL_COUNTING = "Still counting schedules. Press Ctrl-C to stop and keep this result."
_EMPTY_OUTPUT = {"text/plain": "", "text/html": ""}
_ERASE_LINE = "\r\x1b[K"

Progress = Callable[[str], None]


def cpu_clock() -> float:
    """Return the CPU seconds used by this process and its finished child processes.

    Unlike wall-clock time, this keeps a notebook's output independent of the machine's load.
    """
    return sum(os.times()[:4])  # user, system, children_user, children_system


def plain_preview(trace: Trace) -> str:
    """Describe an early counterexample with its complete trace."""
    return f"{FAILED.word}: {trace.broken}.\nFailing schedule: {trace.schedule}\n{trace}"


class ProgressDisplay:
    """The default `progress` callback of `explore`.

    Attributes:
        preview: describes an early counterexample.
        initial_delay_s: how long a search should run before its first message.
        clock: measures that delay. It is wall-clock time on a terminal, where a user is waiting.
    """

    def __init__(self, preview: Callable[[Trace], str] = plain_preview) -> None:
        self.preview = preview
        self._header = ""
        self._log_due_at = -math.inf
        self._display: Any = None
        self._on_terminal = sys.stderr is not None and sys.stderr.isatty()
        self.initial_delay_s = 1.0 if self._on_terminal else INITIAL_DELAY_S
        self.clock: Callable[[], float] = time.perf_counter if self._on_terminal else cpu_clock

    @property
    def can_erase(self) -> bool:
        """Whether `close` removes the messages."""
        return self._on_terminal or _in_notebook()

    def __call__(self, text: str) -> None:
        if _in_notebook():
            self._replace({"text/plain": text})
            return
        header, _, status = text.rpartition("\n")
        if header != self._header:
            self._header, self._log_due_at = header, -math.inf
            self._write(f"{header}\n")
        if self._on_terminal:
            self._write(status[: shutil.get_terminal_size().columns - 1])
        elif _real_clock() >= self._log_due_at:
            self._log_due_at = _real_clock() + _LOG_EVERY_S
            self._write(f"{status}\n")

    def close(self) -> None:
        """Erase the progress message, where that is possible."""
        if self._display is not None:
            self._replace(_EMPTY_OUTPUT)
        elif self._on_terminal:
            self._write("")

    def _write(self, text: str) -> None:
        if sys.stderr is None:  # as under pythonw, which has no console
            return
        with contextlib.suppress(OSError):  # a closed pipe or terminal must not abort the search
            sys.stderr.write(f"{_ERASE_LINE}{text}" if self._on_terminal else text)
            sys.stderr.flush()

    def _replace(self, data: dict[str, str]) -> None:
        if self._display is None:
            display = sys.modules["IPython"].display.display
            self._display = display(data, raw=True, display_id=True)
        else:
            self._display.update(data, raw=True)


class Reporter:
    """Composes the messages for a `progress` callback, and decides when one is due."""

    def __init__(self, progress: Progress) -> None:
        self._progress, self._started_at = progress, _real_clock()
        display = progress if isinstance(progress, ProgressDisplay) else None
        self._preview = display.preview if display else plain_preview
        self._clock = display.clock if display else cpu_clock
        self._due_at = self._clock() + (display.initial_delay_s if display else INITIAL_DELAY_S)
        self._asked_at, self._header = self._started_at, ""
        self._caution = ""
        self.has_reported = False

    @property
    def elapsed_s(self) -> float:
        return _real_clock() - self._started_at

    @property
    def is_due(self) -> bool:
        return self._clock() >= self._due_at

    @property
    def is_overdue(self) -> bool:
        """Whether the current phase seems to report no progress of its own."""
        if (now := _real_clock()) < self._asked_at + _REPORT_EVERY_S:
            return False  # Reading the CPU time is too slow for the callers' inner loops.
        self._asked_at = now
        return self._clock() >= self._due_at + _OVERDUE_AFTER_S

    def make_due(self) -> None:
        self._due_at = -math.inf

    def report(self, status: str) -> None:
        self._due_at, self.has_reported = self._clock() + _REPORT_EVERY_S, True
        header = without_known_secrets(self._caution + self._header)
        self._progress(f"{header}exploring: {status}, {self.elapsed_s:.0f} s")

    def announce(self, remaining: str) -> None:
        """Say above all further messages that a stage has found nothing, and what remains."""
        self._header = f"No mistake found so far. Still to check: {remaining}.\n"
        if self.has_reported or self.is_due:
            self.report("starting the next stage")

    def caution(self, text: str) -> None:
        """Put this above all further messages, so that the user need not wait for the verdict."""
        self._caution = f"{text}\n"

    def preview(self, trace: Trace) -> None:
        """Put a counterexample above all further messages."""
        self._header = f"{self._preview(trace)}\n{_STILL_COUNTING}\n"


#: The display of the enclosing `shared` block, which searches use instead of creating their own.
shared_display: ContextVar[ProgressDisplay | None] = ContextVar("shared_display", default=None)


@contextlib.contextmanager
def shared(display: ProgressDisplay) -> Iterator[None]:
    """Make all searches in the block report to one display, and close it afterwards."""
    token = shared_display.set(display)
    try:
        yield
    finally:
        shared_display.reset(token)
        display.close()


def _in_notebook() -> bool:
    """Detect a Jupyter kernel without importing IPython."""
    ipython = sys.modules.get("IPython")
    return ipython is not None and hasattr(ipython.get_ipython(), "kernel")
