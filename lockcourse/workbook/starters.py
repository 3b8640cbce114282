"""Copy the PHP exercises' starters and solutions to the reader's folder.

The reader writes their answer into the starter. A file is therefore replaced only if it is, byte
for byte, the version that was last copied. Not even `reset` replaces any other.
"""

import hashlib
from collections.abc import Iterator
from pathlib import Path

from locklab.engine.model.writing import make_folder, read_if_present, write_with_backup

FOLDER = "php"
_ADVICE = "rename or delete your file, and open the workbook again."


def copy(
    source: Path, destination: Path, checksums: dict[str, str], resetting: Path | None = None
) -> Iterator[str]:
    """Create or refresh the files, and yield a message for each one that the reader should see.

    Args:
        checksums: file -> checksum of the version last copied. Updated in place.
        resetting: the notebook that is being reset. Files that it does not mention are left
            alone. A file's number cannot tell, because it stays when its exercise moves.
    """
    notebooks = [resetting] if resetting else source.glob("*.ipynb")
    text = "".join(notebook.read_text("utf-8") for notebook in notebooks)
    for original in sorted((source / FOLDER).rglob("*")):
        name = original.relative_to(source).as_posix()
        # A former exercise's files go only to readers who had them, for their older notebook.
        is_wanted = original.name in text or (not resetting and name in checksums)
        if not original.is_file() or not is_wanted:
            continue
        content = original.read_bytes()
        if _refresh(destination / name, content, checksums.get(name)):
            checksums[name] = _checksum(content)
            continue
        if checksums.get(name) != _checksum(content):
            yield (
                f"{name} has a new version; yours is kept, because you edited it. "
                f"To get the new one, {_ADVICE}"
            )
        elif resetting:
            yield f"{name} was not reset, because you edited it. To get the original, {_ADVICE}"


def _refresh(target: Path, content: bytes, recorded: str | None) -> bool:
    """Make `target` contain `content`, unless the reader has edited it. Return whether it does."""

    def is_edited(current: bytes) -> bool:
        return current != content and _checksum(current) != recorded

    current = read_if_present(target)
    if current is not None and is_edited(current):
        return False
    if current != content:
        make_folder(target.parent)
        write_with_backup(target, content, is_edited)  # an editor may save it at this moment
    return True


def _checksum(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()
