"""Explain a PHP answer's mark: its first error, its own source lines, and its output."""

import re
import sys
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path

from lockcourse.exercises import php_reruns
from lockcourse.exercises.code_errors import CodeError, rejected_command
from lockcourse.exercises.marking import Mark, with_origins
from lockcourse.exercises.php_worker import Failure, PhpException, RunLog
from lockcourse.exercises.source_lines import Line, Origins, SourceFile, listing, raised_in
from locklab.engine.model.formatting import shortened
from locklab.engine.model.trace import Trace
from locklab.programs.markers import MARKER_PREFIX

_MAX_LINE_LENGTH, _MAX_OUTPUT_LINES = 240, 40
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
#: How PHP reports Laravel's classes, its facades and helpers, and its methods on a connection.
_USES_LARAVEL = re.compile(
    r'Class "(Illuminate\\|App\\Models\\|(\S+\\)?(DB|Cache|Log|Str|Http|Carbon)")'
    r"|undefined function (\S+\\)?(abort|app|cache|collect|config|dd|dump|logger|now|report"
    r"|rescue|retry|tap|throw_if|throw_unless)\("
    r"|undefined method (PDO::(table|transaction|select|insert|update|statement)|Redis::lock)\("
    r"|method Redis::\w+\(\) cannot be called statically|undefined method Redis::connection\("
    r"|Failed opening required '.*autoload\.php'"
)
_OUT_OF_MEMORY = re.compile(r"Allowed memory size of (\d+) bytes exhausted")
_MISSING_CLASS = re.compile(r'Class "(?:\S+\\)?(\w+)" not found')
_MISSING_CONSTANT = re.compile(r'Undefined constant "(?:\S+\\)?(\w+)"')
_PREPARE = re.compile(r"^[ \t]*((?P<name>\$\w+) *= *)?\$\w+->prepare\((?s:.*?)\);", re.MULTILINE)
_CONNECTIONS = {"pdo": "$db, which is a PDO connection", "redis": "$redis, which is phpredis"}
_PHP_CONSTANTS = {"True": "true", "False": "false", "None": "null"}
#: In quotes, the word is the reader's own string. "None" can also start a sentence.
_PYTHON_CONSTANT = re.compile(r"""(?<!['"])\b(True|False|(?<=returned )None)\b(?!['"])""")
#: What a document or a web page substitutes for spaces and quotes.
_PASTED = re.compile("[\u00a0\u2000-\u200b\u202f]|(?P<quote>[\u2018\u2019\u201c\u201d])")
#: The warnings that indicate a slip, unlike those about a connection that timed out.
_WARNING = re.compile(
    r"Warning: (?P<message>(Undefined|Trying to access|Attempt to read|Array to string|Redis::\w+"
    r"\(\): EXPIRE).*) in (?P<file>/.*) on line (?P<line>\d+)"
)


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


def file_problem(path: Path) -> str:
    """Say why PHP would print the file instead of running it, or return ""."""
    content = path.read_bytes()
    if content.startswith((b"\xff\xfe", b"\xfe\xff")) or b"\0" in content[:4]:
        return f"{path.name} is saved as UTF-16 or UTF-32, which PHP cannot read. Save it as UTF-8."
    if b"<?php" not in content.lower():
        return f"{path.name} must start with <?php, or PHP treats its code as text to print."
    return ""


def _runaway_feedback(error: str) -> str:
    """Explain an error that says that PHP ran out of memory or stack, or return ""."""
    if limit := _OUT_OF_MEMORY.search(error):
        return (
            f"Your code was stopped because it used more than {int(limit[1]) // 2**20} MB of "
            "memory. Look for a function that calls itself, or a loop that never ends."
        )
    if "exit code SIGSEGV" in error:
        return "PHP crashed with a segmentation fault. Look for a function that calls itself."
    return ""


