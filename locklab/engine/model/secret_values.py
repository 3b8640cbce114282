"""Remember the secrets that a check has met, and find them in a text that is about to be shown.

Like display names, they are global to the process, because a result can be printed long after its
search. Only a check of a program or a request adds any; see `programs.secret_sources`.

Each secret has a name, such as SMS_TOKEN, or PASSWORD_2 for a second password. A report shows it
as `masked-SMS_TOKEN`, and a printed command reads it from the variable of that name.

Messages are shortened in many places, also by the programs themselves, as in a PHP stack trace.
So the start or the end of a secret counts too, if the text is cut there.
"""

import functools
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import pairwise
from typing import NamedTuple

from locklab.engine.model.escapes import readings
from locklab.engine.model.secret_names import is_ordinary

LABEL_PREFIX = "masked-"
#: Secrets are indexed by this many characters at each end. A shorter piece is not recognized.
_MIN_PIECE = 4
_MIN_MIDDLE = 6
#: From this length, a secret that is more than a word also counts inside a longer word.
_MIN_UNMISTAKABLE = 8
#: An ellipsis, or the "#" that replaces a word with a digit in a printed line.
_CUT = re.compile(r"\.\.\.|…|#")
#: A quotation or a line of output can end at a limit without an ellipsis.
_END = re.compile(r"""["']|$""", re.MULTILINE)
#: A cut can leave this much of an escape such as \u00e9.
_ESCAPE_REST = 5
_ESCAPE_START = re.compile(r"(\\+\w{0,4}|(%\w{0,2}){1,3}|&#?\w{0,5}|\[.?)$")


class Secret(NamedTuple):
    """`source` is the name of its variable, header or column, and `name` is unique."""

    value: str
    source: str
    name: str


class Found(NamedTuple):
    """Where a text has a secret, or a piece of one."""

    start: int
    end: int
    secret: Secret


_secrets: dict[str, Secret] = {}
_by_start: defaultdict[str, list[Secret]] = defaultdict(list)
_by_end: defaultdict[str, list[Secret]] = defaultdict(list)
_names: set[str] = set()
_counts: Counter[str] = Counter()


def remember(source: str, value: str) -> None:
    """Mask a value from now on, unless it is ordinary. It keeps the first name that it gets."""
    if value in _secrets or is_ordinary(source, value):
        return
    source = re.sub(r"^(?=\d)|[^A-Z0-9]+", "_", source.upper().strip("-[]"))
    name = source
    while name in _names:
        _counts[source] += 1
        name = f"{source}_{_counts[source] + 1}"
    _names.add(name)
    _secrets[value] = secret = Secret(value, source, name)
    _by_start[value[:_MIN_PIECE]].append(secret)
    _by_end[value[-_MIN_PIECE:]].append(secret)
    _find.cache_clear()
    _containing.cache_clear()


def forget_all() -> None:
    for each in (_secrets, _by_start, _by_end, _names, _counts):
        each.clear()
    _find.cache_clear()
    _containing.cache_clear()


def label(secret: Secret) -> str:
    return LABEL_PREFIX + secret.name


def without_known_secrets(text: str, replacement: Callable[[Secret], str] = label) -> str:
    """Replace each secret, in any encoding, and each piece that shortening has left of one."""
    for start, end, secret in reversed(_find(text) if _secrets else ()):
        text = text[:start] + replacement(secret) + text[end:]
    return text


def for_pattern(key: str) -> str:
    """Mask a key for an option such as --ignore, without a number that another run may change."""
    return without_known_secrets(key, lambda secret: LABEL_PREFIX + secret.source)


def spellings(key: str, pattern: str) -> tuple[str, ...]:
    """Return what to compare with a pattern, which the user may have copied from a report."""
    if LABEL_PREFIX not in pattern:
        return (key,)
    return key, without_known_secrets(key), for_pattern(key)


def as_variables(argument: str) -> Iterator[tuple[str, str]]:
    """Split a command's argument into pairs of plain text and the variable that follows it.

    The last pair has no variable. A secret that was typed in an encoding gets a variable of its
    own, because the command needs exactly that text.
    """
    position = 0
    for start, end, secret in _find(argument, with_pieces=False) if _secrets else ():
        typed = argument[start:end]
        remember(f"{secret.name}_ENCODED", typed)
        yield argument[position:start], _secrets.get(typed, secret).name
        position = end
    yield argument[position:], ""


