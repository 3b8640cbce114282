"""Interpret the statements that change settings: SET, RESET and set_config()."""

import functools
import shlex
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from locklab.engine.model.errors import NotModelled
from locklab.sql import POSTGRESQL, Statement, parse
from locklab.sql.statement import literal
from locklab.sql.tokens import Kind, Token, string_value

TIMEOUTS = ("lock_timeout", "statement_timeout", "idle_in_transaction_session_timeout")
_UNIT_MS = {"": 1, "ms": 1, "s": 1_000, "min": 60_000, "h": 3_600_000, "d": 86_400_000}
_SET_CONFIG = ("select set_config (", "select pg_catalog . set_config (")
READ_COMMITTED = "read committed"
_LEVELS = ("read uncommitted", READ_COMMITTED, "repeatable read", "serializable")


class Setting(NamedTuple):
    """An assignment, in lower case. `local` limits it to the transaction."""

    name: str
    value: str
    local: bool

    @property
    def milliseconds(self) -> int | None:
        """The value of a timeout, or None for DEFAULT."""
        unit = self.value.lstrip("0123456789.")
        try:
            return round(float(self.value.removesuffix(unit)) * _UNIT_MS[unit.strip()])
        except KeyError, ValueError:
            if self.value == "default":
                return None
        raise NotModelled(
            f"{self.name} = {self.value!r}: write a timeout as in SET LOCAL lock_timeout = '200ms'."
        )


def setting_of(statement: Statement, values: Sequence[object] = ()) -> Setting | None:
    """Return the setting that a statement assigns, if that is all that it does.

    >>> setting_of(parse("SELECT set_config('lock_timeout', ?, true)", POSTGRESQL), ["2s"])
    Setting(name='lock_timeout', value='2s', local=True)
    """
    if statement.starts_with(*_SET_CONFIG):
        call = parse(statement.display(values), POSTGRESQL)
        match [*map(_text, call.tokens[call.words.index("(") :])]:
            case ["(", name, ",", value, ",", is_local, ")"]:
                return Setting(name, value, is_local in ("true", "t", "1", "on", "yes", "y"))
    if statement.verb not in ("SET", "RESET") or len(statement.tokens) < 2:
        return None
    words = [*map(_text, statement.tokens[1:])]
    local = words[0] in ("local", "transaction", "constraints")
    if words[0] in ("local", "session") and len(words) > 1:
        del words[0]
    if level := _named_level(statement):
        local = words[0] == "transaction"
        return Setting(f"{'' if local else 'default_'}transaction_isolation", level, local)
    value = "default" if statement.verb == "RESET" else " ".join(words[2:])
    return Setting(words[0], value, local or words[0] in ("transaction", "transaction_isolation"))


def changes_session_setting(statement: Statement, values: Sequence[object] = ()) -> bool:
    """Whether a statement may set a variable for the rest of the session."""
    setting = setting_of(statement, values)
    return not setting.local if setting else statement.starts_with(*_SET_CONFIG)


def startup_settings(parameters: dict[str, str]) -> list[str]:
    """Translate a startup packet's parameters, including `-c name=value` options, to statements."""
    options = shlex.shlex(parameters.get("options", ""), posix=True)
    options.whitespace_split, options.quotes, options.commenters = True, "", ""
    pairs = (option.removeprefix("-c").lstrip("-").partition("=") for option in options)
    settings = {name.replace("-", "_"): value for name, equals, value in pairs if equals}
    return [
        f"SELECT set_config({literal(name)}, {literal(value)}, false)"
        # Some clients, such as lib/pq, send the parameters in a different order each time.
        for name, value in sorted((settings | parameters).items())
        if name not in ("user", "database", "replication", "options")
    ]


@functools.cache
def session_settings(statements: tuple[str, ...]) -> dict[str, Setting]:
    """Return the settings that are in effect after these statements, by name."""
    settings = (setting_of(parse(sql, POSTGRESQL)) for sql in statements)
    return {setting.name: setting for setting in settings if setting}


def uses_one_snapshot(settings: tuple[str, ...], transaction: Iterable[Statement]) -> bool:
    """Whether a transaction runs at REPEATABLE READ or SERIALIZABLE."""
    return isolation_level(settings, transaction) in ("repeatable read", "serializable")


def set_isolation(level: str) -> str:
    return f"SET default_transaction_isolation = '{level}'"


def isolation_level(settings: tuple[str, ...], transaction: Iterable[Statement]) -> str:
    """Return a transaction's level. The last choice counts."""
    default = session_settings(settings).get("default_transaction_isolation")
    level = default.value if default else READ_COMMITTED
    for statement in transaction:
        if statement.verb in ("BEGIN", "START"):
            level = _named_level(statement) or level
        elif (setting := setting_of(statement)) and setting.name == "transaction_isolation":
            level = setting.value
    return level


def without_timeout(statement: Statement, values: Sequence[object] = ()) -> str:
    """Redirect a timeout to a custom setting, so that the server does not apply it in real time."""
    setting = setting_of(statement, values)
    if setting is None and "set_config" in statement.functions:
        for text in (*map(_text, statement.tokens), *map(str, values)):
            if text.endswith(("_timeout", "transaction_isolation")):
                raise NotModelled(f'"{statement}": set {text} in a SET statement of its own.')
    if setting is None or "." in setting.name or not setting.name.endswith("_timeout"):
        return statement.text
    if setting.milliseconds and setting.name not in TIMEOUTS:
        raise NotModelled(
            f'"{statement}": {setting.name} is not modelled. Use one of {", ".join(TIMEOUTS)}.'
        )
    if statement.verb == "SELECT":
        index = statement.words.index("(")
        return statement.rewrite([(index, index + 1, "('labkit.' || ")])
    index = [*map(_text, statement.tokens)].index(setting.name)
    return statement.rewrite([(index, index + 1, f"labkit.{setting.name}")])


def _named_level(statement: Statement) -> str:
    return next((level for level in _LEVELS if statement.contains(f"level {level}")), "")


def _text(token: Token) -> str:
    text = string_value(token, POSTGRESQL) if token.kind is Kind.STRING else token.name or None
    return (token.text if text is None else text).lower()
