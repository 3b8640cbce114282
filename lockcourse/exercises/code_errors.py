"""Recognize the errors in an answer's code, such as a misspelled column or a slip in Lua.

Such an error usually breaks an invariant too, above all if the answer ignores it. The invariant's
advice would then mislead, so the feedback starts with the error.
"""

import re
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Any, NamedTuple

from lockcourse.exercises.source_lines import Line, Origins, listing, raised_in
from locklab.engine.model import resp
from locklab.engine.model.commands import Command
from locklab.engine.model.exchanges import exchanges
from locklab.engine.model.formatting import shortened
from locklab.engine.model.rejections import is_redis_rejection, sql_rejection
from locklab.engine.model.schedule import RUN, TIME
from locklab.engine.model.slips import Slip
from locklab.engine.model.trace import Trace

SQL_REJECTED = "The database rejected an SQL statement: "
_MAX_COMMAND_LENGTH = 200
#: The simulator's message, with the script's hash, an internal file name and a stack trace.
_LUA_ERROR = re.compile(
    r'(ERR )?Error running script .*?\[string "<python>"\]:(?P<line>\d+): (?P<error>.*?)'
    r"(\s+stack traceback:.*?)?(?=\.?$)",
    re.MULTILINE,
)
#: Slips that the engine does not count as rejections. For these, phpredis only returns false.
_OTHER_REDIS_ERRORS = re.compile(
    r"WRONGTYPE|value is not (an integer|a valid float)|invalid expire time|Error running script"
)
_MYSQL_MANUAL = re.compile(r"; check the manual .*? to use")
#: Hints for syntax from other databases, by the error that SQLite reports.
_SQLITE_HINTS = {
    'near "FOR": syntax error': (
        "This table is in SQLite, which has no FOR UPDATE. Use BEGIN IMMEDIATE, which blocks other "
        "writers until you COMMIT."
    ),
    'near "START": syntax error': "This table is in SQLite, where a transaction starts with BEGIN.",
}


class CodeError(NamedTuple):
    """What went wrong, and a listing of where."""

    sentence: str
    excerpt: str
    in_lua: bool = False


def is_sequential(trace: Trace) -> bool:
    """Whether the workers ran one after the other, without a fault."""
    turns = [worker for worker, _ in groupby(step.move.worker for step in trace.steps) if worker]
    has_fault = any(step.move.kind not in (RUN, TIME) for step in trace.steps)
    return len(turns) == len(set(turns)) and not has_fault


def readable(text: str) -> str:
    """Replace the simulator's report of a Lua error with its line and its message."""
    return _LUA_ERROR.sub(r"Line \g<line> of your Lua script: \g<error>", text)


def python_error(trace: Trace, origins: Origins) -> CodeError | None:
    """Return the first exception that indicates a slip rather than a failed operation."""
    for worker, error in raised_in(trace).items():
        line = origins.exceptions.get(worker)
        if line and isinstance(error, NameError | AttributeError | TypeError):
            sentence = f"Your function raised {type(error).__name__}: {str(error).rstrip('.')}."
            advice = Slip(str(error), line.text).advice
            return CodeError(f"{sentence} {advice}".rstrip(), listing({line: ()}))
    return None


def rejected_command(trace: Trace, origins: Origins) -> CodeError | None:
    """Return the first command that a server refused to run, even if the answer carried on."""
    errors = (
        rejection(exchange.command, exchange.reply, origins.steps.get(exchange.sent.number))
        for exchange in exchanges(trace)
    )
    return next(filter(None, errors), None)


def rejection(command: Command, reply: bytes | None, line: Line | None = None) -> CodeError | None:
    """Explain the reply if it says that the command, sent from this line, is malformed."""
    if reply is None:
        return None
    if command.statement and (rejected := sql_rejection(command.statement, reply)):
        error = _MYSQL_MANUAL.sub("", rejected.error)
        hints = "".join(f" {hint}" for text, hint in _SQLITE_HINTS.items() if text in error)
        return CodeError(f"{SQL_REJECTED}{error}.{hints}", _sent(command, line))
    for error in _errors_in(resp.decode_all(reply)) if command.store == "redis" else ():
        if is_redis_rejection(error) or _OTHER_REDIS_ERRORS.search(error):
            return _redis_error(error, command, line)
    return None


def _errors_in(replies: Sequence[Any]) -> Iterator[str]:
    for reply in replies:
        if isinstance(reply, resp.ErrorReply):
            yield str(reply)
        elif isinstance(reply, list):  # from EXEC
            yield from _errors_in(reply)


def _sent(command: Command, line: Line | None) -> str:
    text = shortened(str(command), _MAX_COMMAND_LENGTH)
    return listing({line: [f"sent {text}"]}) if line else text


def _redis_error(error: str, command: Command, line: Line | None) -> CodeError:
    message = error.removeprefix("ERR ").rstrip(".")
    if command.name not in ("EVAL", "EVALSHA"):
        return CodeError(f"Redis rejected a command: {message}.", _sent(command, line))
    words = [word.decode(errors="replace") for word in command.argvs[0]]
    script = words[1] if command.name == "EVAL" and words[1:] else ""
    excerpt, text = listing({line: ()}) if line else "", ""
    if lua := _LUA_ERROR.search(error):
        message = lua["error"]
        script_lines = dict(enumerate(script.split("\n"), 1))
        if text := script_lines.get(int(lua["line"]), "").strip():
            excerpt = _script_line(text, line) or f"{text}\n{excerpt}".strip()
    place = f"Line {lua['line']} of your Lua script" if lua else "Your Lua script"
    sentence = f"{place} failed: {message}."
    if "attempt to compare" in message and "string" in message:
        sentence += " GET and ARGV give strings, so convert them with tonumber()."
    elif " near " in message and re.search(r"===|!|&&|\|\|", text):
        sentence += ' The operators in Lua are "==", "~=", "and", "or" and "not".'
    elif words[2:3] == ["0"] and "KEYS[" in script:
        sentence += " KEYS is empty, because the call to eval() does not give the number of keys."
    elif "arguments must be strings" in message:
        sentence += " An argument is probably nil. KEYS and ARGV each count from 1."
    return CodeError(sentence, excerpt, in_lua=True)


def _script_line(text: str, call: Line | None) -> str:
    """Quote the line of the answer that contains this line of Lua, or return ""."""
    if call is None:
        return ""
    # Prefer a whole line, because a short one such as "end" is also part of other words.
    lines = [Line(call.file, number) for number in range(1, len(call.file.lines) + 1)]
    matches = [line for line in lines if line.text.strip() == text]
    matches = matches or [line for line in lines if text in line.text]
    return listing({matches[0]: ()}) if len(matches) == 1 else ""
