"""The checker's exception types.

These report a problem with the check itself, not a failure of the code under test. If one is
created while a worker is running, it aborts the run even if the worker catches it, because the
worker would never see that exception with a real server.
"""

from typing import Any

from greenlet import getcurrent

from locklab.engine.model.secret_values import without_known_secrets


class _CheckerException(Exception):
    """Records itself on the running worker process, so that the worker cannot suppress it."""

    def __init__(self, *details: Any) -> None:
        super().__init__(*details)
        process = getattr(getcurrent(), "process", None)
        if process is not None:
            process.stopped_by = process.stopped_by or self

    def __str__(self) -> str:
        return without_known_secrets(super().__str__())


class LabkitError(_CheckerException):
    """A usage or environment error. The message tells the user how to fix it."""

    def _render_traceback_(self) -> list[str]:
        """Make IPython show only the message, since Lock Lab's stack frames would not help."""
        return [f"{type(self).__name__}: {self}"]


class LabkitBug(_CheckerException):
    """An internal error in Lock Lab. Please report it."""


class ScheduleError(LabkitError, ValueError):
    """A schedule has invalid syntax, or contains a step that is not enabled.

    Attributes:
        move_number: the 1-based position of the step, or None for a syntax error.
        enabled: the steps that were possible at that point, in schedule notation.
    """

    def __init__(
        self, message: str, *, move_number: int | None = None, enabled: tuple[str, ...] = ()
    ) -> None:
        super().__init__(message)
        self.move_number = move_number
        self.enabled = enabled


class SchemaError(LabkitError):
    """A database could not be loaded. Each front end names the `source` in its own way."""

    def __init__(self, source: str, problem: str) -> None:
        super().__init__(source, problem)
        self.source, self.problem = source, problem

    def __str__(self) -> str:
        return without_known_secrets(f"{self.source}: {self.problem}")


class NotModelled(LabkitError):
    """The checker does not support this step, command or feature."""


class NoServer(LabkitError):
    """A required server is not installed, fails to start, or is unsafe to use."""


class NondeterminismError(LabkitError):
    """A worker behaved differently in two runs that received the same replies."""


class WorkerStuckInPython(LabkitError):
    """A worker keeps running without sending a command, so the scheduler cannot continue."""


class CheckError(LabkitError):
    """An invariant function raised an exception, modified a store or returned an invalid value."""


class Crashed(BaseException):
    """Raised inside a worker whose process has crashed, to unwind it.

    It derives from ``BaseException`` so that ``except Exception`` in worker code does not catch
    it. Commands that a ``finally`` block still tries to send never reach a server.
    """
