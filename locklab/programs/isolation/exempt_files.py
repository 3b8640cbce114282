"""Recognize the logs, caches and lock files that a check may change although they are not its own.

A wrong guess destroys a user's file, so a log must look like one twice. `storage/logs/app.log` may
be rotated or deleted. But `media/crash.log` could be an upload, and `logs/db.sqlite3` a database,
so a program may only append to those.
"""

from __future__ import annotations

import contextlib
import os
import re
from pathlib import Path

from locklab.engine.invariants.name_guesses import SESSION_FILE

_LOG_NAME = re.compile(r"[./_-]log([.-][\d.-]+|\.txt)?$")
_IN_LOG_FOLDER = re.compile(r"/logs?/[^/]+$")
LOCK_FILE = re.compile(r"\.(lock|pid)$|^/dev/shm/sem\.")
#: A file that is only locked holds at most its owner's ID. A larger one is like composer.lock.
_MAX_LOCK_FILE_BYTES = 256
#: Laravel's storage/framework is not one of them, because it also holds the maintenance mode.
_CACHE_FOLDERS = (
    *(f"storage/framework/{name}" for name in ("cache", "sessions", "testing", "views")),
    *("storage/debugbar", "bootstrap/cache", "var/cache", "tmp/cache", ".cache"),
)
_IN_CACHE = re.compile(
    rf"/({'|'.join(map(re.escape, _CACHE_FOLDERS))}|var/share/\w+/pools)(/|$)"
    r"|/__jinja2_|\.djcache$"
)


def _in_project(path: str) -> str:
    """Drop the current folder from a path, because a project may itself be in `logs/`."""
    return path.removeprefix(os.getcwd()) if Path(path).is_relative_to(Path.cwd()) else path


class ExemptFiles:
    """The exemptions for the project in the current folder."""

    def __init__(self) -> None:
        # The sandbox sees resolved paths, and `storage` is often a symbolic link.
        self._cache_folders = tuple(os.path.realpath(each) + os.sep for each in _CACHE_FOLDERS)

    def is_disposable(self, path: str) -> bool:
        """Whether this is a cache, a session or a log, which may be changed in any way."""
        name = _in_project(path)
        is_cache = _IN_CACHE.search(name) or (path + os.sep).startswith(self._cache_folders)
        is_log = _LOG_NAME.search(name) and _IN_LOG_FOLDER.search(name)
        return bool(is_cache or is_log or SESSION_FILE.search(path))


def may_be_log(path: str) -> bool:
    name = _in_project(path)
    return bool(_LOG_NAME.search(name) or _IN_LOG_FOLDER.search(name))


def is_lock_file(path: str) -> bool:
    with contextlib.suppress(OSError):
        return bool(LOCK_FILE.search(path)) and os.path.getsize(path) <= _MAX_LOCK_FILE_BYTES
    return False
