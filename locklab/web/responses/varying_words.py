"""Find out by experiment which words of a response may differ between equivalent runs.

The serial runs are repeated three times, and each response is compared with its repetitions:

    repetition                          what changes, such as              may then
    after a delay                       "10:42" or a signed expiry date    have any value
    with a delay before each step       a measured duration                have any value
    with other IDs and random values    a CSRF token or an encrypted ID    be renamed, like a token

The words that changed become the *holes* of a template. Base64 and URLs use the same characters, so
a path is one word, and only its changed *segments* become a hole. For example:

    the serial response       Sold at 10:42   /tickets/x9_Tq4-Lm2Ra/seat/1
    after a delay             Sold at 10:43   /tickets/x9_Tq4-Lm2Ra/seat/1
    with another seed         Sold at 10:42   /tickets/Zk81pWc3uY7e/seat/1
    so the template is        Sold at <time>  /tickets/<random>/seat/1

To *normalize* a text, a time hole gets its serial value, and a random hole gets a token's label:

    a schedule's response     Sold at 10:43   /tickets/b5Hn0sQd6Vj2/seat/2
    normalized                Sold at 10:42   /tickets/token-X-0/seat/2
    the serial one likewise   Sold at 10:42   /tickets/token-X-1/seat/1

Tokens may be renamed, so the only difference that remains is the seat.

The delay is 1 ms more than the time that passed in the schedule, so without a pause, a time of day
must be exact. So must a word that keeps its new value after a still longer delay, because it
depends on a deadline, as a sale's price does. A number may change only as far as it did in a
repetition. A timestamp and a value that is also in the data never count, because the data's
comparison has stricter rules for them.
"""

import functools
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import groupby
from typing import NamedTuple

from locklab.engine.invariants.serial.outcome.alignment import replacements
from locklab.engine.invariants.serial.serializability import (
    RunsByOrder,
    SerialExecutions,
    SoloRun,
)
from locklab.engine.model.timestamps import find_timestamps
from locklab.web.responses.response import response_in

#: A time of day, a decimal, a run of the characters of Base64 and URLs, or a separator.
_WORD = re.compile(r"\d+(?::\d+)+|\d+\.\d+|[\w+/=%-]+|.", re.DOTALL)
#: Separates the segments of a word.
_JOINER = re.compile(r"([_+/=%-])")
_DIGITS = re.compile(r"\d+")
_QUANTITY = re.compile(r"(\d{1,12}(?:\.\d+)?)[a-zµ]{0,2}")
#: Anything shorter is never renamed. It could be an amount or a status that depends on an ID.
_LONG_VALUE = re.compile(r"(?=[\w-]*\d)[\w-]{8,}|[\w+/=%-]{16,}")
#: A value that is too long to appear in the data by chance.
_DISTINCTIVE = re.compile(r"[\w-]{8,}")
#: If more words are replaced by a different number of words, the response has another meaning.
_MAX_PHRASE = 9
_FURTHER_MS = 61_000  # changes the minute and the second


class Normalized(NamedTuple):
    """A text with its holes filled, and the values that were taken out of them."""

    text: str
    removed: tuple[str, ...] = ()


@dataclass
class _Word:
    """A word of a serial response, and what has replaced it after a delay and with another seed."""

    text: str
    delayed: list[str] = field(default_factory=list)
    reseeded: list[str] = field(default_factory=list)

    def timed_segments(self, actual: str) -> set[str]:
        """Return the segments that depend on time, unless no delay leads to the `actual` number."""
        number, usual = _quantity(actual), _quantity(self.text)
        if number is not None and usual is not None:
            seen = [usual, *(each for each in map(_quantity, self.delayed) if each is not None)]
            if not min(seen) <= number <= max(seen):
                return set()
        return self._segments_missing_from(self.delayed)

    def random_segments(self) -> set[str]:
        """Return the segments that depend on the seed. IDs are renamed with the data instead."""
        return self._segments_missing_from(self.reseeded) - self._id_segments()

    def _segments_missing_from(self, others: Sequence[str]) -> set[str]:
        own = set(_segments(self.text))
        return {segment for other in others for segment in own.difference(_segments(other))}

    def _id_segments(self) -> set[str]:
        """Return the segments in which only a number grew when the ID generators skipped ahead."""
        return {
            own
            for replacement in self.reseeded
            for own, other in zip(_segments(self.text), _segments(replacement), strict=False)
            if len(other) > len(own) and _DIGITS.split(other) == _DIGITS.split(own)
        }


