"""Decides what Ctrl-C, or a notebook's interrupt button, does to a search.

`explore` absorbs the interrupt and returns an incomplete result, which keeps any counterexample
found so far. There are two exceptions, in which a `KeyboardInterrupt` is raised instead:

- Inside `propagating()`, for callers that have no use for an incomplete result.
- In a notebook, from any later search of the same cell. Otherwise a loop would just carry on.
"""

import contextlib
import sys
from collections.abc import Callable, Iterator
from contextvars import ContextVar

_MESSAGE = "Interrupted before the check was complete. Run the cell again to start over."
_propagating = ContextVar("propagating", default=False)
_is_overdue: ContextVar[Callable[[], bool]] = ContextVar("is_overdue", default=lambda: False)
_interrupted_request: str | None = None


@contextlib.contextmanager
def propagating() -> Iterator[None]:
    """Make an interrupt of any search in the block raise `KeyboardInterrupt`."""
    token = _propagating.set(True)
    try:
        with without_traceback():
            yield
    finally:
        _propagating.reset(token)


@contextlib.contextmanager
def without_traceback() -> Iterator[None]:
    """Make IPython show one line for an interrupt, instead of the checker's stack frames."""
    try:
        yield
    except KeyboardInterrupt as interrupt:
        vars(interrupt)["_render_traceback_"] = lambda: [_MESSAGE]
        raise


@contextlib.contextmanager
def sent_by_time_limit(is_overdue: Callable[[], bool]) -> Iterator[None]:
    """Once `is_overdue()`, an interrupt only ends the search, because the user did not send it."""
    token = _is_overdue.set(is_overdue)
    try:
        yield
    finally:
        _is_overdue.reset(token)


def absorb(interrupt: KeyboardInterrupt) -> None:
    """Remember an interrupt that a search has caught, or raise it again if it must propagate."""
    global _interrupted_request
    if _is_overdue.get()():
        return
    if _propagating.get():
        raise interrupt
    _interrupted_request = _kernel_request()


def raise_if_cell_interrupted() -> None:
    """Raise `KeyboardInterrupt` if a search has absorbed one since the running cell started."""
    if _interrupted_request is not None and _interrupted_request == _kernel_request():
        with without_traceback():
            raise KeyboardInterrupt


def _kernel_request() -> str | None:
    """The ID of the cell execution or widget event that a Jupyter kernel is handling, if any."""
    ipython = sys.modules.get("IPython")
    request = getattr(ipython and ipython.get_ipython(), "parent_header", None)
    return request["header"]["msg_id"] if request else None
