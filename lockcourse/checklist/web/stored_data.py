"""Keeps the page's packed data in a file, because rendering every listing takes seconds.

Installing Lock Lab writes the file (see build_hook.py). Its first line is a hash of the checklist's
files, so the data is rendered again after any of them has changed.
"""

import hashlib
import os
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from locklab.engine.model.writing import write_atomically

SOURCES = Path(__file__).parent.parent
FILE_NAME = "page.packed"


def stored(render: Callable[[], str], sources: Path = SOURCES) -> str:
    """Return what `render` returned for these sources, and call it only if that is not stored."""
    path, digest = sources / "web" / FILE_NAME, _digest(sources)
    with suppress(OSError, ValueError):
        stored_digest, text, end = path.read_text("ascii").split("\n")
        if (stored_digest, end) == (digest, ""):
            return text
    text = render()
    with suppress(OSError):  # An installation may be read-only.
        write_atomically(path, f"{digest}\n{text}\n".encode())
    return text


def _digest(sources: Path) -> str:
    digest = hashlib.sha256()
    for folder, subfolders, names in os.walk(sources):
        subfolders[:] = sorted(set(subfolders) - {"__pycache__"})
        for name in sorted(names):
            if name != FILE_NAME and not name.startswith("."):
                path = Path(folder, name)
                digest.update(path.relative_to(sources).as_posix().encode())
                digest.update(path.read_bytes())
    return digest.hexdigest()
