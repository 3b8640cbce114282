"""Replacements for `datetime.datetime` and `datetime.date` that read the virtual clock.

The real classes are implemented in C and cannot be patched, so workers see subclasses instead.
Their constructors return instances of the real classes, and `isinstance` accepts those instances.
Outside a worker, a setup or a check, they read the real clock.
"""

import builtins
import contextlib
import datetime
import sys
from collections.abc import Iterator
from datetime import date as real_date
from datetime import datetime as real_datetime
from types import FrameType, ModuleType
from typing import Any

from greenlet import getcurrent

from locklab.engine.model.timestamps import start_s
from locklab.engine.redis import private_apis
from locklab.engine.runtime.process import Process

#: Modules that read the clock only for metrics or logs, which cannot affect a worker's behaviour.
_INSTRUMENTATION_MODULES = (*private_apis.REDIS_METRICS_MODULES, "logging")


def is_instrumentation(caller: FrameType) -> bool:
    """Return whether `caller` reads the clock only for metrics or logs."""
    return bool(caller.f_globals.get("__name__", "").startswith(_INSTRUMENTATION_MODULES))


def read_ms(process: Process, depth: int) -> int:
    """Return the virtual time in ms on behalf of the function `depth` frames above the caller."""
    return process.now_ms if is_instrumentation(sys._getframe(depth + 1)) else process.read_clock()


@contextlib.contextmanager
def stopped_at(now_ms: int | None) -> Iterator[None]:
    """Give a setup or a check this virtual time, which its SQL has too. None is the real time."""
    variables = vars(getcurrent())
    outer, variables["stopped_at_ms"] = variables.get("stopped_at_ms"), now_ms
    try:
        yield
    finally:
        variables["stopped_at_ms"] = outer


def _now(zone: datetime.tzinfo | None) -> real_datetime:
    """Return the virtual time inside a worker or `stopped_at`, and the real time elsewhere."""
    process = getattr(getcurrent(), "process", None)
    now_ms = read_ms(process, depth=2) if process else vars(getcurrent()).get("stopped_at_ms")
    if now_ms is None:
        return real_datetime.now(zone)
    ms = start_s() * 1000 + now_ms
    utc = real_datetime(1970, 1, 1, tzinfo=datetime.UTC) + datetime.timedelta(milliseconds=ms)
    return utc.astimezone(zone) if zone else utc.astimezone().replace(tzinfo=None)


class _Alias(type):
    """A metaclass that makes a replacement equivalent to its base class in type checks.

    User-defined subclasses of a replacement behave normally.
    """

    @property
    def real(cls) -> Any:
        """The class that this one replaces, or None for a user-defined subclass."""
        return (
            cls.__base__
            if any(cls is replacement for replacement in REPLACEMENTS.values())
            else None
        )

    def __instancecheck__(cls, value: object) -> bool:
        return isinstance(value, cls.real) if cls.real else super().__instancecheck__(value)

    def __subclasscheck__(cls, subclass: type) -> bool:
        return issubclass(subclass, cls.real) if cls.real else super().__subclasscheck__(subclass)

    def __eq__(cls, other: object) -> bool:
        return other is cls or (other is not None and other is cls.real)

    def __hash__(cls) -> int:
        return hash(cls.real) if cls.real else super().__hash__()


class _Datetime(real_datetime, metaclass=_Alias):
    def __new__(cls, *args: Any, **kwargs: Any) -> Any:
        return real_datetime.__new__(cls.real or cls, *args, **kwargs)

    @classmethod
    def now(cls, tz: datetime.tzinfo | None = None) -> Any:
        return _now(tz)

    @classmethod
    def today(cls) -> Any:
        return _now(None)

    @classmethod
    def utcnow(cls) -> Any:
        return _now(datetime.UTC).replace(tzinfo=None)


class _Date(real_date, metaclass=_Alias):
    def __new__(cls, *args: Any, **kwargs: Any) -> Any:
        return real_date.__new__(cls.real or cls, *args, **kwargs)

    @classmethod
    def today(cls) -> Any:
        return _now(None).date()


#: The replacement for each class in the `datetime` module.
REPLACEMENTS: dict[str, type] = {"datetime": _Datetime, "date": _Date}
for _name, _replacement in REPLACEMENTS.items():
    _replacement.__name__ = _replacement.__qualname__ = _name
    _replacement.__module__ = "datetime"


class _Module(ModuleType):
    """A proxy for the `datetime` module that exposes the replacement classes.

    The real module is left unchanged, so that pickling and imports outside workers still work.
    """

    def __getattr__(self, name: str) -> Any:
        return getattr(datetime, name)


MODULE = _Module("datetime")
vars(MODULE).update(REPLACEMENTS)
_IMPORT = builtins.__import__


def import_module(process: Process, name: str, *args: Any, **kwargs: Any) -> Any:
    """Replace `__import__` inside a worker, so that `import datetime` returns the proxy."""
    try:
        module = _IMPORT(name, *args, **kwargs)
    # Re-raised explicitly, so that `patching` does not take it for a checker bug.
    except ImportError as error:
        raise error.with_traceback(None)  # noqa: B904
    return MODULE if module is datetime else module
