"""Log the call stack on SIGURG; see `call_stacks`. This runs in the checked program's Python."""

from __future__ import annotations

import contextlib
import importlib
import json
import os
import signal
import sys
import threading
import time
import traceback
from collections.abc import Iterator
from types import FrameType
from typing import Any

_LOG = os.environ.get("LABKIT_STACK_LOG", "")
_CLIENTS = ("redis", "valkey", "pymysql", "MySQLdb", "mysql", "aiomysql", "psycopg", "asyncpg")


def _log(**entry: Any) -> None:
    with open(_LOG, "a", encoding="utf-8") as file:
        file.write(json.dumps({"pid": os.getpid(), **entry}) + "\n")


def _stacks(interrupted: FrameType | None) -> Iterator[list[FrameType]]:
    """Yield the stack of each thread and asyncio task, innermost frame first."""
    for top in {**sys._current_frames(), threading.get_ident(): interrupted}.values():
        yield [frame for frame, _ in traceback.walk_stack(top)]
    with contextlib.suppress(KeyError, RuntimeError):  # no event loop is running
        for task in sys.modules["asyncio"].all_tasks():
            frames, coroutine = [], task.get_coro()
            while getattr(coroutine, "cr_frame", None):
                frames.append(coroutine.cr_frame)
                coroutine = coroutine.cr_await
            yield frames[::-1]


def _is_in_client(frame: FrameType) -> bool:
    return frame.f_globals.get("__name__", "").partition(".")[0] in _CLIENTS


def _log_stack(_: int, interrupted: FrameType | None) -> None:
    stacks = list(_stacks(interrupted))
    if len(stacks) > 1:
        stacks = [stack for stack in stacks if any(map(_is_in_client, stack))]
    frames = stacks[0] if len(stacks) == 1 else []
    _log(frames=[(os.path.abspath(frame.f_code.co_filename), frame.f_lineno) for frame in frames])
    while os.path.exists(f"{_LOG}.halt"):
        time.sleep(1)


def _import_shadowed_module() -> None:
    """Run the program's own sitecustomize, if it has one."""
    sys.path.remove(os.path.dirname(__file__))
    this_module = sys.modules.pop(__name__)
    try:
        importlib.import_module(__name__)
    except ImportError:
        sys.modules[__name__] = this_module


if _LOG:
    signal.signal(signal.SIGURG, _log_stack)
    _log(language="python")
    _import_shadowed_module()
