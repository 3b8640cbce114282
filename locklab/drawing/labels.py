"""Label a timeline's step in a few plain words, such as "reads credit" and "→ 100".

A command with no plain form keeps its own text. The website receives finished labels, so
timeline.js has a port only of `shorten_tokens`.
"""

import re
from dataclasses import dataclass

from locklab.drawing.columns import Phrase
from locklab.drawing.sql_labels import sql_label
from locklab.drawing.vocabulary import CRASHES, CRASHES_BEFORE, LOCK_KEYS, LONG_TOKEN
from locklab.engine.model.commands import Command, Waiting
from locklab.engine.model.contents import scan
from locklab.engine.model.store import Contents, in_database
from locklab.engine.model.transitions import matches

Label = tuple[Phrase, ...]

_KEY, _VALUE = r"(?P<key>[^\s\"]+)", r"(?P<value>[^\s\"]+|\"[^\"]*\")"
_TTL = r"(?: [EP]X \d+)?"
_SET_IF_NEW = rf"SET {_KEY} {_VALUE}{_TTL} NX{_TTL}"
_ACQUIRES, _CHECKS = "acquires {key}", "checks {key}"
#: The plain forms of commands on a lock's key, by a pattern for the whole command.
_LOCK_FORMS = {
    _SET_IF_NEW: (_ACQUIRES,),
    rf"SETNX {_KEY} {_VALUE}": (_ACQUIRES,),
    rf"EVAL <acquire> {_KEY}.*": (_ACQUIRES,),
    rf"EVAL <release> {_KEY}.*": ("releases {key}",),
    rf"EVAL <renew> {_KEY}.*": ("renews {key}",),
    rf"SET {_KEY} {_VALUE}{_TTL}": ("sets {key}",),
    rf"GET {_KEY}": (_CHECKS,),
}
#: The same for any other command. Each string starts a new line.
_FORMS = {
    rf"GET {_KEY}": ("reads {key}",),
    rf"SET {_KEY} {_VALUE}{_TTL}": ("writes", "{key} = {value}"),
    _SET_IF_NEW: ("writes", "{key} = {value}", "if it is new"),
    rf"DEL {_KEY}": ("deletes {key}",),
    rf"P?EXPIRE {_KEY} [1-9]\d*": ("sets a TTL on {key}",),
    r"EVAL <(?P<name>[A-Za-z -]+)>.*": ("runs the {name} script",),
    rf"SEND {_VALUE}": ("sends {value}",),
    rf"SEND {_VALUE} with key (?P<id>\S+)": ("sends {value}", "with key {id}"),
    rf"FIND {_VALUE}": ("looks up {value}",),
}
_NOT_ACQUIRED = ("(nil)", "0 (not set)", "0 (no effect)")
#: The verbs of labels that change something, and the replies that only confirm the change.
_CHANGES = (
    "acquires",
    "releases",
    "renews",
    "sets",
    "writes",
    "adds",
    "subtracts",
    "inserts",
    "deletes",
)
_SUCCESSES = ("1 (set)", "1 key", "1 row", "deleted", "renewed")


@dataclass(frozen=True)
class LockKeys:
    """The keys that are drawn as locks: those that match a glob pattern, or that a search found."""

    pattern: str = LOCK_KEYS
    recognized: frozenset[str] = frozenset()

    def __contains__(self, key: str) -> bool:
        return key in self.recognized or matches(key, self.pattern)


DEFAULT_LOCKS = LockKeys()


def step_label(
    command: Command | Waiting, reply: str, contents: Contents, locks: LockKeys
) -> Label:
    """Say what a command does.

    Args:
        reply: the reply in words, or "" if the command has not run.
        contents: the stored data before the command.
    """
    lines: list[str] = []
    if isinstance(command, Command) and command.statement:
        lines = sql_label(command, contents)
    elif isinstance(command, Command):
        lines = _key_label(command, reply, contents, locks)
    if not lines:
        return ((shorten_tokens(str(command)), "code"),)
    return tuple((shorten_tokens(line), "label") for line in lines)


def crash_label(unsent: Label) -> Label:
    """Say that a worker crashes, and what it would have done next."""
    if not unsent:
        return ((CRASHES, "label"),)
    text, class_ = unsent[0]
    starts_with_verb = class_ == "label" and text[0].islower()
    return ((CRASHES_BEFORE + " it" * starts_with_verb, "label"), *unsent)


def step_result(label: Label, reply: str) -> str:
    """Say what came of a step, without repeating its label. A plain success needs no words."""
    action = label[0][0] if label else ""
    if reply.startswith("(error) "):
        return "error"
    if reply.startswith("(waits until "):
        return "waits"
    if action.startswith("tries ") and reply in _NOT_ACQUIRED:
        return "busy"
    if reply == "(nil)" and action.startswith(("checks ", "reads ", "looks up ")):
        return "free" if action.startswith("checks ") else "none"
    is_conditional = any(text.lower().startswith(("if ", "where ", "on ")) for text, _ in label)
    if reply == "OK" or (
        reply in _SUCCESSES and action.startswith(_CHANGES) and not is_conditional
    ):
        return ""
    value = reply.removeprefix(f"{action.removeprefix('reads ')} = ")
    return shorten_tokens(re.sub(r'^"([\w.-]+)"$', r"\1", value))


def shorten_tokens(text: str) -> str:
    """Keep only the start of each long random token.

    >>> shorten_tokens("0f33a3833171802e8758b8a9c305f6e9 at 1767229200000000")
    '0f33… at 1767229200000000'
    """
    return re.sub(LONG_TOKEN, r"\1…", text)


def _key_label(command: Command, reply: str, contents: Contents, locks: LockKeys) -> list[str]:
    text = str(command).removeprefix(f"{command.store}: ")
    server = [f"on {command.store}"] if text != str(command) else []
    for forms in (_LOCK_FORMS, _FORMS):
        for pattern, lines in forms.items():
            if not (match := re.fullmatch(pattern, text, re.IGNORECASE)):
                continue
            fields = match.groupdict()
            if "key" in fields and (key := in_database(command.db, fields["key"])) in locks:
                if _is_only_lock(key, contents, locks):
                    fields["key"] = "the lock"
            elif forms is _LOCK_FORMS:
                continue
            failed = reply in _NOT_ACQUIRED or reply.startswith("(")
            if lines == (_ACQUIRES,) and failed:
                lines = ("tries {key}",)
            return [line.format(**fields) for line in lines] + server
    return []


def _is_only_lock(key: str, contents: Contents, locks: LockKeys) -> bool:
    """A lock needs its name only while another lock exists."""
    names = (name for name, _ in scan(contents, lambda page: False))
    others = (name for name in names if key not in (name, name.partition(".")[2]))
    return not any(name in locks for name in others)
