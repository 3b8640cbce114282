"""Look for signs that a program on the real clock uses that clock.

Such a program's clock readings cannot be observed, so this examines its commands and its source
files. Libraries are left out unless they implement locks, because every framework and client reads
the clock somewhere. Elapsed time that is measured only there or in compiled code, and never sent to
a store, is missed.

Known gap: of the libraries, only PHP packages named lock, mutex or semaphore are read. Classes that
are autoloaded under `php -r` or `php -n` are not read either.
"""

import os
import re
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

from greenlet import greenlet

from locklab.engine.model.commands import Command
from locklab.engine.model.timestamps import DAY_S, as_text, find_timestamps, starting_at

_RECENT_MS = 32 * DAY_S * 1_000
_CLOCK_CALL = re.compile(
    r"\b(?:(?:micro|hr|strto|strf|local|gm)?time|(?:gm)?date|date_create|gettimeofday|monotonic"
    r"|perf_counter|clock_gettime|(?:utc)?now|today|currentTimeMillis|nanoTime)(?:_ns)?(?=[(])"
    r"|\bnew [\w\\]*Carbon\w*|->(?:isPast|isFuture|diffIn\w+)(?=[(])"
    r"|\bnew \\?Date\w*|\bTime\.(?:now|current)\b|\bhrtime\b|\$SECONDS\b|\bdate \+%s"
)
#: Every Laravel entry point has this line, for profiling.
_LARAVEL_BOOT_TIME = "define('LARAVEL_START', microtime(true))"
#: A quoted script name, as in `require __DIR__ . '/lock.php'`.
_INCLUDED_FILE = re.compile(r"""["']/?([\w./-]+\.(?:php|[cm]?js|rb|sh))["']""")
#: The names in a Python import, or the path in a relative import of Node.js or Ruby.
_PYTHON_IMPORT = re.compile(r"^[ \t]*(?:from ([\w.]+) )?import ([\w., ]*)", re.MULTILINE)
_RELATIVE_IMPORT = re.compile(r"""(?:["'](?=\.\.?/)|require_relative ["'])([\w./-]+)["']""")
_LIBRARY = re.compile(r"/(?:vendor|share/(?:php|pear))/([^/]+/(?:Component/)?[^/]+|[^/]+$)")
_LOCK_PACKAGE = re.compile(r"(?<![bc])lock|mutex|semaphore", re.IGNORECASE)
_SCRIPT_BYTES_MAX = 1_000_000


def has_real_timestamp(command: Command) -> bool:
    """Whether a command contains a time close to the real one."""
    text = as_text(b" ".join(word for argv in command.argvs for word in argv))
    now_s = greenlet(time.time).switch()  # in a worker's own greenlet, the clock is virtual
    with starting_at(int(now_s)):
        return any(
            abs(match.ms) < _RECENT_MS for match in find_timestamps(f"{text} {command.text}")
        )


def find_clock_call(argv: Sequence[str], loaded: Sequence[Path] = ()) -> str | None:
    """Describe the first use of a clock in a program's scripts, such as "time in job.php"."""
    for name, source in sources(argv, loaded):
        if match := _CLOCK_CALL.search(source.replace(_LARAVEL_BOOT_TIME, "")):
            return f'"{match[0]}" in {name}'
    return None


def sources(argv: Sequence[str], loaded: Sequence[Path] = ()) -> Iterator[tuple[str, str]]:
    """Yield the command line, the scripts that it names, and those that they load."""
    yield "its command line", " ".join(argv)
    paths, seen = [Path(word) for word in argv], set[Path]()
    paths += filter(_is_examined, loaded)
    for path in paths:
        if not (os.path.isfile(path) and os.access(path, os.R_OK)) or path.resolve() in seen:
            continue
        seen.add(path.resolve())
        with path.open(encoding="latin-1") as file:
            source = file.read(_SCRIPT_BYTES_MAX)
        if "\0" not in source:
            yield str(path), source
            paths += filter(_is_examined, _imports(path, source))


def _imports(path: Path, source: str) -> Iterator[Path]:
    """Yield the paths that a script's imports may refer to. Most do not exist."""
    yield from (path.parent / name for name in _INCLUDED_FILE.findall(source))
    for name in _RELATIVE_IMPORT.findall(source):
        yield from (path.parent / f"{name}{end}{path.suffix}" for end in ("", "/index"))
    for package, names in _PYTHON_IMPORT.findall(source):
        for name in ("", *names.replace(",", " ").split()):
            for root in (Path(), *path.parents[:3]):
                module = root.joinpath(*package.split("."), *name.split("."))
                yield from (Path(f"{module}.py"), module / "__init__.py")


def _is_examined(path: Path) -> bool:
    library = _LIBRARY.search(f"/{path}")
    return library is None or bool(_LOCK_PACKAGE.search(library[1]))
