"""Find out by experiment which words of a response may differ between equivalent runs.

The serial runs are repeated three times, and each response is compared with its repetitions:

    repetition                          a word that changes, such as       is then
    after a delay                       "10:42" or a signed expiry date    not compared
    with a delay before each step       a measured duration                not compared
    with other IDs and random values    a CSRF token or an encrypted ID    renamed, like a token

The delay is 1 ms more than the time that passed in the schedule, so without a pause, a time of day
must be exact. A timestamp and a word that is also in the data never count, because the comparison
of the data has stricter rules for them.
"""

from __future__ import annotations

import functools
import re
from collections.abc import Callable, Iterator, Sequence
from difflib import SequenceMatcher
from typing import NamedTuple

from locklab.engine.invariants.serial.serializability import (
    RunsByOrder,
    SerialExecutions,
    SoloRun,
)
from locklab.engine.model.response import response_in
from locklab.engine.model.timestamps import find_timestamps

#: A time of day, a run of the characters of Base64 and URLs, or a separator.
_WORD = re.compile(r"\d+(?::\d+)+|[\w+/=%-]+|.", re.DOTALL)
#: A shorter value is not renamed, because it could be an amount that depends on a random number.
_LONG_VALUE = re.compile(r"[\w-]{8,}")
_NUMBER = re.compile(r"\d+")
#: If more words are replaced by a different number of words, the response has another meaning.
_MAX_PHRASE = 9


class _Template(NamedTuple):
    """The words of one part of a serial response, and the indexes of those that vary."""

    words: list[str]
    ignored: set[int]
    renamed: set[int]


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
        """Replace the varying words in the actual and the serial text of a part."""
        runs = self._runs_after(0)
        serial_words = set(_split(texts[1]))
        closest = min(
            (order for order in runs if order[-1] == worker),
            key=lambda order: len(serial_words.symmetric_difference(_words(runs[order], name))),
            default=None,
        )
        if closest is None:
            return texts
        template = self._template(closest, name, elapsed_ms)
        actual, serial = ("".join(self._replace(text, template)) for text in texts)
        return actual, serial

    def _replace(self, text: str, template: _Template) -> Iterator[str]:
        for indexes, phrase in _aligned(template.words, _split(text)):
            is_replacement = bool(indexes and phrase) and len(indexes) <= _MAX_PHRASE
            if is_replacement and template.ignored.issuperset(indexes):
                yield from (template.words[index] for index in indexes)
            elif is_replacement and template.renamed.issuperset(indexes) and _is_long(phrase):
                yield self._labels.setdefault(phrase, f"token-X-{len(self._labels)}")
            else:
                yield phrase

    def _find_template(self, order: tuple[str, ...], name: str, elapsed_ms: int) -> _Template:
        run = self._runs_after(0)[order]
        words, stored = _words(run, name), self._stored(run.store_state)

        def changes(repetition: RunsByOrder) -> Iterator[tuple[int, str]]:
            other = repetition.get(order)
            if other is None or _status(other) != _status(run):
                return
            for indexes, phrase in _aligned(words, _words(other, name)):
                for index in indexes if len(indexes) <= _MAX_PHRASE else ():
                    if _has_varied(words[index], phrase, stored):
                        yield index, phrase

        renamed = {
            index
            for index, other in changes(self._reseeded_runs())
            if _is_long(words[index]) and not _differ_only_in_numbers(words[index], other)
        }
        delayed = self._runs_after(elapsed_ms + 1), self._runs_after(0, elapsed_ms + 1)
        later = {index for repetition in delayed for index, _ in changes(repetition)}
        return _Template(words, later if elapsed_ms else later - renamed, renamed)


def _words(run: SoloRun, name: str) -> list[str]:
    response = response_in(run.ended)
    return _split(response.compared_parts().get(name, "")) if response else []


def _split(text: str) -> list[str]:
    words: list[str] = []
    position = 0
    for timestamp in find_timestamps(text):
        if timestamp.start >= position:
            words += (
                *_WORD.findall(text, position, timestamp.start),
                text[timestamp.start : timestamp.end],
            )
            position = timestamp.end
    return words + _WORD.findall(text, position)


def _status(run: SoloRun) -> int | None:
    response = response_in(run.ended)
    return response.status if response else None


def _has_varied(word: str, replacement: str, stored: str) -> bool:
    if replacement in ("", word) or find_timestamps(word):
        return False
    return all(each in replacement or each not in stored for each in _LONG_VALUE.findall(word))


def _is_long(word: str) -> bool:
    return _LONG_VALUE.search(word) is not None


def _differ_only_in_numbers(word: str, other: str) -> bool:
    """Whether this is an ID, which is renamed with the data. Random digits keep their length."""
    return len(word) != len(other) and _NUMBER.sub("#", word) == _NUMBER.sub("#", other)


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
