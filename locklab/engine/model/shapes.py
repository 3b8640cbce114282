"""Masks that decide whether two commands are "the same", although their values differ.

They differ on purpose, because each answers another question. test_shapes.py compares them.

    mask          question                                  keeps
    outline       Does an earlier start run other code?     SQL without values; a name and a key
    access        Has a schedule made this write?           tables, columns, assigned words such
                                                            as 'paid'; a name and a key
    poll          Is this the same round of a loop?         all but long numbers and tokens
    arguments     Does a late start take the same path?     each argument's words without digits
    timeless      Has a pause changed more than a time?     all but timestamps
    with_amounts  Does a gap of 1 ms change anything?       all but times, durations and tokens

The masks named `without_...` apply to any text. The patterns that recognize a generated value are
in `value_guesses`.
"""

import re
from collections.abc import Hashable

from locklab.engine.model.commands import Command, Pending
from locklab.engine.model.formatting import WORD_WITH_DIGIT, apply_display_names
from locklab.engine.model.start_time import has_date
from locklab.engine.model.store import Contents
from locklab.engine.model.timestamps import as_text, find_timestamps
from locklab.engine.model.value_guesses import IN_POLL, IN_PRINTED_LINE
from locklab.sql import Statement, parse
from locklab.sql.tokens import Kind
from locklab.sql.value_use import copying_assignments

DECIMAL = re.compile(r"\d+(?:\.\d+)?(?:[eE][-+]?\d+)?")
_TIME = "\0"  # replaces a timestamp
_DIGITS = re.compile(r"[0-9]+")
#: The English words in a date or an age, as in "Mon, Jan 5, 9 am" and "a few seconds ago".
_TIME_WORDS = re.compile(
    r"\b(?:(?:an?|a few) )?(?:second|minute|hour|day|week|month|year)s?\b"
    r"|\b(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)(?:[a-z]{0,3}day)?\b|\b(?:[ap]m|[AP]M)\b"
    r"|\b(?:Jan(?:uary)?|Feb(?:ruary)?|Mar(?:ch)?|Apr(?:il)?|May|June?|July?|Aug(?:ust)?)\b"
    r"|\b(?:Sep(?:tember)?|Oct(?:ober)?|Nov(?:ember)?|Dec(?:ember)?)\b"
)
_STRING_LITERAL = re.compile(r"'(?:[^'\\]|\\.|'')*'")


def command_text(pending: object) -> str:
    """Return a command in full, with its parameters, or "" for a wait or an outcome."""
    return (pending.text or _words(pending)) if isinstance(pending, Command) else ""


# -- Masks for text --------------------------------------------------------------------------------


def without_times(text: str, placeholder: str = _TIME) -> str:
    """Mask the dates with a time of day, and the Unix times."""
    for match in reversed(find_timestamps(text)):
        text = text[: match.start] + placeholder + text[match.end :]
    return text


def timeless_data(contents: Contents) -> Hashable:
    """Return a value that is equal for data that differs only in its times."""
    return frozenset((name, without_times(key.text)) for name, key in contents.items())


def without_digits(text: str) -> str:
    """Mask the digits, but not the letters around them."""
    return _DIGITS.sub("0", text)


def without_numbers(text: str, placeholder: str = "0") -> str:
    """Mask every word that contains a digit, which includes most IDs and tokens."""
    return WORD_WITH_DIGIT.sub(placeholder, text)


def without_numbers_or_dates(text: str) -> str:
    """Also mask the words of a date or an age, which change although no deadline has passed."""
    return _TIME_WORDS.sub("0", without_numbers(text))


def without_values(text: str) -> str:
    """Mask the numbers and the quoted strings."""
    return without_numbers(_STRING_LITERAL.sub("#", apply_display_names(text)), "#")


# -- Masks for commands ----------------------------------------------------------------------------


def outline(command: Command) -> str:
    """Return a command without its values, which may contain the time."""
    if command.statement is None:
        return without_numbers(_words(command, count=2))
    words = (token.text for token in command.statement.tokens if token.kind is not Kind.STRING)
    return without_numbers(" ".join(words))


def access(command: Command) -> Hashable:
    """Return what stays the same if the same line of code runs at another time.

    Assigned times are left out, because an ORM assigns `updated_at` only if its value changes.
    """
    if command.statement is None:
        return command.store, outline(command)
    bound = _with_parameters(command).access
    assigned = frozenset(
        (column, sign, value if str(value).isalpha() else "")
        for column, value, sign in bound.assignments
        if not has_date(str(value))
    )
    tested = frozenset((column, operator) for column, operator, _ in bound.conditions)
    return command.name, command.statement.access.tables, assigned, tested, compares_times(command)


def poll(command: Command) -> str:
    """Return a command without timestamps and tokens. A short number names another item."""
    return f"{command.store} {command.db} {IN_POLL.sub('0', _words(command))}"


def arguments(command: Command) -> str:
    """Return the arguments as they are sent, without numbers."""
    return without_numbers(repr(command.argvs))


def timeless(action: Pending, *, is_log: bool = False) -> str:
    """Return an action without timestamps, whether or not an ORM has assigned `updated_at`.

    A write to a log loses all its numbers, because any of them may be a duration.
    """
    text = _without_assigned_times(action) if isinstance(action, Command) else str(action)
    return without_times(DECIMAL.sub("0", text) if is_log else text)


def with_amounts(command: Command) -> str:
    """Return a command with its counts, amounts and IDs, but without times and tokens."""
    return IN_PRINTED_LINE.sub(r"\g<kept>", apply_display_names(command_text(command)))


def _without_assigned_times(command: Command) -> str:
    """Remove `, updated_at = '...'`, which an ORM sends only if the time has changed."""
    if not (command.statement and command.name == "UPDATE"):
        return command_text(command)
    update, edits = _with_parameters(command), []
    for span in copying_assignments(update):
        value = update.tokens[span[-1]].text.strip("'")
        if update.words[span.start - 1] == "," and without_times(value) == _TIME:
            edits.append((span.start - 1, span.stop, ""))
    return update.rewrite(edits)


def compares_times(command: Command) -> bool:
    """Whether an SQL statement has both a time and an inequality after its first WHERE."""
    statement = _with_parameters(command)
    if "where" not in statement.words:
        return False
    where = statement.words.index("where")
    has_time = max(statement.clock_calls, default=0) > where or has_date(
        statement.text[statement.tokens[where].end :]
    )
    return has_time and not {"<", "<=", ">", ">=", "between"}.isdisjoint(statement.words[where:])


def _with_parameters(command: Command) -> Statement:
    assert command.statement is not None
    return parse(command_text(command), command.statement.dialect)


def _words(command: Command, count: int | None = None) -> str:
    return " ".join(as_text(word) for argv in command.argvs for word in argv[:count])
