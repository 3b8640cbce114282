"""Put replies into words."""

from locklab.drawing.statements import access_of, returned_rows
from locklab.engine.model import resp
from locklab.engine.model.commands import WRITE_STEP, Command
from locklab.engine.model.contents import differences
from locklab.engine.model.transitions import Transition, renewed_keys

_SQL_WRITES = ("INSERT", "UPDATE", "DELETE")
_CONDITIONAL_SETS = ("SETNX", "HSETNX", "EXPIRE", "PEXPIRE")
_ROWS_MAX = 3  # a longer result is only counted
_NAMED_COLUMNS_MAX = 3  # a wider row is shown without its column names


def describe_reply(command: Command, reply: bytes, transition: Transition) -> str:
    """Say what a reply means, because a bare 1 can be a row count, a token or a success."""
    text, value = resp.show(reply), resp.decode(reply)
    if command.statement is not None and isinstance(value, list):
        return _describe_rows(command, reply, transition)
    if not isinstance(value, int):
        return text
    if command.argvs == (WRITE_STEP,) or access_of(command).operation in _SQL_WRITES:
        return _count(value, "row")
    return text if command.statement else _describe_number(command, value, transition)


def _describe_number(command: Command, value: int, transition: Transition) -> str:
    if command.name in ("DEL", "UNLINK", "DELEX", "DELIFEQ", "EXISTS"):
        return _count(value, "key")
    if command.name in _CONDITIONAL_SETS:
        return "1 (set)" if value else "0 (not set)"
    if command.name == "SEND":
        if transition.before != transition.after:
            return "done"
        return "duplicate ignored" if value else "rejected"
    if command.script:
        return _describe_script(value, transition)
    return str(value)


def _describe_rows(command: Command, reply: bytes, transition: Transition) -> str:
    rows = resp.decode(reply)
    if not 0 < len(rows) <= _ROWS_MAX:
        return _count(len(rows), "row")
    named = returned_rows(command, reply, transition.after)
    if len(named) == 1 and len(named[0]) <= _NAMED_COLUMNS_MAX:
        return ", ".join(f"{column} = {value}" for column, value in named[0].items())
    text = resp.show(reply)
    if len(rows) > 1:
        return f"{len(rows)} rows: {text[1:-1]}"
    returns_void = text == '[[""]]' and "pg_advisory" in str(command)
    return "OK" if returns_void else text[2:-2]


def _describe_script(value: int, transition: Transition) -> str:
    """A script's number has no fixed meaning, so describe what the script did to the data."""
    old, new = differences(transition.before, transition.after)
    acquired = any(key.expires_at_ms is not None for name, key in new.items() if name not in old)
    counted = any(key.expires_at_ms is None and key.text == str(value) for key in new.values())
    if acquired and counted:
        return f"token {value}"
    if value == 1 and old and not new:
        return "deleted"
    if value == 1 and (old or renewed_keys(transition)) and _only_ttls_differ(transition):
        return "renewed"
    return "0 (no effect)" if value == 0 and not old and not new else str(value)


def _only_ttls_differ(transition: Transition) -> bool:
    old, new = differences(transition.before, transition.after)
    return old.keys() == new.keys() and all(old[name].value == new[name].value for name in old)


def _count(number: int, noun: str) -> str:
    return f"{number} {noun}{'s' * (number != 1)}"
