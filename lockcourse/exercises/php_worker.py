"""A worker that runs a learner's PHP code through `php_code/driver.php`.

The driver reports how the code ended as JSON, in a "labkit: returned" marker. The worker then
returns or raises in the same way, so that invariants need not know the answer's language.
"""

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

from locklab.engine.model.errors import LabkitError
from locklab.engine.runtime.handles import Me
from locklab.programs.closing_output import ClosingOutput
from locklab.programs.command_line import parse_command
from locklab.programs.worker import ExternalWorker, emit_events, raise_if_failed
from locklab.stores.http_stub import HttpService

PHP_CODE = Path(__file__).with_name("php_code")
#: The place in the driver or a helper from which PHP says that a function was called.
_CALLER = re.compile(rf"(, called)? in {re.escape(str(PHP_CODE))}/\S+ on line \d+")
#: Errors that mean that the code cannot work on this installation, even if a job may be retried.
_UNDEFINED = re.compile(r'Call to undefined |Class ".*" not found|Undefined constant ')


class PhpException(Exception):
    """An exception that the PHP code did not catch. Subclasses are named after PHP's classes."""

    failure: Failure


class Failure(NamedTuple):
    """An error in one run of the answer.

    Attributes:
        kind: "exception", "slip" for one such as a TypeError, or why grading stopped: "fatal",
            "function" or "extension".
        message: the error, or the name of the missing function or extension.
        lines: the answer's lines in the call stack, innermost first.
        output: what the run had printed.
    """

    kind: str
    message: str
    lines: Sequence[int]
    output: Sequence[str]


@dataclass
class RunLog:
    """What the feedback needs to know about the runs of one answer.

    Attributes:
        workers: the worker that ran most recently under each name.
        connections: the kinds of connection that the answer was given, "pdo" and "redis".
        unusable: the error that stopped the grading, if any.
        first_output: what the first run printed.
    """

    workers: dict[str, PhpWorker] = field(default_factory=dict)
    connections: set[str] = field(default_factory=set)
    unusable: Failure | None = None
    first_output: list[str] | None = None


class PhpWorker(ExternalWorker):
    """Waits for `delay_s`, and then has the driver perform `call`.

    A Python function around an `ExternalWorker` would hide it from the engine's checks of external
    programs, which is why this is a subclass.
    """

    may_stay_idle = True

    def __init__(
        self,
        call: Mapping[str, Any],
        log: RunLog,
        *,
        delay_s: float,
        database: str,
        http: Mapping[str, HttpService],
    ) -> None:
        super().__init__(
            parse_command(["php", str(PHP_CODE / "driver.php")]),
            {"LABKIT_CALL": json.dumps(call)},
            cut=False,
            real_time=False,
            database=database,
            http=http,
        )
        self.__name__ = call["function"] or Path(call["file"]).name
        self.call, self._log, self._delay_s = call, log, delay_s

    def __call__(self, me: Me) -> Any:
        if self._delay_s:
            me.sleep(self._delay_s)
        self._log.workers[me.name] = self
        output: list[str] = []
        if self._log.first_output is None:
            self._log.first_output = output
        outcome: dict[str, Any] = {}
        for action in self.actions(me, ClosingOutput()):
            output += action.output
            if (marker := emit_events(me, action)) is not None:
                outcome = _parse_outcome(marker)
            # PDO rolls back when the process ends, which would hide a transaction left open.
            if outcome.get("in_transaction") or "unusable" in outcome:
                break
        if "message" in outcome:
            raise self._exception(outcome, output)
        raise_if_failed(action)
        return outcome.get("value")

    def _exception(self, outcome: Mapping[str, Any], output: Sequence[str]) -> Exception:
        message = _CALLER.sub("", outcome["message"])
        kind, name = outcome.get("unusable"), outcome.get("error", "")
        if name in ("ParseError", "CompileError") or (
            name == "Error" and _UNDEFINED.match(message)
        ):
            kind = "fatal"
        lines = outcome.get("lines", ())
        if kind:
            self._log.unusable = Failure(kind, message, lines, output)
            return LabkitError(message)
        exception: PhpException = type(name, (PhpException,), {})(message)
        kind = "slip" if outcome.get("is_slip") else "exception"
        exception.failure = Failure(kind, message, lines, output)
        return exception


def _parse_outcome(marker: str | int) -> dict[str, Any]:
    """Parse the driver's report. A script may also print a plain "labkit: returned VALUE"."""
    is_report = isinstance(marker, str) and marker.startswith(('{"value', '{"error', '{"unusable'))
    return json.loads(str(marker)) if is_report else {"value": marker}