@dataclass(frozen=True, eq=False)
class _Template:
    """The words of one part of a serial response. `varying` has those with holes, by index."""

    words: list[str]
    varying: dict[int, _Word]
    has_time_passed: bool

    def is_timed_phrase(self, indexes: range) -> bool:
        """Whether a delay has changed all of these words, as in "just now" and "1 hour ago"."""
        return 1 < len(indexes) <= _MAX_PHRASE and all(
            index in self.varying and self.varying[index].delayed for index in indexes
        )


class VaryingWords:
    """The experiments for one state space. `stored` returns the new data in a store state."""

    def __init__(self, serial: SerialExecutions, stored: Callable[[int], str]) -> None:
        self._stored = stored
        self._runs_after = functools.cache(serial.runs_after)
        self._reseeded_runs = functools.cache(serial.reseeded_runs)
        self._template = functools.cache(self._find_template)
        self._normalized = functools.cache(self._apply_template)
        self._split = functools.lru_cache(maxsize=64)(_split)
        self._labels: dict[str, str] = {}

    def normalize(
        self, worker: str, name: str, actual: str, serial: str, elapsed_ms: int
    ) -> tuple[Normalized, Normalized]:
        """Fill the holes in the actual and the serial text of a worker's part called `name`."""
        order = self._closest_order(worker, name, serial)
        if order is None:
            return Normalized(actual), Normalized(serial)
        template = self._template(order, name, elapsed_ms)
        return self._normalized(template, actual), self._normalized(template, serial)

    def _closest_order(self, worker: str, name: str, text: str) -> tuple[str, ...] | None:
        """Return the serial order in which the worker's part is most like `text`."""
        runs = self._runs_after(0)
        words = set(self._split(text))
        return min(
            (order for order in runs if order[-1] == worker),
            key=lambda order: len(words.symmetric_difference(self._words(runs[order], name))),
            default=None,
        )

    def _words(self, run: SoloRun, name: str) -> list[str]:
        response = response_in(run.ended)
        return self._split(response.compared_parts().get(name, "")) if response else []

    def _find_template(self, order: tuple[str, ...], name: str, elapsed_ms: int) -> _Template:
        """Compare a part of a serial response with its three repetitions."""
        run = self._runs_after(0)[order]
        words = self._words(run, name)

        def changes_in(repetition: RunsByOrder) -> dict[int, str]:
            other = repetition.get(order)
            if other is None or _status(other) != _status(run):
                return {}
            changes = _changes(words, self._words(other, name), self._stored(run.store_state))
            stored = self._stored(other.store_state)
            return {at: new for at, new in changes if not _gains_data(words[at], new, stored)}

        def timed(repeat: Callable[[int], RunsByOrder]) -> dict[int, str]:
            changes = changes_in(repeat(elapsed_ms + 1))
            if not (changes and elapsed_ms):
                return changes
            again = changes_in(repeat(2 * elapsed_ms + _FURTHER_MS))
            return {index: text for index, text in changes.items() if again.get(index) != text}

        late, slow = timed(self._runs_after), timed(functools.partial(self._runs_after, 0))
        reseeded = changes_in(self._reseeded_runs())
        varying = {index: _Word(words[index]) for index in late | slow | reseeded}
        for index, text in late.items():
            varying[index].delayed.append(text)
        for index, text in slow.items():
            # Only numbers count, because keys expire in a slow run, which may change its message.
            if _DIGITS.search(words[index]) and _DIGITS.search(text):
                varying[index].delayed.append(text)
        for index, text in reseeded.items():
            varying[index].reseeded.append(text)
        return _Template(words, varying, has_time_passed=elapsed_ms > 0)

    def _apply_template(self, template: _Template, text: str) -> Normalized:
        if not template.varying:
            return Normalized(text)
        phrases = list(replacements(template.words, self._split(text)))
        # A hole must be filled even where the text has the same word as the template.
        same = template.varying.keys() - {index for indexes, _ in phrases for index in indexes}
        phrases += ((range(index, index + 1), template.words[index]) for index in same)
        pieces: list[str] = []
        removed: list[str] = []
        position = 0
        for indexes, phrase in sorted(phrases, key=lambda each: (each[0].start, each[0].stop)):
            filled = self._fill_phrase(template, indexes, phrase)
            pieces += *template.words[position : indexes.start], filled.text
            removed += filled.removed
            position = indexes.stop
        return Normalized("".join(pieces + template.words[position:]), tuple(removed))

    def _fill_phrase(self, template: _Template, indexes: range, phrase: str) -> Normalized:
        """Normalize the phrase that a text has in place of these words of the template."""
        if phrase and template.is_timed_phrase(indexes):
            return Normalized("".join(template.words[index] for index in indexes), (phrase,))
        if phrase and len(indexes) == 1 and indexes.start in template.varying:
            word = template.varying[indexes.start]
            return self._fill_word(word, phrase, template.has_time_passed)
        return Normalized(phrase)

    def _fill_word(self, word: _Word, text: str, has_time_passed: bool) -> Normalized:
        """Replace what `text` has in the holes of a word, and keep the rest."""
        timed = word.timed_segments(text)
        random = word.random_segments()
        pieces = _pieces(word.text, timed | random)
        match = re.fullmatch("".join(_pattern(*piece) for piece in pieces), text)
        if match is None:
            return Normalized(text)
        filled, removed = [], []
        for (is_hole, usual), actual in zip(pieces, match.groups(), strict=True):
            segments = set(_segments(usual)) if is_hole else set()
            is_token = segments & random and all(map(_LONG_VALUE.search, (usual, actual)))
            # A signature may depend on both. Until time passes, the stricter rule applies to it.
            if segments & timed and (has_time_passed or not is_token):
                filled.append(usual)
                removed.append(actual)
            elif is_token:
                filled.append(self._labels.setdefault(actual, f"token-X-{len(self._labels)}"))
                removed.append(actual)
            else:
                filled.append(actual)
        return Normalized("".join(filled), tuple(removed))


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


def _segments(word: str) -> list[str]:
    return _JOINER.split(word)[::2]


def _quantity(word: str) -> float | None:
    match = _QUANTITY.fullmatch(word)
    return float(match[1]) if match else None


def _changes(words: list[str], others: list[str], stored: str) -> Iterator[tuple[int, str]]:
    """Yield the index and the replacement of each word that has changed and may become a hole."""
    for indexes, phrase in replacements(words, others):
        if not phrase or len(indexes) > _MAX_PHRASE:
            continue
        for index in indexes:
            word = words[index]
            changed = (value for value in _DISTINCTIVE.findall(word) if value not in phrase)
            is_data = any(value in stored for value in changed)
            if word != phrase and not is_data and not find_timestamps(word):
                yield index, phrase


def _gains_data(word: str, phrase: str, stored: str) -> bool:
    """Whether a repetition has stored the word's replacement, as when it renews a token."""
    added = (value for value in _DISTINCTIVE.findall(phrase) if value not in word)
    return any(value in stored and any(map(str.isalpha, value)) for value in added)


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
    """Match a piece of a word. Fixed text may have other numbers, which are compared later."""
    return "(.+?)" if is_hole else "(" + _DIGITS.sub(r"\\d+", re.escape(text)) + ")"
