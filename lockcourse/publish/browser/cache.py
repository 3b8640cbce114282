"""Keep downloads and build products outside the checkout, under a hash of their inputs."""

import contextlib
import hashlib
import os
import shutil
import tempfile
import time
from collections.abc import Callable, Iterable
from pathlib import Path

from locklab.stores.mysql.installation import cache_directory

#: An entry that has been replaced is kept this long after its last use, for other checkouts.
_KEEP_S = 3600


def cached(name: str, inputs: Iterable[bytes], fill: Callable[[Path], None]) -> Path:
    """Return the folder that `fill` writes for these inputs, calling it only the first time.

    A folder gets its name when it is complete, so builds may run concurrently or be interrupted.
    """
    digest = hashlib.sha256(b"".join(hashlib.sha256(item).digest() for item in inputs))
    entry = cache_directory() / "browser" / name / digest.hexdigest()[:16]
    if not entry.is_dir():
        entry.parent.mkdir(parents=True, exist_ok=True)
        _remove_unused(entry.parent)
        with tempfile.TemporaryDirectory(dir=entry.parent) as scratch:
            draft = Path(scratch, "draft")
            draft.mkdir()
            fill(draft)
            try:
                draft.rename(entry)
            except OSError:
                if not entry.is_dir():  # otherwise another build was faster
                    raise
    os.utime(entry)
    return entry


def _remove_unused(folder: Path) -> None:
    for entry in folder.iterdir():
        with contextlib.suppress(OSError):  # another build may be removing it too
            if entry.stat().st_mtime < time.time() - _KEEP_S:
                # Rename it first, so that an interruption cannot leave half an entry.
                shutil.rmtree(entry.rename(entry.with_suffix(".removed")))
