"""The part of greenlet that Lock Lab uses, on WebAssembly stack switching (JSPI).

Each greenlet is a call from JavaScript into Python, with a stack of its own. To switch, it wakes
the target and waits for a promise, which `web/stacks.mjs` resolves when its turn comes again.
Only one greenlet is ever runnable. Unlike a real one, a suspended greenlet is never collected.
"""

import contextvars
import sys
from collections.abc import Callable
from functools import cache
from types import FrameType
from typing import Any, NamedTuple

from lockcourse.publish.browser import host


class _Message(NamedTuple):
    """What a greenlet receives when it is resumed."""

    values: tuple[Any, ...] = ()
    error: BaseException | None = None


class _SuspendedFrame:
    """A frame whose callers were looked up before the switch.

    The real `f_back` follows pointers into the C stack, which other greenlets have overwritten.
    """

    def __init__(self, frames: list[FrameType]) -> None:
        self._frames = frames

    @property
    def f_back(self) -> _SuspendedFrame | None:
        return _SuspendedFrame(self._frames[1:]) if len(self._frames) > 1 else None

    def __getattr__(self, name: str) -> Any:
        return getattr(self._frames[0], name)


class greenlet:  # noqa: N801
    """A call stack that runs until it switches to another one."""

    run: Callable[..., Any]
    parent: greenlet | None = None
    gr_context: contextvars.Context | None = None
    dead = False
    _started = False
    _message = _Message()
    _frames: list[FrameType] | None = None

    def __init__(self, run: Callable[..., Any] | None = None) -> None:
        self.parent = _current
        if run is not None:
            vars(self)["run"] = run

    def __bool__(self) -> bool:
        return self._started and not self.dead

    @property
    def gr_frame(self) -> _SuspendedFrame | None:
        return _SuspendedFrame(self._frames) if self._frames else None

    def switch(self, *values: Any) -> Any:
        return _transfer(self, _Message(values))

    def throw(self, error: BaseException) -> Any:
        if not self._started:
            self._started = self.dead = True
        return _transfer(self, _Message(error=error))


_current = greenlet.__new__(greenlet)
_current._started = True


def connect() -> None:
    """Tell JavaScript what a new stack runs."""
    _stacks().setEntryPoint(host.callback(_run_current))


@cache
def _stacks() -> Any:
    return host.javascript().stacks


def getcurrent() -> greenlet:
    return _current


def _transfer(target: greenlet, message: _Message) -> Any:
    """Suspend the current greenlet, and return what it is resumed with."""
    me = _current
    if me.parent is not None:
        me._frames = _callers(sys._getframe(2))
    turn = _stacks().park(id(me))
    _wake(target, message)
    host.wait(turn)
    me._frames = None
    values, error = vars(me).pop("_message")
    if error is not None:
        raise error
    return values[0] if len(values) == 1 else values


def _callers(frame: FrameType | None) -> list[FrameType]:
    frames = []
    while frame is not None and frame.f_code is not _run_current.__code__:
        frames.append(frame)
        frame = frame.f_back
    return frames


def _wake(target: greenlet, message: _Message) -> None:
    global _current
    while target.dead and target.parent is not None:
        target = target.parent
    _current, target._message = target, message
    if target._started:
        _stacks().resume(id(target))
    else:
        target._started = True
        _stacks().start()


def _run_current() -> None:
    """Run a new greenlet, and pass its result or its exception to its parent."""
    me = _current
    me.gr_context = contextvars.Context()
    try:
        message = _Message((me.gr_context.run(me.run, *vars(me).pop("_message").values),))
    except BaseException as error:
        message = _Message(error=error)
    me.dead = True
    _wake(me, message)
