"""Write a user's files so that a crash, a full disk or a concurrent process cannot damage them.

The content first goes to a temporary file in the same folder, and gets its final name only when it
is complete. A killed process leaves that file behind, and a later write to the folder removes it.
"""

import contextlib
import errno
import os
import secrets
import stat
import time
from collections.abc import Callable, Iterator, Mapping
from itertools import count
from pathlib import Path

_TEMPORARY = ".locklab-{}.part"
#: The age at which a temporary file is assumed to belong to a process that was killed.
_ABANDONED_AFTER_S = 600


def write_atomically(path: Path, text: str | bytes) -> None:
    """Create or replace a file. As with `open`, a symbolic link is followed."""
    if path.exists() and not path.is_file():  # a pipe or a device, which must not be replaced
        path.write_bytes(_encode(text))
        return
    path = Path(os.path.realpath(path))
    if path.exists() and not os.access(path, os.W_OK):
        raise PermissionError(errno.EACCES, os.strerror(errno.EACCES), str(path))
    with _staged(path, text) as temporary:
        os.replace(temporary, path)


def write_with_backup(
    path: Path, content: str | bytes, needs_backup: Callable[[bytes], bool]
) -> Path | None:
    """Create or replace a file, and return the backup of its old content, if it needed one.

    The backup gets the first free name such as `notes.old-1.txt`. It is a copy, so the file is
    never missing, and it is unchanged if anything fails.
    """
    backup, saved = None, None
    with _staged(path, content) as temporary:
        # Repeat if an editor has saved the file while the backup was being written.
        while (old := read_if_present(path)) is not None and old != saved and needs_backup(old):
            backup, saved = _write_backup(path, old), old
        os.replace(temporary, path)
    return backup


def write_new(texts: Mapping[Path, str]) -> None:
    """Create all of the files or none of them, without overwriting an existing file.

    A killed process can leave only the first few. Repeating the call then creates the others.

    Raises:
        FileExistsError: a file already exists. The message is its path.
        OSError: a file cannot be written. Those already created are removed.
    """
    existing = [path for path in texts if os.path.lexists(path)]
    for path in existing:
        if len(existing) == len(texts) or not _contains(path, texts[path]):
            raise FileExistsError(path)
    with contextlib.ExitStack() as staging, contextlib.ExitStack() as rollback:
        missing = [path for path in texts if path not in existing]
        for path in missing:
            make_folder(path.parent)
        temporaries = {path: staging.enter_context(_staged(path, texts[path])) for path in missing}
        for path, temporary in temporaries.items():
            if _rename_if_free(temporary, path):
                rollback.callback(path.unlink, missing_ok=True)
            elif not _contains(path, texts[path]):
                raise FileExistsError(path)
        rollback.pop_all()


def make_folder(folder: Path) -> None:
    """Create a folder and its parents, unless they exist."""
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except FileExistsError:
        raise NotADirectoryError(errno.ENOTDIR, f"{folder} is a file, not a folder") from None


def read_if_present(path: Path) -> bytes | None:
    """Return a file's content, or None if it does not exist."""
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return None


def _write_backup(path: Path, content: bytes) -> Path:
    names = (path.with_name(f"{path.stem}.old-{number}{path.suffix}") for number in count(1))
    with _staged(path, content) as temporary:
        return next(name for name in names if _rename_if_free(temporary, name))


@contextlib.contextmanager
def _staged(path: Path, content: str | bytes) -> Iterator[Path]:
    """Yield a complete temporary file beside `path`, with the permissions of `path`."""
    _remove_abandoned(path.parent)
    temporary = path.with_name(_TEMPORARY.format(secrets.token_hex(8)))
    try:
        with temporary.open("xb") as file:
            with contextlib.suppress(OSError):  # a new file, or a file system without permissions
                temporary.chmod(stat.S_IMODE(path.stat().st_mode) | stat.S_IWUSR)
            file.write(_encode(content))
            file.flush()
            os.fsync(file.fileno())
        yield temporary
    except OSError as error:
        if error.filename == str(temporary):  # The user knows only the final name.
            raise OSError(error.errno, error.strerror, str(path)) from None
        raise
    finally:
        with contextlib.suppress(OSError):
            temporary.unlink()


def _rename_if_free(temporary: Path, path: Path) -> bool:
    """Give a temporary file its final name, and return False if that name is taken."""
    try:
        os.link(temporary, path)  # unlike a rename, fails atomically if the target exists
    except FileExistsError:
        return False
    except OSError:  # The file system has no hard links, so claim the name with an empty file.
        try:
            path.touch(exist_ok=False)
        except FileExistsError:
            return False
        try:
            os.replace(temporary, path)
        except OSError:
            path.unlink()
            raise
    return True


def _remove_abandoned(folder: Path) -> None:
    with contextlib.suppress(OSError):
        for temporary in folder.glob(_TEMPORARY.format("[0-9a-f]" * 16)):
            if time.time() - temporary.stat().st_mtime > _ABANDONED_AFTER_S:
                temporary.unlink()


def _contains(path: Path, text: str) -> bool:
    content = _encode(text)
    return path.is_file() and path.stat().st_size == len(content) and path.read_bytes() == content


def _encode(content: str | bytes) -> bytes:
    return content.encode("utf-8") if isinstance(content, str) else content