def _in_php(mark: Mark) -> Mark:
    """Spell the constants in a grader's feedback, and in its trace's violation, as PHP does."""

    def respelled(text: str) -> str:
        return _PYTHON_CONSTANT.sub(lambda match: _PHP_CONSTANTS[match[0]], text)

    trace = mark.trace
    if trace and trace.broken:
        trace = replace(trace, broken=respelled(trace.broken))
    return replace(mark, sentence=respelled(mark.sentence), trace=trace)


def explained(mark: Mark, path: Path, log: RunLog) -> Mark:
    """Return the mark with the error, the lines and the output that concern it."""
    return _Answer(path, log).explain(mark)


@dataclass
class _Answer:
    path: Path
    log: RunLog

    @cached_property
    def _file(self) -> SourceFile:
        lines = (line.decode("utf-8", "replace") for line in self.path.read_bytes().splitlines())
        return SourceFile(self.path.name, tuple(lines))

    @property
    def _text(self) -> str:
        return "\n".join(self._file.lines)

    def _line(self, number: int) -> Line:
        """An unexpected end of the file is reported after the last line."""
        return Line(self._file, min(number, len(self._text.rstrip().split("\n"))))

    def explain(self, mark: Mark) -> Mark:
        if failure := self.log.unusable:
            output = self._printed({"Your code": failure.output})
            return Mark(False, "", output=output).led_by(self._why_unusable(failure))
        if sentence := _runaway_feedback(mark.sentence):  # PHP died before the driver could report
            return Mark(False, sentence)
        trace = None if mark.solved else mark.trace
        outputs = self._outputs(trace)
        mark = replace(_in_php(mark), output=self._printed(outputs))
        if mark.solved or mark.undecided:
            return mark
        origins = self._origins(trace) if trace else Origins({}, {})
        error = next(self._errors(trace, origins, outputs.values()), None)
        return with_origins(mark.led_by(error) if error else mark, origins)

    def _outputs(self, trace: Trace | None) -> dict[str, Sequence[str]]:
        if trace is None or not trace.steps:
            return {"In its first run, your code": self.log.first_output or ()}
        return {
            f"Worker {name}": [line for node in nodes if node.action for line in node.action.output]
            for name, nodes in php_reruns.recorded_runs(self.log, trace)
        }

    def _origins(self, trace: Trace) -> Origins:
        steps = php_reruns.step_lines(self.log, trace)
        return Origins(
            {step: self._line(number) for step, number in steps.items()},
            {
                worker: self._line(error.failure.lines[0])
                for worker, error in raised_in(trace).items()
                if isinstance(error, PhpException) and error.failure.lines
            },
        )

    def _errors(
        self, trace: Trace | None, origins: Origins, outputs: Iterable[Sequence[str]]
    ) -> Iterator[CodeError]:
        """Yield the errors, starting with the kinds that tend to cause the others."""
        matches = (_WARNING.search(line) for output in outputs for line in output)
        warnings = [
            self._error(f"PHP warned: {match['message']}", [int(match["line"])])
            for match in matches
            if match and match["file"] == str(self.path)
        ]
        yield from (warning for warning in warnings if "Undefined" in warning.sentence)
        if trace and (rejection := rejected_command(trace, origins)):
            yield rejection
        yield from warnings
        for error in raised_in(trace).values() if trace else ():
            if isinstance(error, PhpException) and error.failure.kind == "slip":
                message = f"Your function raised {type(error).__name__}: {error}"
                yield self._error(message, error.failure.lines)
        for report in php_reruns.caught_slips(self.log, trace):
            message = f"Your code catches and hides this {report['error']}: {report['message']}"
            yield self._error(message, report["lines"])
        for prepared in _PREPARE.finditer(self._text):
            # A statement in a variable may also be passed on, or be executed by a later line.
            use = rf"{re.escape(prepared['name'] or '$')}\b(?!\s*(=|->(?!execute)))"
            is_used = prepared["name"] and re.search(use, self._text, re.IGNORECASE)
            if not is_used and "execute" not in prepared[0].lower():
                number = self._text.count("\n", 0, prepared.start()) + 1
                yield self._error("Your code prepares a statement but never executes it", [number])

    def _why_unusable(self, failure: Failure) -> CodeError:
        if failure.kind == "extension":
            return CodeError(missing_extension(failure.message), "")
        if failure.kind == "function":
            names = re.findall(r"\bfunction\s+(\w+)\s*\(", self._text)
            defined = ", ".join(f"{name}()" for name in names) or "no functions"
            sentence = (
                f"{self.path.name} must define the function {failure.message}(), outside any "
                f"class. It defines {defined}. Check the name, and save the file."
            )
            return CodeError(sentence, "")
        if sentence := _runaway_feedback(failure.message):
            return self._error(sentence, failure.lines)
        for extension, pattern in _USES_EXTENSION.items():
            if pattern.search(failure.message):
                return CodeError(missing_extension(extension), "")
        return self._error(f"PHP cannot run your code: {failure.message}", failure.lines)

    def _error(self, message: str, stack: Sequence[int]) -> CodeError:
        """Quote the line that PHP names, and any other line that may be at fault."""
        message = message.replace(f"{self.path.parent}/", "")
        numbers = [*stack[:1], *map(int, re.findall(r"on line (\d+)", message))]
        lines = [self._line(number) for number in numbers]
        # PHP notices a missing semicolon only when it reads the next statement.
        before = lines[0].previous if lines and "syntax error" in message else None
        advice = self._advice(message, [*lines, *filter(None, [before])])
        if before and not re.search(r"(<\?php|[;{}(\[,:.])\s*(//.*)?$", before.text):
            lines.append(before)
            advice = advice or f"Check whether line {before.number} lacks a semicolon or a comma."
        sentence = f"{message.rstrip('.')}.\n{advice}".rstrip()
        return CodeError(sentence, listing(dict.fromkeys(lines, ())))

    def _advice(self, message: str, lines: Sequence[Line]) -> str:
        if "very first statement" in message and not self._text.startswith("<?"):
            if self._text.startswith("\ufeff"):
                return "The file starts with a byte order mark. Save it as UTF-8 without a BOM."
            return "Delete everything before <?php, including blank lines."
        for line in lines if re.search("syntax error|[uU]ndefined", message) else ():
            if pasted := _PASTED.search(line.text):
                kind = "a curly quote" if pasted["quote"] else "a non-breaking or special space"
                return (
                    f"Line {line.number} contains {kind}, as code copied from a document often "
                    "does. Type the line again, and check the other lines that you pasted."
                )
        if builtin := _NAMESPACED_CLASS.search(message):
            return f"Inside a namespace, write \\{builtin[1]}."
        missing = _MISSING_CLASS.search(message)
        is_model = missing and re.search(rf"\b{missing[1]}::[a-z]\w*\(", self._text)
        if is_model or _USES_LARAVEL.search(message):
            offered = [text for kind, text in _CONNECTIONS.items() if kind in self.log.connections]
            return f"Laravel is not loaded in the exercises. Use {', and '.join(offered)}."
        constant = _MISSING_CONSTANT.search(message)
        if constant and re.search(rf"\${constant[1]}\b", self._text):
            return f"Did you mean ${constant[1]}?"
        return ""

    def _printed(self, outputs: dict[str, Sequence[str]]) -> str:
        sections = []
        for who, output in outputs.items():
            # PHP prints a fatal error itself, and the mark already states it.
            lines = [
                shortened(line.replace(str(self.path), self.path.name), _MAX_LINE_LENGTH)
                for line in output
                if MARKER_PREFIX not in line and not line.startswith("Fatal error: ")
            ]
            if len(lines) > _MAX_OUTPUT_LINES:
                lines[_MAX_OUTPUT_LINES:] = ["..."]
            if "".join(lines).strip("\ufeff"):
                sections.append("\n  ".join([f"{who} printed:", *lines]))
        return "\n".join(sections)
