"""Recognize the logs, caches and lock files that a check may change although they are not its own.

A wrong guess destroys a user's file, and a name such as `crash.log` can also be that of an upload.
So a log, or a text file in `logs/`, may only grow.
"""

import contextlib
import os
import re
from pathlib import Path

from locklab.engine.model.conventions import Conventions
from locklab.engine.model.extension import extension

_FRAMEWORKS = extension(Conventions)
#: The bookkeeping of the checker, of libfaketime and of language runtimes.
RUNTIME_FILE = re.compile(
    r"^/dev/shm/(sem\.)?faketime_|^/dev/shm/sem\.\w{6}$|/\.ZendSem\.|/hsperfdata_|\.php\.bin$"
    r"|/(__pycache__|go-build\d*|go/telemetry|node-compile-cache|bootsnap)(/|$)"
    r"|/locklab-(hashes|loaded-files|stacks\.log)$"
)
_LOG = re.compile(r"[./_-]log([.-][\d._-]+|\.txt)?$")
_IN_LOG_FOLDER = re.compile(r"/logs?/[^/]+$")
_LOG_SUFFIXES = "", ".txt", ".out", ".err", ".json", ".jsonl"
LOCK_FILE = re.compile(r"\.(lock|pid)$|^/dev/shm/sem\.")
#: A file that is only locked holds at most its owner's ID. A larger one is like composer.lock.
_MAX_LOCK_FILE_BYTES = 256
_CACHE_FOLDERS = *_FRAMEWORKS.disposable_folders, ".cache", ".npm"
_IN_CACHE = re.compile(
    rf"/({'|'.join(map(re.escape, _CACHE_FOLDERS))})(/|$)|{_FRAMEWORKS.disposable_path}"
)


def with_slashes(path: str) -> str:
    """Spell a path of Windows as the patterns expect."""
    return path.replace(os.sep, "/")


def _in_project(path: str) -> str:
    """Drop the current folder from a path, because a project may itself be in `logs/`."""
    is_inside = Path(path).is_relative_to(Path.cwd())
    return with_slashes(path.removeprefix(os.getcwd()) if is_inside else path)


class ExemptFiles:
    """The exemptions for the project in the current folder."""

    def __init__(self) -> None:
        # The sandbox sees resolved paths, and `storage` is often a symbolic link.
        self._cache_folders = tuple(os.path.realpath(each) + os.sep for each in _CACHE_FOLDERS)

    def is_disposable(self, path: str) -> bool:
        """Whether this is a cache or a session."""
        name = _in_project(path)
        is_cache = _IN_CACHE.search(name) or (path + os.sep).startswith(self._cache_folders)
        # Outside its usual folder, a session with a purely random name looks just like an upload.
        is_session = _FRAMEWORKS.session_file.search(path) and Path(path).name.startswith("sess")
        return bool(is_cache or is_session)


def is_log(path: str) -> bool:
    return bool(_LOG.search(_in_project(path))) and not os.path.isdir(path)


def is_in_log_folder(path: str) -> bool:
    return bool(_IN_LOG_FOLDER.search(_in_project(path)))


def may_be_log(path: str) -> bool:
    """Whether a program may append to this file. Unlike `is_log`, this admits `logs/app.txt`."""
    return is_log(path) or (is_in_log_folder(path) and Path(path).suffix in _LOG_SUFFIXES)


def is_lock_file(path: str) -> bool:
    with contextlib.suppress(OSError):
        return bool(LOCK_FILE.search(path)) and os.path.getsize(path) <= _MAX_LOCK_FILE_BYTES
    return False
