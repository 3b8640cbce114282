"""The one rule for restarts: discard a run that something outside the schedule has affected.

That may be real time, which ends a sleep or a client's timeout, or another process, which takes a
port or a file name. `Controller.is_resumable` detects it before a step, and `Disturbed` reports it
during one. Nothing from that step is recorded, and another run repeats it.
"""

from collections.abc import Callable
from dataclasses import dataclass, field

from locklab.engine.model.errors import LabkitError, NotModelled

_MAX_ATTEMPTS = 10


class Disturbed(LabkitError):
    """A run has been discarded. The user sees the message only if every restart fails too."""


def with_restarts[**P, R](attempt: Callable[P, R]) -> Callable[P, R]:
    """Make a function start over whenever its run is disturbed, up to a limit."""

    def repeat(*arguments: P.args, **options: P.kwargs) -> R:
        for _ in range(_MAX_ATTEMPTS):
            try:
                return attempt(*arguments, **options)
            except Disturbed as error:
                message = str(error)
        raise NotModelled(message)

    return repeat


@dataclass
class RunHistory:
    """What the runs of a program have shown, which later runs use to avoid a disturbance or a cost.

    Attributes:
        names_collide: whether a seeded run has generated the name of an existing file.
        has_slept: whether any run has slept.
        http_timeouts: each HTTP session, with a pause that has made its client time out.
        absolute_sleeps_ms: the lengths of the absolute sleeps; see `Clock.age_ms`.
        periodic: the shapes of the commands that a server's timers send without any request.
        loop_timeouts: whether a server's client gives up on a command of this shape after this
            pause. None means that the next run must find out.
    """

    names_collide: bool = False
    has_slept: bool = False
    http_timeouts: set[tuple[str, int]] = field(default_factory=set)
    absolute_sleeps_ms: set[int] = field(default_factory=set)
    periodic: set[str] = field(default_factory=set)
    loop_timeouts: dict[tuple[str, int], bool | None] = field(default_factory=dict)
