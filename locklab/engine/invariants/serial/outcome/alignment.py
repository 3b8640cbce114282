"""Line up two lists of words, in about linear time.

`difflib` takes quadratic time or worse on a page with many similar rows. So, as in Bram Cohen's
patience diff, long lists are first cut at *anchors*, and `difflib` sees only the gaps between them.
An anchor is a word that occurs equally often in both lists:

    <p>  First order   </p>  <input value="  9f86d081  ">
    <p>  Others too !  </p>  <input value="  60303ae2  ">
         ^ a gap                             ^ a gap
"""

from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from difflib import SequenceMatcher

#: The longest list that `difflib` is given. A longer gap counts as one replaced phrase.
_MAX_GAP = 1_000

#: The indexes of corresponding words in the two lists.
_Block = tuple[range, range]


def replacements(words: Sequence[str], others: Sequence[str]) -> Iterator[tuple[range, str]]:
    """Yield the indexes of the `words` that differ, one by one where possible, with the other text.

    >>> list(replacements(["paid", " ", "now"], ["paid", " ", "1", " ", "hour", " ", "ago"]))
    [(range(2, 3), '1 hour ago')]
    """
    for gap in _gaps(words, others):
        for ours, theirs in _blocks(words, others, gap):
            if len(ours) != len(theirs):
                yield ours, "".join(others[theirs.start : theirs.stop])
                continue
            for index, other in zip(ours, theirs, strict=True):
                if words[index] != others[other]:
                    yield range(index, index + 1), others[other]


def _gaps(words: Sequence[str], others: Sequence[str]) -> Iterator[_Block]:
    needs_anchors = len(words) != len(others) and max(len(words), len(others)) > _MAX_GAP
    anchors = _anchors(words, others) if needs_anchors else []
    start = other_start = 0
    for end, other_end in [*anchors, (len(words), len(others))]:
        if end > start or other_end > other_start:
            yield range(start, end), range(other_start, other_end)
        start, other_start = end + 1, other_end + 1


def _blocks(words: Sequence[str], others: Sequence[str], gap: _Block) -> list[_Block]:
    ours, theirs = gap
    if len(ours) == len(theirs) or max(len(ours), len(theirs)) > _MAX_GAP:
        return [gap]
    matcher = SequenceMatcher(None, [words[i] for i in ours], [others[i] for i in theirs])
    return [
        (ours[start:end], theirs[other_start:other_end])
        for _, start, end, other_start, other_end in matcher.get_opcodes()
    ]


def _anchors(words: Sequence[str], others: Sequence[str]) -> list[tuple[int, int]]:
    """Pair the nth occurrences of each anchor, and keep the most pairs that do not cross."""
    places = defaultdict(list)
    for index, word in enumerate(others):
        places[word].append(index)
    counts = Counter(words)
    partners = {word: iter(found) for word, found in places.items() if len(found) == counts[word]}
    origins = {next(partners[word]): index for index, word in enumerate(words) if word in partners}
    return [(origins[other], other) for other in _longest_increasing_subsequence(list(origins))]


def _longest_increasing_subsequence(numbers: Sequence[int]) -> list[int]:
    """Find it by patience sorting. The numbers must be distinct.

    >>> _longest_increasing_subsequence([7, 1, 2, 9, 3])
    [1, 2, 3]
    """
    ends: list[int] = []  # for each length, the lowest number that ends such a subsequence
    previous: dict[int, int] = {}
    for number in numbers:
        length = bisect_left(ends, number)
        ends[length : length + 1] = [number]
        if length:
            previous[number] = ends[length - 1]
    found = ends[-1:]
    while found and found[-1] in previous:
        found.append(previous[found[-1]])
    return found[::-1]
