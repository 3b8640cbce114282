"""Give each run its own copy of a session that the application stores in a file.

All runs of a worker send the same cookie, so they would share one file: each would see the changes
of the others, and PHP's lock would block them. But only one run is awake at a time. So its copy is
moved into place for each step, and moved aside afterwards, together with any lock on it.
"""

import contextlib
import os
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path

from locklab.engine.isolation.own_files import OWN_FILES
from locklab.programs.isolation.shared_files import FileLedger, Run
from locklab.web.frameworks.conventions import NEW_SESSION_FILE, SESSION_FILE

_MIN_SESSION_ID_LENGTH = 20
_NEVER_S = 2**32 - 1


def take_session_files(changed: Iterable[str], cookies: Iterable[str] = ()) -> dict[str, bytes]:
    """Return the contents of the session files among these paths, and remove the files.

    A session file has a framework's usual name, or one that ends with the value of a cookie.
    """
    session_ids = tuple(value for value in cookies if len(value) >= _MIN_SESSION_ID_LENGTH)
    contents = {}
    for path in changed:
        if not (SESSION_FILE.search(path) or path.endswith(session_ids)) or os.path.isdir(path):
            continue
        with contextlib.suppress(FileNotFoundError):
            contents[path] = Path(path).read_bytes()
            os.unlink(path)
    return contents


class SessionCopies:
    """One run's session files.

    Attributes:
        initial: the contents of those that the preparatory requests have created.
        paths: where the application expects the files.
        owns_new_files: whether any other session file that the run writes is a new one.
    """

    def __init__(self) -> None:
        self.initial: Mapping[str, bytes] = {}
        self.owns_new_files = False
        self.paths: set[str] = set()
        self._suffix = f".locklab-{os.urandom(6).hex()}"

    @contextlib.contextmanager
    def in_place(self, run: Run, ledger: FileLedger) -> Iterator[None]:
        """Put the copies where the application expects them, for one step."""
        for path in self.paths:
            with contextlib.suppress(FileNotFoundError):  # the application has deleted it
                os.rename(path + self._suffix, path)
        for path in self.initial.keys() - self.paths:
            OWN_FILES.expect(path, keep=True)  # `close` removes it
            Path(path).touch(0o600)
            OWN_FILES.settle()
            Path(path).write_bytes(self.initial[path])
            os.utime(path, (_NEVER_S, _NEVER_S))  # Laravel ends a session whose file is too old.
            self.paths.add(path)
        try:
            yield
        finally:
            if self.owns_new_files:
                self.paths.update(filter(NEW_SESSION_FILE.search, tuple(run.holds)))
            for path in self.paths:
                ledger.sessions.owners.setdefault(path, run)  # this makes it a private file
                with contextlib.suppress(FileNotFoundError):
                    os.rename(path, path + self._suffix)

    def read(self, created: Iterable[str]) -> bytes:
        """Between steps, return the contents of the copies and of these new files."""
        contents = []
        for path in self.paths.union(created):
            with contextlib.suppress(FileNotFoundError):
                contents.append(Path(path + self._suffix * (path in self.paths)).read_bytes())
        return b" ".join(sorted(filter(None, contents)))

    def close(self) -> None:
        for path in self.paths:
            Path(path + self._suffix).unlink(missing_ok=True)
