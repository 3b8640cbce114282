"""The private server's temporary folder on Windows, where no watchdog can remove it.

Jupyter kills a kernel that is slow to exit, so a folder can be left behind. The next start removes
it, but only if it has our mark and nothing uses it any more. The mark is a file that contains the
folder's name. Its owner keeps it open, and Windows refuses to rename a file that is open.
"""

import contextlib
import secrets
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

from locklab.stores.postgresql import pg_ctl

MARK = "created-by-locklab"


@contextlib.contextmanager
def server_folder(bin_dir: Path) -> Iterator[Path]:
    """Remove abandoned folders, then create a new one that is removed afterwards."""
    parent = Path(tempfile.gettempdir())
    for mark in list(parent.glob(f"labkit-*/{MARK}")):
        with contextlib.suppress(OSError):  # It is in use, or another process is removing it.
            if _is_abandoned(mark.parent, bin_dir):
                _remove(mark.parent)
    # An administrator's `mkdtemp` is closed to initdb and the server, which drop those rights.
    # An ordinary folder inherits the permissions of the user's own TEMP folder.
    folder = parent / f"labkit-{secrets.token_hex(6)}"
    folder.mkdir()
    try:
        with (folder / MARK).open("xb", buffering=0) as held_open:
            held_open.write(folder.name.encode())
            yield folder
    finally:
        with contextlib.suppress(OSError):  # The next start tries again.
            _remove(folder)


def _is_abandoned(folder: Path, bin_dir: Path) -> bool:
    """Whether the folder is ours and its server has ended.

    Raises:
        OSError: if its owner still runs, or initdb or `pg_ctl.py`, which write to the log.
    """
    if (folder / MARK).read_bytes() != folder.name.encode(errors="replace"):  # such as a copy
        return False
    for file in folder / MARK, folder / "log":
        if file.exists():
            file.rename(file)
    return pg_ctl.has_ended(bin_dir, folder / "data")


def _remove(folder: Path) -> None:
    """Delete the mark last, so that the next start can finish an interrupted removal."""
    for entry in list(folder.iterdir()):
        if entry.is_dir():
            shutil.rmtree(entry)
        elif entry.name != MARK:
            entry.unlink()
    (folder / MARK).unlink()
    folder.rmdir()
