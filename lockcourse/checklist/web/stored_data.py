"""Keeps the page's packed data in a file, because rendering every listing takes seconds.

Installing Lock Lab writes the file (see build_hook.py). Its first line is a hash of the checklist's
files, so the data is rendered again after any of them has changed.
"""

import hashlib
import os
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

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
    # Another process may be writing the same file, and an installation may be read-only.
    temporary = path.with_name(f"{FILE_NAME}.{os.getpid()}")
    with suppress(OSError):
        temporary.write_text(f"{digest}\n{text}\n", "ascii")
        temporary.replace(path)
    with suppress(OSError):
        temporary.unlink()
    return text


def _digest(sources: Path) -> str:
    digest = hashlib.sha256()
    for folder, subfolders, names in os.walk(sources):
        subfolders[:] = sorted(set(subfolders) - {"__pycache__"})
        for name in sorted(names):
            if not name.startswith((FILE_NAME, ".")):
                path = Path(folder, name)
                digest.update(path.relative_to(sources).as_posix().encode())
                digest.update(path.read_bytes())
    return digest.hexdigest()
