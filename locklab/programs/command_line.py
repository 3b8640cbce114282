"""Split a worker's command line into arguments, and diagnose common reasons why it cannot run.

The command is executed directly, not by a shell, so only quoting and `~` are interpreted.
"""

import codecs
import os
import re
import shlex
import shutil
from collections.abc import Iterator, Sequence
from pathlib import Path

from locklab.engine.model.errors import LabkitError

#: The usual interpreter for each file extension.
_INTERPRETERS = {
    ".php": "php",
    ".py": "python3",
    ".js": "node",
    ".mjs": "node",
    ".rb": "ruby",
    ".sh": "sh",
}
_TYPOGRAPHIC_QUOTES = "\u201c\u201d\u201e\u2018\u201a"  # often pasted from a word processor


def parse_command(command: str | Sequence[str]) -> tuple[str, ...]:
    """Return the argument list. In a string, `~` expands to the home directory.

    Raises:
        LabkitError: if the command cannot be run. The message suggests a correction.
    """
    try:
        argv = tuple(shlex.split(command) if isinstance(command, str) else command)
    except ValueError as error:
        raise LabkitError(
            f"process({command!r}): {error}. Check that every quote is closed."
        ) from None
    if not argv or not all(isinstance(argument, str) for argument in argv):
        raise LabkitError(f'process({command!r}): write a command, such as ["php", "worker.php"].')
    if isinstance(command, str):
        argv = tuple(os.path.expanduser(argument) for argument in argv)
        for reason in _quoting_errors(argv):
            raise LabkitError(f"process({command!r}): {reason}")
    if shutil.which(argv[0]) is None:
        raise LabkitError(
            f'process({command!r}): there is no program "{argv[0]}" here. '
            f"{_missing_program_advice(argv)}"
        )
    _check_shebang(Path(shutil.which(argv[0]) or argv[0]), argv)
    for argument in argv[1:]:
        if Path(argument).suffix.lower() in _INTERPRETERS and os.path.isfile(argument):
            _check_encoding(Path(argument))
    return argv


def _quoting_errors(argv: tuple[str, ...]) -> Iterator[str]:
    """Yield a message for each typographic quote and each unquoted path that contains a space."""
    for first, argument in enumerate(argv):
        if os.path.exists(argument):
            continue
        if argument[:1] and argument[0] in _TYPOGRAPHIC_QUOTES:
            yield f"{argument[0]} is a typographic quote. Use ' or \" instead."
        for last in range(first + 2, len(argv) + 1):
            path = " ".join(argv[first:last])
            if os.path.isfile(path):
                corrected = shlex.join([*argv[:first], path, *argv[last:]])
                yield f'"{path}" has a space in it and needs quotation marks: {corrected}'


def _missing_program_advice(argv: tuple[str, ...]) -> str:
    file = Path(argv[0])
    if not file.exists():
        return "Is it installed, and is its folder in PATH?"
    interpreter = _INTERPRETERS.get(file.suffix.lower(), "php")
    return f'The file is not executable: write "{interpreter} {shlex.join(argv)}".'


def _check_shebang(file: Path, argv: tuple[str, ...]) -> None:
    """Reject a "#!" line with a byte-order mark or CRLF, for which exec gives a confusing error."""
    with file.open("rb") as program:
        line = program.readline(300)
    has_bom = line.startswith(b"\xef\xbb\xbf#!")
    if has_bom or (line.startswith(b"#!") and line.endswith(b"\r\n")):
        problem = "begins with a byte-order mark" if has_bom else "has Windows line endings"
        interpreter = _INTERPRETERS.get(file.suffix.lower(), "sh")
        # sh cannot read such a file either.
        alternative = f"; or write: {interpreter} {shlex.join(argv)}" if interpreter != "sh" else ""
        raise LabkitError(
            f"{file} {problem}, so the system cannot find the interpreter in its first line. "
            f"Save it as UTF-8 without a byte-order mark, with Unix line endings (LF){alternative}."
        )


def _check_encoding(file: Path) -> None:
    """Reject a source file in an encoding that its interpreter would misread."""
    with file.open("rb") as source:
        start = source.read(3_000)
    if start.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        raise LabkitError(
            f"{file} is saved in UTF-16, which interpreters cannot read. Save it as UTF-8."
        )
    declaration = re.search(rb"\b(declare\s*\(\s*strict_types|namespace\s+\w)", start)
    if file.suffix.lower() == ".php" and start.startswith(codecs.BOM_UTF8) and declaration:
        raise LabkitError(
            f"{file} begins with a byte-order mark. PHP treats it as output, and "
            f"{declaration[1].split(b'(')[0].split()[0].decode()} must precede all output. "
            f"Save it as UTF-8 without a byte-order mark."
        )
