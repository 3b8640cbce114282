"""Notice when an interrupt or a lost connection leaves a workspace in an unknown state.

Ctrl-C can arrive between any two calls. A reply may then be half read, or a lock acquired but not
recorded, although every connection still looks healthy. So nothing of such a workspace is trusted:
it is marked as broken, and gets new connections and tables before its next use.
"""

import functools
from collections.abc import Callable
from typing import Concatenate

from locklab.stores.server_process import ServerGone


class Breakable:
    """Something that cannot be used as it is after one of its methods was cut short."""

    broken = False

    def mark_broken(self) -> None:
        self.broken = True


def breaks_if_interrupted[B: Breakable, **P, R](
    method: Callable[Concatenate[B, P], R],
) -> Callable[Concatenate[B, P], R]:
    """Mark the method's object as broken if it is interrupted or loses a connection."""

    @functools.wraps(method)
    def guarded(self: B, /, *arguments: P.args, **options: P.kwargs) -> R:
        try:
            return method(self, *arguments, **options)
        except BaseException as error:
            if isinstance(error, ServerGone) or not isinstance(error, Exception):
                self.mark_broken()
            raise

    return guarded
