"""Maintain the reader's working copies of the notebooks, in a folder that Git ignores.

The copies have no outputs, which would reveal the answers, and editing them cannot cause a merge
conflict. Unedited copies are updated automatically. A copy with edits or outputs is never
overwritten: it is either left in place or renamed as a backup.
"""

import hashlib
import json
from itertools import count
from pathlib import Path

from labkit.workbook import manual
from labkit.workbook.files import (
    chapter_number,
    command,
    find_by_number,
    originals,
    write_atomically,
)

RECORD = ".handed-out.json"  # maps each file to the fingerprint of the version last copied
OLD_FOLDER = "more/"  # earlier releases put chapters 05b to 09 here


def update(source: Path, copies: Path) -> list[str]:
    """Create or update the working copies, and return messages for the reader."""
    folder = _WorkingCopies(source, copies)
    messages = [line for original in originals(source) for line in folder.update(original)]
    messages += folder.retire_old_folder()
    folder.save_record()
    return messages


def reset(number: str, source: Path, copies: Path) -> list[str]:
    """Replace one working copy with the original, backing up the reader's work."""
    folder, original = _WorkingCopies(source, copies), find_by_number(number, originals(source))
    messages = folder.install(original)
    folder.save_record()
    return [f"{copies.name}/{original.name} was reset.", *messages]


def most_recently_used(copies: Path) -> Path | None:
    """Return the notebook that the reader most recently edited or ran, if any."""
    record = {copies / name: recorded for name, recorded in _read_record(copies).items()}
    notebooks = [path for path in copies.glob("*.ipynb") if path in record]
    changed = [path for path in notebooks if _has_reader_changes(_read(path), record[path])]
    return max(changed, key=lambda path: path.stat().st_mtime, default=None)


def strip_outputs(notebook: str) -> str:
    """Return a notebook's JSON without outputs or execution counts."""
    content = json.loads(notebook)
    for cell in content["cells"]:
        if cell["cell_type"] == "code":
            cell["outputs"], cell["execution_count"] = [], None
    return json.dumps(content, indent=1, ensure_ascii=False, sort_keys=True) + "\n"


def fingerprint(notebook: str) -> str:
    """Hash a notebook's cells, ignoring their outputs."""
    try:
        cells = json.loads(notebook)["cells"]
        parts = [[c["cell_type"], "".join(c["source"]), c.get("attachments")] for c in cells]
    except (ValueError, KeyError, TypeError):
        parts = [["not a notebook", notebook, None]]
    return hashlib.sha256(json.dumps(parts, sort_keys=True).encode()).hexdigest()


class _WorkingCopies:
    """The reader's folder and the record of which versions were copied into it."""

    def __init__(self, source: Path, folder: Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self._folder, self._record = folder, _read_record(folder)
        self._in_clone = source.parent.resolve() == folder.parent.resolve()
        if not self._in_clone:
            manual.copy(source.parent, folder, self._record)

    def retire_old_folder(self) -> list[str]:
        """Stop tracking the notebooks in the old subfolder. The files stay as they are."""
        retired = [name for name in self._record if name.startswith(OLD_FOLDER)]
        if not retired:
            return []
        for name in retired:
            del self._record[name]
        return [
            f"All chapters are now in {self._folder.name}/. Your earlier copies in {OLD_FOLDER} "
            "are unchanged; delete that folder when you no longer need them."
        ]

    def update(self, original: Path) -> list[str]:
        """Copy the latest version of a notebook, unless the reader has edited their copy."""
        name = original.name
        target, recorded = self._folder / name, self._record.get(name)
        latest = fingerprint(self._text(original))
        current = fingerprint(_read(target)) if target.exists() else None
        if current == latest:
            self._record[name] = latest
            return []
        if current in (None, recorded):
            notice = f"{name} was updated to the latest version."
            return ([notice] if current else []) + self.install(original)
        if recorded == latest:
            return []
        return [
            f"{name} has a new version; yours is kept, because you edited it. To get the new one"
            f" (yours stays beside it): {command('reset ' + chapter_number(target))}"
        ]

    def install(self, original: Path) -> list[str]:
        """Write a clean copy, first backing up the existing one if it has edits or outputs."""
        name, messages = original.name, []
        target = self._folder / name
        if target.exists() and _has_reader_changes(_read(target), self._record.get(name)):
            backup = _backup_path(target)
            target.rename(backup)
            messages = [f"Your previous copy is saved as {backup.name}."]
        text = self._text(original)
        write_atomically(target, strip_outputs(text))
        self._record[name] = fingerprint(text)
        return messages

    def save_record(self) -> None:
        """Save the fingerprints of the copied versions."""
        text = json.dumps(self._record, indent=1, sort_keys=True)
        write_atomically(self._folder / RECORD, text + "\n")

    def _text(self, original: Path) -> str:
        """The notebook, with links that work from the reader's folder."""
        text = _read(original)
        return text if self._in_clone else manual.redirect_links(text)


def _has_reader_changes(notebook: str, recorded: str | None) -> bool:
    """Whether the notebook has outputs, or differs from the version that was copied."""
    return fingerprint(notebook) != recorded or any(
        cell.get("outputs") for cell in json.loads(notebook)["cells"]
    )


def _backup_path(path: Path) -> Path:
    names = (path.with_name(f"{path.stem}.old-{number}{path.suffix}") for number in count(1))
    return next(name for name in names if not name.exists())


def _read_record(copies: Path) -> dict[str, str]:
    """Load the fingerprints. If they are unreadable, any copy that differs counts as edited."""
    try:
        return dict(json.loads(_read(copies / RECORD)))
    except (OSError, ValueError, TypeError):
        return {}


def _read(path: Path) -> str:
    return path.read_text(encoding="utf-8", errors="replace")
