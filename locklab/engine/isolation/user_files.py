"""Decide whether a change would damage a file of the user's, for programs and functions alike.

Every existing file is the user's, unless the check has created it, it is exempt, or the user has
chosen to ignore it.
"""

import os
from collections.abc import Sequence
from fnmatch import fnmatchcase

from locklab.engine.isolation.changes import APPENDS, Change, Operation
from locklab.engine.isolation.exempt_files import (
    RUNTIME_FILE,
    ExemptFiles,
    is_lock_file,
    is_log,
    may_be_log,
    with_slashes,
)
from locklab.engine.isolation.own_files import OWN_FILES
from locklab.engine.model.secret_values import spellings


class UserFiles:
    """The files around the project in the current folder. `ignored` lists shell patterns."""

    def __init__(self, ignored: Sequence[str] = ()) -> None:
        self._ignored = list(map(with_slashes, [*ignored, *map(os.path.realpath, ignored)]))
        self.exempt = ExemptFiles()

    def is_damaged_by(self, change: Change) -> bool:
        path = change.target
        if change.is_exclusive or not os.path.lexists(path):
            return False
        if self._is_exempt(change) or is_lock_file(path) or OWN_FILES.owns(path):
            return False
        return not (change.operation in APPENDS and may_be_log(change.path))

    def is_ignored(self, path: str) -> bool:
        path = with_slashes(path)
        return bool(RUNTIME_FILE.search(path)) or any(
            fnmatchcase(name, pattern) or fnmatchcase(name, f"{pattern}/*")
            for pattern in self._ignored
            for name in spellings(path, pattern)
        )

    def record(self, change: Change, written: set[str]) -> bool:
        """Note which files an allowed change creates. Return whether the check may remove one.

        Args:
            written: the paths of such files that the run has written, which this method updates.
        """
        path, source = change.target, change.source
        if RUNTIME_FILE.search(with_slashes(path)):
            return False
        OWN_FILES.settle()
        if change.operation is Operation.REMOVE:
            written.discard(path)
            return False
        keep = self._is_exempt(change)
        if source:
            OWN_FILES.add_name(source, path, keep=keep)
        elif not os.path.lexists(path):
            OWN_FILES.expect(path, keep=keep)
        if not keep:
            written.add(path)
        is_removable = not keep
        for old in OWN_FILES.children(source) if os.path.isdir(source) else ():
            new = os.path.join(path, os.path.basename(old))  # It moves with its folder.
            is_removable |= self.record(Change(Operation.WRITE, new, source=old), written)
        return is_removable

    def _is_exempt(self, change: Change) -> bool:
        """Whether a check may make this change to any file. It keeps a new file too."""
        path = change.target
        is_ignored = self.is_ignored(change.path) or self.is_ignored(path)
        is_logging = change.operation in APPENDS and is_log(path)
        return is_ignored or is_logging or self.exempt.is_disposable(path)
