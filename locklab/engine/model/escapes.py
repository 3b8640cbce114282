r"""Read a text with its escapes undone, and remember where each character came from.

A value can be encoded several times before a report shows it. For example, PHP writes `a/b` as
`a\/b` in JSON, and as `a\\/b` once that JSON is an SQL string. Nothing says which encodings were
applied, so `readings` tries them in every order.
"""

import html
import json
import re
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple
from urllib.parse import unquote

_MAX_LAYERS = 4
_CONTROL_CHARACTERS = {"n": "\n", "r": "\r", "t": "\t", "0": "\0"}


class Reading(NamedTuple):
    """A decoded text. `offsets` has the original position of each character, and of its end."""

    text: str
    offsets: Sequence[int]


def _without_backslash(escape: str) -> str:
    if len(escape) == len(r"\n"):
        return _CONTROL_CHARACTERS.get(escape[1], escape[1])
    return str(json.loads(f'"{escape.replace(r"\x", r"\u00")}"'))


#: What each encoding's escapes look like, and how to decode one.
_ENCODINGS: list[tuple[re.Pattern[str], Callable[[str], str]]] = [
    (
        re.compile(r"(?i:\\ud[89ab][0-9a-f]{2})?\\u[0-9a-fA-F]{4}|\\x[0-9a-fA-F]{2}|\\[^u]"),
        _without_backslash,
    ),
    (re.compile(r"(?i)%[0-7][0-9a-f]|%[c-f][0-9a-f](?:%[89ab][0-9a-f])+"), unquote),
    (re.compile(r"\+"), lambda _: " "),
    (re.compile(r"&#?\w{2,8};"), html.unescape),
    (re.compile(r"""'"'"'|'\\''|''|"{2}"""), lambda quotes: quotes[0]),  # shells, SQL and CSV
    (re.compile(r"\[[*?\[]\]"), lambda glob: glob[1]),
]


def readings(text: str) -> Iterator[Reading]:
    r"""Yield the text, and each different result of decoding it.

    >>> [each.text for each in readings(r"a\/b%21")]
    ['a\\/b%21', 'a/b%21', 'a\\/b!', 'a/b!']
    """
    layer, seen = [Reading(text, range(len(text) + 1))], {text}
    for _ in range(_MAX_LAYERS):
        yield from layer
        decoded = (_decoded(each, *encoding) for each in layer for encoding in _ENCODINGS)
        layer = list({each.text: each for each in decoded if each.text not in seen}.values())
        seen.update(each.text for each in layer)
    yield from layer


def _decoded(reading: Reading, escape: re.Pattern[str], decode: Callable[[str], str]) -> Reading:
    text, offsets = reading
    if not escape.search(text):
        return reading
    parts, origins, end = list[str](), list[int](), 0
    for match in escape.finditer(text):
        characters = decode(match[0])
        parts += text[end : match.start()], characters
        origins += offsets[end : match.start()]
        origins += [offsets[match.start()]] * len(characters)
        end = match.end()
    return Reading("".join([*parts, text[end:]]), [*origins, *offsets[end:]])
