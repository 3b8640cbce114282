"""Find out by experiment which words of a response may differ between equivalent runs.

The serial runs are repeated three times, and each response is compared with its repetitions:

    repetition                          what changes, such as              may then
    after a delay                       "10:42" or a signed expiry date    have any value
    with a delay before each step       a measured duration                have any value
    with other IDs and random values    a CSRF token or an encrypted ID    be renamed, like a token

The delay is 1 ms more than the time that passed in the schedule, so without a pause, a time of day
must be exact. A number may change only as far as it did in a repetition. A timestamp and a value
that is also in the data never count, because the data's comparison has stricter rules for them.

Base64 and URLs use the same characters, so a word such as "/tickets/x9_Tq4-Lm2Ra/seat/2" is aligned
as a whole. Only the segments that changed become a hole: "/tickets/(.+?)/seat/2".
"""

from __future__ import annotations

import functools
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from difflib import SequenceMatcher
from itertools import groupby

from locklab.engine.invariants.serial.serializability import (
    RunsByOrder,
    SerialExecutions,
    SoloRun,
)
from locklab.engine.model.response import response_in
from locklab.engine.model.timestamps import find_timestamps

#: A time of day, a decimal, a run of the characters of Base64 and URLs, or a separator.
_WORD = re.compile(r"\d+(?::\d+)+|\d+\.\d+|[\w+/=%-]+|.", re.DOTALL)
_JOINER = re.compile(r"([_+/=%-])")
_DIGITS = re.compile(r"\d+")
_QUANTITY = re.compile(r"(\d{1,12}(?:\.\d+)?)[a-zµ]{0,2}")
#: Anything shorter is never renamed. It could be an amount or a status that depends on an ID.
_LONG_VALUE = re.compile(r"(?=[\w-]*\d)[\w-]{8,}|[\w+/=%-]{16,}")
#: If more words are replaced by a different number of words, the response has another meaning.
_MAX_PHRASE = 9


@dataclass
class _Word:
    """A word of a serial response, and what has replaced it after a delay and with another seed."""

    text: str
    delayed: list[str] = field(default_factory=list)
    reseeded: list[str] = field(default_factory=list)

    def changed_segments(self, replacements: Sequence[str]) -> set[str]:
        """Return the segments that a replacement lacks."""
        segments = set(_JOINER.split(self.text)[::2])
        return {each for other in replacements for each in segments - set(_JOINER.split(other))}

    def is_in_range(self, text: str) -> bool:
        """Whether time can explain a number. This is true for anything but a number."""
        matches = [_QUANTITY.fullmatch(each) for each in (text, self.text, *self.delayed)]
        numbers = [float(match[1]) for match in matches if match]
        return not all(matches[:2]) or min(numbers[1:]) <= numbers[0] <= max(numbers[1:])


class VaryingWords:
    """The experiments for one state space. `stored` returns the new data in a store state."""

    def __init__(self, serial: SerialExecutions, stored: Callable[[int], str]) -> None:
        self._stored = stored
        self._runs_after = functools.cache(serial.runs_after)
        self._reseeded_runs = functools.cache(serial.reseeded_runs)
        self._template = functools.cache(self._find_template)
        self._labels: dict[str, str] = {}

    def normalize(
        self, worker: str, name: str, texts: tuple[str, str], elapsed_ms: int
    ) -> tuple[str, str]:
        """Replace what may vary in the actual and the serial text of a part."""
        runs = self._runs_after(0)
        serial_words = set(_split(texts[1]))
        closest = min(
            (order for order in runs if order[-1] == worker),
            key=lambda order: len(serial_words.symmetric_difference(_words(runs[order], name))),
            default=None,
        )
        if closest is None:
            return texts
        words, varying = self._template(closest, name, elapsed_ms)

        def replaced(text: str) -> Iterator[str]:
            for indexes, phrase in _aligned(words, _split(text)):
                if not (phrase and indexes and all(index in varying for index in indexes)):
                    yield phrase
                elif len(indexes) == 1:
                    yield self._fill(varying[indexes[0]], phrase, bool(elapsed_ms))
                elif len(indexes) <= _MAX_PHRASE and all(varying[i].delayed for i in indexes):
                    yield from (words[index] for index in indexes)
                else:
                    yield phrase

        return "".join(replaced(texts[0])), "".join(replaced(texts[1]))

    def _find_template(
        self, order: tuple[str, ...], name: str, elapsed_ms: int
    ) -> tuple[list[str], dict[int, _Word]]:
        """Return the words of one part of a serial response, and those that vary by their index."""
        run = self._runs_after(0)[order]
        words, stored = _words(run, name), self._stored(run.store_state)
        varying: dict[int, _Word] = {}

        def changes(repetition: RunsByOrder) -> Iterator[tuple[_Word, str]]:
            other = repetition.get(order)
            others = _words(other, name) if other and _status(other) == _status(run) else words
            for index, phrase in _changes(words, others, stored):
                yield varying.setdefault(index, _Word(words[index])), phrase

        for word, other in changes(self._runs_after(elapsed_ms + 1)):
            word.delayed.append(other)
        for word, other in changes(self._runs_after(0, elapsed_ms + 1)):
            if _DIGITS.search(word.text) and _DIGITS.search(other):  # keys expire during the stalls
                word.delayed.append(other)
        for word, other in changes(self._reseeded_runs()):
            word.reseeded.append(other)
        return words, varying

    def _fill(self, word: _Word, text: str, has_time_passed: bool) -> str:
        """Replace what `text` has in the holes of a word, and keep the rest."""
        timed = word.changed_segments(word.delayed) if word.is_in_range(text) else set()
        random = {each for each in word.changed_segments(word.reseeded) if not _is_id(each, word)}
        pieces = _pieces(word.text, timed | random)
        match = re.fullmatch("".join(_pattern(*piece) for piece in pieces), text)
        if match is None:
            return text
        filled = []
        for (is_hole, usual), actual in zip(pieces, match.groups(), strict=True):
            segments = set(_JOINER.split(usual)) if is_hole else set()
            is_token = segments & random and all(map(_LONG_VALUE.search, (usual, actual)))
            if segments & timed and (has_time_passed or not is_token):
                filled.append(usual)
            elif is_token:
                filled.append(self._labels.setdefault(actual, f"token-X-{len(self._labels)}"))
            else:
                filled.append(actual)
        return "".join(filled)


