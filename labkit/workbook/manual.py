"""Put the documentation beside the reader's notebooks when they work outside a clone.

The chapters link to `../docs` and `../examples`, and Jupyter can only open files below the
directory in which it was started.
"""

import hashlib
import os
from collections.abc import Iterator
from pathlib import Path

FOLDER = "manual"


def copy(project: Path, destination: Path, checksums: dict[str, str]) -> None:
    """Copy or refresh each file, unless the reader has edited it.

    Args:
        checksums: file -> checksum of the version last copied. Updated in place.
    """
    for original in _files(project):
        name = f"{FOLDER}/{original.relative_to(project).as_posix()}"
        target = destination / name
        if target.exists() and _checksum(target.read_bytes()) != checksums.get(name):
            continue
        content = original.read_bytes().replace(b"](../notebooks/", b"](../../")
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_bytes(content)
        checksums[name] = _checksum(content)


def redirect_links(notebook: str) -> str:
    """Point the links that leave the notebook's folder at the copied documentation."""
    return notebook.replace("](../", f"]({FOLDER}/")


def _files(project: Path) -> Iterator[Path]:
    for part in ("docs", "examples"):
        for folder, subfolders, names in os.walk(project / part):
            subfolders[:] = set(subfolders) - {"node_modules", "__pycache__"}
            yield from (Path(folder, name) for name in names)


def _checksum(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()
