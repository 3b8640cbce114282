"""Find out from a worker's call stack who is making a call."""

import os
import sys
import traceback
from types import FrameType

#: Our own stores and programs, and the tools that observe a worker from inside its call stack.
_EXEMPT = (
    *("locklab.stores.", "locklab.programs.", "coverage."),
    *("bdb.", "pdb.", "debugpy.", "pydevd", "_pydev"),
)
#: Modules may start a process while they load, and these do so to ask about the system.
_MAY_START_PROCESSES = "importlib.", "_frozen_importlib", "platform.", "ctypes.util.", "uuid."
_LIBRARY_FOLDERS = "site-packages", "dist-packages"


class Caller:
    """The frames of the running greenlet. They end at the start of the worker's thread."""

    def __init__(self, innermost: FrameType) -> None:
        self._frames = [frame for frame, _ in traceback.walk_stack(innermost)]

    @property
    def is_exempt(self) -> bool:
        return self._is_inside(_EXEMPT)

    @property
    def may_start_process(self) -> bool:
        return self._is_inside(_MAY_START_PROCESSES)

    @property
    def is_logging(self) -> bool:
        return self._is_inside(("logging.",))

    def describe(self, call: str) -> str:
        """Name the call as the worker's own code made it, such as "requests.post() in pay.py:7".

        Args:
            call: the name to use if no library is in between.
        """
        for frame in self._frames:
            package, code = _module(frame).partition(".")[0], frame.f_code
            if package == "locklab":
                continue
            is_installed = any(each in code.co_filename for each in _LIBRARY_FOLDERS)
            if not (is_installed or package in sys.stdlib_module_names):
                return f"{call}() in {os.path.basename(code.co_filename)}:{frame.f_lineno}"
            call = f"{package}.{code.co_qualname.removesuffix('.__init__')}"
        return f"{call}()"

    def _is_inside(self, prefixes: tuple[str, ...]) -> bool:
        return any(f"{_module(frame)}.".startswith(prefixes) for frame in self._frames)


def _module(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__", ""))
