"""Distinguishes bugs in the checker's fakes from errors in worker code.

A worker's sockets, locks, clocks and databases are fakes. If a bug in one of them surfaced as an
ordinary exception, the worker might catch it and skip its work, and the invariant would hold
vacuously. Such an exception is converted to `LabkitBug`. Merely constructing that error marks the
current run as failed, whatever the worker catches.

An exception counts as internal if it originates in the checker's code anywhere but at a `raise`
statement. Explicit raises are assumed to imitate the real object.
"""

import dis
import functools
import inspect
import os
import sys
from collections.abc import Callable
from typing import Any, TypeVar

from locklab.engine.model.errors import LabkitBug, LabkitError

#: The packages whose code runs inside workers.
_CHECKER_DIRECTORIES = tuple(
    os.path.join(sys.modules["locklab"].__path__[0], package, "")
    for package in ("sql", "engine", "stores", "programs")
)
_RAISE_VARARGS = dis.opmap["RAISE_VARARGS"]
#: Errors that already identify the checker as their source.
_CHECKER_ERRORS = (LabkitError, LabkitBug)

ClassT = TypeVar("ClassT", bound=type)


def as_internal_error(error: BaseException | None) -> LabkitBug | None:
    """Return a `LabkitBug` if `error` was caused by a bug in the checker, otherwise None.

    >>> def worker():
    ...     return [].nothing
    >>> for failing in worker, lambda: as_internal_error(1):  # doctest: +ELLIPSIS
    ...     try:
    ...         failing()
    ...     except AttributeError as error:
    ...         print(repr(as_internal_error(error)))
    None
    LabkitBug("Lock Lab's ... failed with AttributeError: 'int' object has no attribute ...")
    """
    if error is None or isinstance(error, _CHECKER_ERRORS):
        return None
    traceback = error.__traceback__
    while traceback is not None and traceback.tb_next is not None:
        traceback = traceback.tb_next
    if traceback is None:
        return None
    code = traceback.tb_frame.f_code
    if (
        not code.co_filename.startswith(_CHECKER_DIRECTORIES)
        or code.co_code[traceback.tb_lasti] == _RAISE_VARARGS
    ):
        return None
    return LabkitBug(
        f"Lock Lab's {code.co_qualname} failed with {type(error).__name__}: {error}. If "
        f"this call works outside Lock Lab, please report it as a bug"
    )


def raise_if_internal(error: BaseException) -> None:
    """Raise `LabkitBug` if `error` was caused by a bug in the checker."""
    if (bug := as_internal_error(error)) is not None:
        raise bug from error


def reporting_internal_errors(method: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a function or coroutine function so that its internal errors become `LabkitBug`."""

    @functools.wraps(method)
    def call(*args: Any, **kwargs: Any) -> Any:
        try:
            return method(*args, **kwargs)
        except Exception as error:
            raise_if_internal(error)
            raise

    @functools.wraps(method)
    async def call_async(*args: Any, **kwargs: Any) -> Any:
        try:
            return await method(*args, **kwargs)
        except Exception as error:
            raise_if_internal(error)
            raise

    return call_async if inspect.iscoroutinefunction(method) else call


def fake_of(*originals: type) -> Callable[[ClassT], ClassT]:
    """Decorate a fake of the `originals`, so that its internal errors become `LabkitBug`."""

    def decorate(cls: ClassT) -> ClassT:
        def missing(self: Any, name: str) -> Any:
            """Raise AttributeError, and fail the run if a real object has this attribute."""
            if any(hasattr(original, name) for original in originals):
                # Not raised: constructing the error is enough to fail the run.
                LabkitBug(
                    f"The client uses {originals[0].__name__}.{name}, which Lock Lab's "
                    f"{cls.__name__} does not provide. Is the client newer than Lock Lab?"
                )
            raise AttributeError(f"{cls.__name__!r} object has no attribute {name!r}")

        for name, method in list(vars(cls).items()):
            if inspect.isfunction(method):
                setattr(cls, name, reporting_internal_errors(method))
        if originals:
            cls.__getattr__ = missing  # type: ignore[attr-defined]
        return cls

    return decorate
