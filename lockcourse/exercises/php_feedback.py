"""Add a PHP answer's own source lines and output to its mark."""

from __future__ import annotations

import contextlib
import re
import sys
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from lockcourse.exercises.marking import Mark
from lockcourse.exercises.php_worker import Failure, RunLog
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.formatting import shortened
from locklab.engine.model.trace import Trace
from locklab.programs.call_stacks import capture
from locklab.programs.markers import MARKER_PREFIX
from locklab.programs.recorded_path import find_path

_MAX_LINE_LENGTH, _MAX_OUTPUT_LINES, _MAX_FRAMES = 120, 40, 3
_COMPARED_LENGTH = 60  # a mark may abbreviate an exception's message
_DEBIAN_PACKAGES = {
    "redis": "php-redis",
    "pdo_mysql": "php-mysql",
    "pdo_pgsql": "php-pgsql",
    "curl": "php-curl",
    "mbstring": "php-mbstring",
}
#: How PHP reports the use of an extension that is not loaded.
_USES_EXTENSION = {
    "curl": re.compile(r"undefined function (\S+\\)?curl_(init|multi_init)\("),
    "mbstring": re.compile(r"undefined function (\S+\\)?mb_str(len|tolower|toupper)\("),
}
_NAMESPACED_CLASS = re.compile(r'Class "\S+\\(PDO\w*|Redis\w*|\w*Exception)" not found')


class AnswerFile(NamedTuple):
    """The answer's real path, and the name by which the learner knows it."""

    path: Path
    name: str

    def listing(self, numbers: Iterable[int]) -> list[str]:
        """Quote lines as "name:number  text"."""
        lines = self.path.read_bytes().splitlines() or [b""]
        quoted = []
        for number in numbers:
            number = min(number, len(lines))  # an unexpected end of file is after the last line
            text = shortened(lines[number - 1].decode("utf-8", "replace").strip(), _MAX_LINE_LENGTH)
            quoted.append(f"{self.name}:{number}  {text}")
        return quoted


def missing_php() -> str:
    """Say how to install PHP with everything that the exercises use."""
    command = (
        "brew install php && pecl install redis"
        if sys.platform == "darwin"
        else "sudo apt-get install php-cli php-redis php-mysql php-pgsql"
    )
    return _not_installed("PHP", command)


def missing_extension(name: str) -> str:
    """Say how to install one extension."""
    if sys.platform != "darwin":
        command = f"sudo apt-get install {_DEBIAN_PACKAGES[name]}"
    else:  # Homebrew's PHP includes the others
        command = "pecl install redis" if name == "redis" else "brew install php"
    return _not_installed(f'PHP\'s "{name}" extension', command)


def _not_installed(what: str, command: str) -> str:
    system = "With Homebrew" if sys.platform == "darwin" else "On Debian or Ubuntu"
    return (
        f"Your code cannot run, because {what} is not installed. {system}, run:\n{command}\n"
        "You can also answer in Python."
    )


def explained(mark: Mark, file: AnswerFile, log: RunLog) -> Mark:
    """Return the mark with the lines and the output that concern it."""
    if log.unusable is not None:
        sections = _failure_sections(log.unusable, file)
        return Mark(False, _why_unusable(log.unusable, file), source=_joined(sections))
    failure = None if mark.solved else _mentioned_exception(mark, log)
    if mark.trace is not None and not mark.solved:
        sections = [
            ("The exception came from:", _stack(failure, file)),
            ("The steps came from these lines:", _step_lines(mark.trace, file, log)),
            *_trace_output(mark.trace, log),
        ]
    elif failure is not None:
        sections = _failure_sections(failure, file)
    else:
        sections = [("In its first run, your code printed:", _printed(log.first_output or ()))]
    return replace(mark, source=_joined(sections) or mark.source)


def _why_unusable(failure: Failure, file: AnswerFile) -> str:
    if failure.kind == "extension":
        return missing_extension(failure.message)
    if failure.kind == "function":
        source = file.path.read_text("utf-8", "replace")
        defined = ", ".join(f"{name}()" for name in re.findall(r"\bfunction\s+(\w+)", source))
        return (
            f"{file.name} must define the function {failure.message}(), outside any class. "
            f"It defines {defined or 'no functions'}. Check the name, and save the file."
        )
    for extension, pattern in _USES_EXTENSION.items():
        if pattern.search(failure.message):
            return missing_extension(extension)
    sentence = f"PHP cannot run your code: {failure.message.rstrip('.')}."
    if builtin := _NAMESPACED_CLASS.search(failure.message):
        return f"{sentence} Inside a namespace, write \\{builtin[1]}."
    return sentence


def _mentioned_exception(mark: Mark, log: RunLog) -> Failure | None:
    for message, failure in log.exceptions.items():
        if f": {message.rstrip('.')[:_COMPARED_LENGTH]}" in mark.sentence:
            return failure
    return None


def _failure_sections(failure: Failure, file: AnswerFile) -> list[tuple[str, list[str]]]:
    # PHP prints a fatal error itself, and the mark already states it.
    output = [line for line in failure.output if not line.startswith("Fatal error: ")]
    return [
        ("The error came from:", _stack(failure, file)),
        ("Before that, your code printed:", _printed(output)),
    ]


def _stack(failure: Failure | None, file: AnswerFile) -> list[str]:
    return file.listing(list(dict.fromkeys(failure.lines))[:_MAX_FRAMES]) if failure else []


def _step_lines(trace: Trace, file: AnswerFile, log: RunLog) -> list[str]:
    """Quote each step's innermost and outermost line of the answer. This needs PHP's pcntl."""
    lines: dict[int, list[str]] = {}
    numbers = [step.number for step in trace.steps]
    for name in filter(log.workers.__contains__, trace.worker_names):
        with contextlib.suppress(LabkitError, OSError):  # the mark is valid without the lines
            for number, stack in capture(log.workers[name], name, trace, numbers):
                own = [frame.line for frame in stack if frame.file == str(file.path)]
                if quoted := file.listing(dict.fromkeys(own[:1] + own[-1:])):
                    callers = [f"         called from {line}" for line in quoted[1:]]
                    lines[number] = [f"{number:>2}  {name}  {quoted[0]}", *callers]
    return [line for number in sorted(lines) for line in lines[number]]


def _trace_output(trace: Trace, log: RunLog) -> Iterator[tuple[str, list[str]]]:
    for name in filter(log.workers.__contains__, trace.worker_names):
        if path := find_path(log.workers[name].reply_trees(name), name, trace):
            output = [line for node in path.nodes if node.action for line in node.action.output]
            yield f"Worker {name} printed:", _printed(output)


def _printed(output: Iterable[str]) -> list[str]:
    lines = [shortened(line, 2 * _MAX_LINE_LENGTH) for line in output if MARKER_PREFIX not in line]
    return lines if len(lines) <= _MAX_OUTPUT_LINES else [*lines[:_MAX_OUTPUT_LINES], "..."]


def _joined(sections: Iterable[tuple[str, Sequence[str]]]) -> str:
    return "\n".join("\n  ".join([title, *lines]) for title, lines in sections if lines)