@functools.lru_cache(maxsize=4096)
def _find(text: str, with_pieces: bool = True) -> tuple[Found, ...]:
    """Return the places in order. Where several overlap, they become one."""
    decoded = list(readings(text))
    places = [
        Found(offsets[start], offsets[end], secret)
        for find in ((_whole, _beginnings, _endings, _middles) if with_pieces else (_whole,))
        for reading, offsets in decoded
        for start, end, secret in find(reading)
    ]
    merged: list[Found] = []
    for place in sorted(places, key=lambda each: (each.start, -each.end)):
        if merged and place.start < merged[-1].end:
            merged[-1] = merged[-1]._replace(end=max(merged[-1].end, place.end))
        else:
            merged.append(place)
    return tuple(merged)


def _look_up(text: str, index: Mapping[str, list[Secret]]) -> Iterator[tuple[int, list[Secret]]]:
    """Yield each position at which the text has a key of the index, with that key's secrets."""
    keys: Iterable[str] = index
    if len(index) > len(text):  # A table can have thousands of secrets.
        keys = sorted(index.keys() & {text[at : at + _MIN_PIECE] for at in range(len(text))})
    for key in keys:
        position = -1
        while (position := text.find(key, position + 1)) >= 0:
            yield position, index[key]


def _whole(text: str) -> Iterator[Found]:
    for start, candidates in _look_up(text, _by_start):
        for secret in (each for each in candidates if text.startswith(each.value, start)):
            end = start + len(secret.value)
            neighbours = text[start - 1 : start] + text[end : end + 1]
            if _is_unmistakable(secret.value) or not re.search(r"\w", neighbours):
                yield Found(start, end, secret)


def _is_unmistakable(text: str) -> bool:
    is_word = text.isalpha() and text[1:].islower()
    return len(text) >= _MIN_UNMISTAKABLE and not (is_word or text.isdigit())


def _beginnings(text: str) -> Iterator[Found]:
    """Find the secrets whose end was cut off."""
    for start, candidates in _look_up(text, _by_start):
        first = start + _MIN_PIECE
        limit = first + max(len(each.value) for each in candidates) + _ESCAPE_REST
        ends = {}
        for cut in _CUT.finditer(text, first, limit):
            ends[text[start:first] + _ESCAPE_START.sub("", text[first : cut.start()])] = cut.start()
        if (end := _END.search(text, start)) and _is_unmistakable(text[start : end.start()]):
            ends[text[start : end.start()]] = end.start()
        for piece, position in ends.items():
            if secret := next((each for each in candidates if each.value.startswith(piece)), None):
                yield Found(start, position, secret)


def _endings(text: str) -> Iterator[Found]:
    """Find the secrets whose start was cut off."""
    for position, candidates in _look_up(text, _by_end):
        end = position + _MIN_PIECE
        for secret in candidates:
            earliest = max(end - len(secret.value) - _ESCAPE_REST - len("..."), 0)
            for cut in _CUT.finditer(text, earliest, position):
                if secret.value.endswith(_after_broken_escape(text[cut.end() : end])):
                    yield Found(cut.end(), end, secret)


def _middles(text: str) -> Iterator[Found]:
    """Find the secrets that have lost both ends, as in an excerpt."""
    for before, after in pairwise(_CUT.finditer(text)):
        if secret := _containing(text[before.end() : after.start()]):
            yield Found(before.end(), after.start(), secret)


@functools.lru_cache(maxsize=4096)
def _containing(middle: str) -> Secret | None:
    values = "\0".join(_secrets)
    for piece in _after_broken_escape(_ESCAPE_START.sub("", middle)):
        if len(piece) >= _MIN_MIDDLE and piece in values:
            return next((secret for value, secret in _secrets.items() if piece in value), None)
    return None


def _after_broken_escape(piece: str) -> tuple[str, ...]:
    """Return the piece, and what it would be if it began with the rest of an escape."""
    skippable = min(_ESCAPE_REST, len(piece) - _MIN_PIECE)
    return tuple(piece[skipped:] for skipped in range(skippable + 1))
