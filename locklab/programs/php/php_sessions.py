"""Give each run of a PHP program its own new session, and remove the session files afterwards.

PHP gives up after four session IDs whose files exist, so seeded IDs must not repeat. A new session
is recognized by its file name, which encodes random bytes that the run has just received. This
works in any directory and leaves `session.save_path` alone, which may be the address of a server.
"""

import contextlib
import os
import string
import weakref
from collections import deque

from locklab.programs.determinism.seeding import RandomSource

#: PHP's error message after the fourth collision.
ID_FAILURE = "Failed to create session ID"
_PREFIX = "sess_"
_ALPHABET = string.digits + string.ascii_letters + ",-"
_BITS_PER_CHARACTER = 4, 5, 6
_MIN_ID_LENGTH = 22
#: PHP requests `session.sid_length` bytes, and some versions 60 more.
_REQUEST_SIZES = range(_MIN_ID_LENGTH, 256 + 60 + 1)
_REMEMBERED_REQUESTS = 16
#: The bytes that have become IDs. Searches share this set, because they share session directories.
_used_bytes: set[bytes] = set()


class SessionFiles:
    """The new sessions of all runs of a program.

    The files last as long as this object, because a recorded command may pass an ID to a worker.

    Attributes:
        owners: the run that created each file.
    """

    def __init__(self) -> None:
        self.owners: dict[str, object] = {}
        weakref.finalize(self, _remove, self.owners)


class SessionIds:
    """Supplies the random bytes of one run, and recognizes the session IDs made from them."""

    def __init__(self, files: SessionFiles, seeded: RandomSource | None) -> None:
        self._files, self._seeded = files, seeded
        self._recent: deque[bytes] = deque(maxlen=_REMEMBERED_REQUESTS)

    def random_bytes(self, size: int, flags: int) -> bytes | None:
        """Return the result of getrandom(2), or None to leave the call to the kernel."""
        data = None if self._seeded is None else self._seeded.read(size, flags)
        if size in _REQUEST_SIZES:
            if data is None or data in _used_bytes:
                data = os.urandom(size)
            self._recent.append(data)
        return data

    def owner_of(self, path: str, run: object) -> object | None:
        """If this run generated a session file's ID, return the run that creates the file."""
        name = os.path.basename(path)
        if not name.startswith(_PREFIX):
            return None
        for data in self._recent:
            if _encodes(name.removeprefix(_PREFIX), data):
                _used_bytes.add(data)
                if not os.path.lexists(path):
                    self._files.owners.setdefault(path, run)
                return self._files.owners.get(path)
        return None


def _encodes(session_id: str, data: bytes) -> bool:
    number, positions = int.from_bytes(data, "little"), list(enumerate(session_id))
    return len(session_id) >= _MIN_ID_LENGTH and any(
        all(_ALPHABET[(number >> bits * index) % 2**bits] == char for index, char in positions)
        for bits in _BITS_PER_CHARACTER
    )


def _remove(paths: dict[str, object]) -> None:
    for path in list(paths):
        with contextlib.suppress(OSError):
            os.unlink(path)
