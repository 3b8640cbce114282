"""Read users' text files, which must be UTF-8 or UTF-16, up to a size limit."""

import re
from pathlib import Path

from locklab.engine.model.errors import LabkitError
from locklab.engine.model.reading import decode_text

_SIZE_HINT = "Use a smaller part of it."
#: Matches what the error handler "surrogateescape" leaves for a byte that it could not decode.
UNDECODED = re.compile(r"[\udc80-\udcff]")


def encoding_error(name: str) -> LabkitError:
    """Build the error for a file, or a part of one, that could not be decoded."""
    return LabkitError(
        f"{name} is not UTF-8 or UTF-16 text. Save the file as UTF-8 (in Excel: CSV UTF-8)."
    )


def file_text(content: bytes, name: str, errors: str = "strict") -> str:
    """Return a file's text without byte order marks, of which joined files have several.

    Raises:
        LabkitError: the file is not text, or has bytes that the handler `errors` does not take.
    """
    try:
        text = decode_text(content, errors)
    except UnicodeDecodeError:
        raise encoding_error(name) from None
    if "\0" in text:  # as in a workbook, an archive, or a log that a crash has damaged
        line = text.count("\n", 0, text.index("\0")) + 1
        raise encoding_error(f"Line {line:,} of {name}")
    return text.replace("\ufeff", "")


def read_text(path: Path, max_bytes: int, advice: str = _SIZE_HINT, errors: str = "strict") -> str:
    """Return a file's text, as `file_text` does. A leading `~` in the path is expanded.

    Raises:
        LabkitError: the file is unreadable, larger than `max_bytes`, or not text.
    """
    try:
        path = path.expanduser()
        with path.open("rb") as file:
            content = file.read(max_bytes + 1)
    except (OSError, RuntimeError, ValueError) as error:
        hint = "" if path.is_absolute() else f" The current directory is {Path.cwd()}."
        raise LabkitError(f"{path} cannot be read: {reason(error)}.{hint}") from None
    check_size(len(content), max_bytes, path.name, advice)
    return file_text(content, path.name, errors)


def check_size(size: int, max_bytes: int, name: str, advice: str = _SIZE_HINT) -> None:
    """Raise LabkitError if `size` exceeds the limit."""
    if size > max_bytes:
        raise LabkitError(f"{name} exceeds the limit of {max_bytes / 1e6:g} MB. {advice}")


def reason(error: Exception) -> str:
    """Return an error's message, without the errno and file name that OSError adds."""
    return getattr(error, "strerror", None) or str(error)


def replace_surrogates(text: str) -> str:
    """Replace surrogates with question marks, so that the text can be printed and saved.

    They stand for bytes that could not be decoded, in a file or from a misconfigured terminal.
    """
    return text.encode("utf-8", "replace").decode()