def _words(run: SoloRun, name: str) -> list[str]:
    response = response_in(run.ended)
    return _split(response.compared_parts().get(name, "")) if response else []


def _split(text: str) -> list[str]:
    """Split a text into words, of which each timestamp is one."""
    words: list[str] = []
    position = 0
    for start, end, *_ in find_timestamps(text):
        if start >= position:
            words += *_WORD.findall(text, position, start), text[start:end]
            position = end
    return words + _WORD.findall(text, position)


def _status(run: SoloRun) -> int | None:
    response = response_in(run.ended)
    return response.status if response else None


def _changes(words: list[str], others: list[str], stored: str) -> Iterator[tuple[int, str]]:
    """Yield the index and the replacement of each word that has changed and may count."""
    for indexes, phrase in _aligned(words, others):
        for index in indexes if phrase and len(indexes) <= _MAX_PHRASE else ():
            if (word := words[index]) != phrase and not find_timestamps(word):
                values = re.findall(r"[\w-]{8,}", word)
                if all(value in phrase or value not in stored for value in values):
                    yield index, phrase


def _is_id(segment: str, word: _Word) -> bool:
    """Whether only a number in a segment has grown. IDs are renamed together with the data."""
    segments = _JOINER.split(word.text)
    return any(
        own == segment and len(other) > len(own) and _DIGITS.split(other) == _DIGITS.split(own)
        for replacement in word.reseeded
        for own, other in zip(segments, _JOINER.split(replacement), strict=False)
    )


def _pieces(word: str, changed: set[str]) -> list[tuple[bool, str]]:
    """Divide a word into holes and fixed text. A joiner next to a fixed segment is fixed too.

    >>> _pieces("/pay/x9_Tq4-/seat/2", {"x9", "Tq4"})
    [(False, '/pay/'), (True, 'x9_Tq4-'), (False, '/seat/2')]
    """
    parts = _JOINER.split(word)
    fixed = {index for index in range(0, len(parts), 2) if parts[index] not in {*changed, ""}}
    flagged = (
        (fixed.isdisjoint((index - 1, index, index + 1)), part)
        for index, part in enumerate(parts)
        if part
    )
    groups = groupby(flagged, key=lambda pair: pair[0])
    return [(is_hole, "".join(part for _, part in group)) for is_hole, group in groups]


def _pattern(is_hole: bool, text: str) -> str:
    return "(.+?)" if is_hole else "(" + _DIGITS.sub(r"\\d+", re.escape(text)) + ")"


def _aligned(words: Sequence[str], others: Sequence[str]) -> Iterator[tuple[range, str]]:
    """Yield the indexes of `words`, one by one where possible, with the text in their place.

    >>> list(_aligned(["paid", " ", "now"], ["paid", " ", "1", " ", "hour", " ", "ago"]))[-1]
    (range(2, 3), '1 hour ago')
    """
    blocks = [(0, len(words), 0, len(others))]
    if len(words) != len(others):
        blocks = [block[1:] for block in SequenceMatcher(None, words, others).get_opcodes()]
    for start, end, other_start, other_end in blocks:
        phrase = others[other_start:other_end]
        if end - start == len(phrase):
            yield from ((range(index, index + 1), word) for index, word in enumerate(phrase, start))
        else:
            yield range(start, end), "".join(phrase)
