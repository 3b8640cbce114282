"""Make repeated runs of a program comparable, although their tokens and timestamps differ.

Given the same replies, a program is assumed to send the same commands except for random tokens,
timestamps, measured durations and its process ID. The value from the first run is *canonical*: it
is the one that the stores, the other workers and the invariants see. In a later run, the *actual*
value is replaced by the canonical one in commands, and restored in replies.

Runs differ by only a few microseconds, so an ID that comes from the clock can recur in another
role. If the first run's IDs are 4 and 5, a later run's may be 3 and 4. Its second ID must not be
taken for the canonical first one, so the mapping is kept one-to-one: once 3 stands for 4, the
program's own 4 is passed on as 3, until it is matched with 5.

Labels such as `token-A-1` are used only for display; see `locklab.engine.model.formatting`.

Known gaps:

* A program may branch on an unseeded value that happens to give the same result in every run. The
  other branch is then never checked.
* An amount that happens to equal the process ID that a worker has stored is not compared.
* Inside an encoded value, a recent `uniqid()` is masked even if the worker has only received it.
* A word before an ID, as in "paid_5f3a9c01", is masked with it. So is data with no separator.
"""

import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from itertools import accumulate, chain, pairwise, takewhile, zip_longest
from typing import Any, NamedTuple

from locklab.engine.model.commands import Argv, Command, ServerReply, SqlText, describe
from locklab.engine.model.formatting import OPAQUE_SUFFIX, register_display_name
from locklab.engine.model.timestamps import DAY_S, start_s
from locklab.engine.model.value_guesses import MIN_DIGITS, MIN_TOKEN_LENGTH, UUID, is_token
from locklab.programs.capture import time_limited
from locklab.programs.determinism.clock import offset_us
from locklab.programs.determinism.encoded_values import SLASH, decode, is_text, spellings, unescaped
from locklab.sql import parse
from locklab.stores.http_stub import HttpRequest
from locklab.stores.sql_commands import without_types

#: A time of day, with an optional date and fractional seconds.
_TIME = re.compile(rb"((?:\d{4}-\d\d-\d\d[T ])?\d\d:\d\d:\d\d(?:[.,]\d+)?)")
#: A salted password hash: bcrypt, Argon2 or phpass. Its dots and dollar signs separate nothing.
_PASSWORD_HASH = (
    rb"\$2[abxy]\$\d\d\$(?:\\*/|[.0-9A-Za-z]){53}|\$[PH]\$(?:\\*/|[.0-9A-Za-z]){31}"
    rb"|\$argon2(?:id|i|d)\$[$,=0-9a-z]+(?:\$(?:\\*/|[+0-9A-Za-z])+){2}"
)
_INDIVISIBLE = re.compile(rb"(%s)|%s" % (_PASSWORD_HASH, _TIME.pattern))
#: Separates the parts of a value. Decimal points and the characters of base64 and UUIDs do not.
_SEPARATOR = re.compile(
    rb"""((?:
        [^\w+/=.\\-]
        | \\++(?!/)
        | (?<![0-9])\. | \.(?![0-9])
        | (?<=[\w+/=\\-]{16}) \. (?![0-9]{6}) (?=[\w+/=\\-]{16})  # between the parts of a JWT
    )+)""",
    re.VERBOSE,
)
_NUMBER = re.compile(rb"[0-9]+(\.[0-9]+)?")
#: The left side of an assignment or comparison, which is empty after "<". Base64 only ends in "=".
_NAME = re.compile(rb"[\w.+/\\-]*=+(?=[^=])")
#: A Unix timestamp between 2001 and 2096, in seconds, ms, µs or ns.
_UNIX_TIMESTAMP = re.compile(rb"([1-3][0-9]{9})([0-9]{9}|[0-9]{6}|[0-9]{3}|\.[0-9]+)?")
_EMBEDDED_TIMESTAMP = re.compile(rb"(?<![0-9])%s(?![0-9])" % _UNIX_TIMESTAMP.pattern)
_TIMESTAMP_TOLERANCE_S = 60.0
#: A Unix timestamp or a time of day with digits below a millisecond.
_FINE_TIMESTAMP = re.compile(rb"\b[1-3][0-9]{9}(?:[0-9]{6}|\.[0-9]{4})|:[0-9]{2}\.[0-9]{4}")
#: Replaces a random field in the label of an encoded value.
_MASK = b"?"
#: Joins data to an ID. It includes the sign of a negative number.
_JOINER = re.compile(rb"([-_]-?)")
#: Other text that two runs share next to an ID may be chance, or a seeded token.
_NUMBER_OR_WORD = re.compile(rb"%s|[A-Z]?[a-z]{3,}|[A-Z]{3,}" % _NUMBER.pattern)
#: A masked ID whose prefix only says what kind of ID it is, as in "order_?".
_PREFIXED_MASK = re.compile(rb"[A-Za-z_-]*%s" % re.escape(_MASK))
#: How many equal bytes at either end show that two binary values are not entirely random.
_MIN_FIXED_BYTES = 4
_UUID_BYTES = 16
_UUID_TEXT = re.compile(UUID.encode())
#: A Unix timestamp with at most millisecond precision.
_COARSE_TIMESTAMP = re.compile(rb"([0-9]{10})(?:\.[0-9]{1,3}|[0-9]{3})?")
#: PHP prints microtime(true) with four decimals, too few to show the jitter between runs. That is
#: trusted once a run has sent this many such values without one varying, as it does when it polls.
_PHP_TIMESTAMP, _STEADY_TIMESTAMPS = re.compile(rb"[0-9]{10}\.[0-9]{4}"), 30
#: A duration measured by the program, which varies slightly with real time.
_DURATION, _DURATION_TOLERANCE = re.compile(rb"[0-9]+\.[0-9]+(e-?[0-9]+)?"), 0.05
#: The output of PHP's uniqid(): seconds and microseconds in hexadecimal. Matches may overlap.
_UNIQID, _UNIQID_RANGE_S = re.compile(rb"(?=([0-9a-f]{8})[0-9a-f]{5})"), 256

#: Why two runs differ: a random token, a timestamp, a process ID, a measured duration, or unknown.
RANDOM, CLOCK, PROCESS, MEASURED, UNEXPLAINED = "random", "clock", "process", "measured", ""


class Difference(NamedTuple):
    """Two corresponding values from different runs, and the likely cause of the difference."""

    kind: str
    canonical: bytes
    actual: bytes


def split_parts(word: bytes) -> list[bytes]:
    """Split a command argument at possible token boundaries. Binary data is not split."""
    if not is_text(word):
        return [word]
    pieces = enumerate(piece for piece in _INDIVISIBLE.split(word) if piece is not None)
    return [
        part
        for index, piece in pieces
        for part in ([piece] if index % 2 else _SEPARATOR.split(piece))
    ]


def looks_random(part: bytes) -> bool:
    return is_token(part, is_binary=not is_text(part))


def _is_virtual_timestamp(part: bytes) -> bool:
    """Whether this is a reading of the virtual clock that is the same in every run."""
    match = _COARSE_TIMESTAMP.fullmatch(part)
    return match is not None and abs(int(match[1]) - start_s()) < DAY_S


def _has_uniqid(part: bytes) -> bool:
    return any(
        0 <= int(seconds, 16) - start_s() < _UNIQID_RANGE_S for seconds in _UNIQID.findall(part)
    )


def differences(
    canonical: tuple[Argv, ...], actual: tuple[Argv, ...], pids: tuple[bytes, bytes] = (b"", b"")
) -> Iterator[Difference]:
    """Compare two runs part by part, or by whole arguments if their parts do not line up.

    Args:
        pids: the process IDs of the two runs.
    """
    if list(map(len, canonical)) != list(map(len, actual)):
        yield Difference(UNEXPLAINED, *(b" ".join(chain(*run[-1:])) for run in (canonical, actual)))
        return
    for line, other in time_limited(zip(canonical, actual, strict=True)):
        for word, other_word in zip(line, other, strict=True):
            yield from _word_differences(word, other_word, pids)


def _word_differences(
    canonical: bytes, actual: bytes, pids: tuple[bytes, bytes]
) -> list[Difference]:
    if canonical == actual and not _has_uniqid(canonical):
        return []
    if uuids := _uuids_in_binary(canonical, actual):
        return uuids
    canonical_parts, actual_parts = split_parts(canonical), split_parts(actual)
    if len(canonical_parts) != len(actual_parts):
        middle = _classify(*_without_common_ends(canonical_parts, actual_parts), pids)
        is_long = min(len(middle.canonical), len(middle.actual)) >= MIN_TOKEN_LENGTH
        return [middle if is_long and middle.kind else _classify(canonical, actual, pids)]
    diffs = [
        diff
        for pair in zip(canonical_parts, actual_parts, strict=True)
        if _may_vary(*pair)
        for diff in _part_differences(*pair, pids)
    ]
    kinds = {diff.kind for diff in diffs}
    # A short PID could match an unrelated number, so map the whole argument instead.
    if PROCESS in kinds and len(pids[0]) < MIN_DIGITS:
        return [
            *(diff for diff in diffs if diff.kind != PROCESS),
            Difference(PROCESS, canonical, actual),
        ]
    unexplained = [diff for diff in diffs if diff.kind == UNEXPLAINED]
    if RANDOM in kinds and all(
        diff.canonical.isdigit() and diff.actual.isdigit() for diff in unexplained
    ):
        # A differing number may be the token's length, as in the output of PHP's serialize().
        whole = [Difference(RANDOM, canonical, actual)] if unexplained else []
        return [*whole, *(diff for diff in diffs if diff.kind != UNEXPLAINED)]
    return diffs


def _uuids_in_binary(canonical: bytes, actual: bytes) -> list[Difference]:
    """Return the differing UUIDs in binary data, such as MessagePack, if nothing else differs.

    Mapping the UUID instead of the whole value keeps it equal to itself in other values, where a
    script may compare it with a lock's owner.
    """
    if is_text(canonical) or _UUID_TEXT.split(canonical) != _UUID_TEXT.split(actual):
        return []
    pairs = zip(_UUID_TEXT.findall(canonical), _UUID_TEXT.findall(actual), strict=True)
    return [Difference(RANDOM, *pair) for pair in pairs if pair[0] != pair[1]]


def _without_common_ends(first: list[bytes], second: list[bytes]) -> tuple[bytes, bytes]:
    for end in 0, -1:
        while first and second and first[end] == second[end]:
            del first[end], second[end]
    return b"".join(first), b"".join(second)


def _may_vary(canonical: bytes, actual: bytes) -> bool:
    return unescaped(canonical) != unescaped(actual) or _has_uniqid(canonical)


def _part_differences(
    canonical: bytes, actual: bytes, pids: tuple[bytes, bytes]
) -> list[Difference]:
    """Narrow two parts down to the pieces that vary, provided that each is a token or a time."""
    found = [_classify(*pair, pids) for pair in _pieces(canonical, actual) if _may_vary(*pair)]
    if found and all(difference.kind in (CLOCK, RANDOM) for difference in found):
        return found
    return [_classify(canonical, actual, pids)]


def _pieces(canonical: bytes, actual: bytes) -> list[tuple[bytes, bytes]]:
    """Cut two parts around the name in `name=value`, and the segments of a path that they share.

    Base64 has "=" and "/" too, so only a comparison can tell whether they separate anything.

    >>> _pieces(b"to=17/a8/Zz19dq", b"to=17/77bc0d1e")
    [(b'to=', b'to='), (b'17', b'17'), (b'/', b'/'), (b'a8/Zz19dq', b'77bc0d1e')]
    """
    name = _NAME.match(canonical)
    if name and actual.startswith(name[0]):
        return [(name[0], name[0]), *_pieces(canonical[name.end() :], actual[name.end() :])]
    if decode(canonical) or not is_text(canonical):
        return [(canonical, actual)]
    # An empty segment is only the gap before a leading slash, or between two.
    return _cut_at_shared_fields(SLASH.split(canonical), SLASH.split(actual), is_data=bool)


def _cut_at_shared_fields(
    ours: list[bytes], theirs: list[bytes], is_data: Callable[[bytes], object]
) -> list[tuple[bytes, bytes]]:
    """Cut around each field that two runs have in the same place, and around its separators.

    In both lists, fields alternate with separators. Some of those may be characters of a token.
    """
    their_indexes = {place: index for index, places in _places(theirs) for place in places}
    cuts, previous = {(0, 0), (len(ours), len(theirs))}, (-2, -2)
    for index, places in _places(ours):
        other = next((their_indexes[place] for place in places if place in their_indexes), None)
        if other is None or not is_data(ours[index]):
            continue
        # Each piece needs a counterpart, so both runs must have one before and after, or neither.
        before = index - previous[0] - 2, other - previous[1] - 2
        after = len(ours) - index - 1, len(theirs) - other - 1
        if all(sizes == (0, 0) or min(sizes) > 0 for sizes in (before, after)):
            steps = (step for step in (-1, 0, 1, 2) if 0 <= index + step < len(ours))
            cuts.update((index + step, other + step) for step in steps)
            previous = index, other
    return [
        (b"".join(ours[start[0] : end[0]]), b"".join(theirs[start[1] : end[1]]))
        for start, end in pairwise(sorted(cuts))
    ]


def _places(items: list[bytes]) -> Iterator[tuple[int, list[tuple[object, ...]]]]:
    """Yield each field's index, and its text together with each way to say where it is.

    A token either has a fixed length or contains no separators. A field that is merely somewhere
    in both runs does not count, because long tokens share short fields by chance.
    """
    offsets = [0, *accumulate(len(SLASH.sub(b"/", item)) for item in items)]
    for index in range(0, len(items), 2):
        field, offset = items[index], offsets[index]
        from_end = offset - offsets[-1]
        yield index, [(field, offset), (field, from_end), (field, index, len(items))]


def _classify(canonical: bytes, actual: bytes, pids: tuple[bytes, bytes]) -> Difference:
    kind = UNEXPLAINED
    if (canonical, actual) == pids:
        kind = PROCESS
    elif _are_close_timestamps(canonical, actual):
        kind = CLOCK
    elif (
        _DURATION.fullmatch(canonical)
        and _DURATION.fullmatch(actual)
        and _are_close_durations(canonical, actual)
    ):
        kind = MEASURED
    elif looks_random(canonical) or looks_random(actual):
        kind = RANDOM
    # The PID is embedded in a name, such as Celery's "gen57".
    elif pids[0] and _number_pattern(pids[0]).sub(pids[1], canonical) == actual:
        kind = PROCESS
    return Difference(kind, canonical, actual)


def _are_close_timestamps(canonical: bytes, actual: bytes) -> bool:
    """Return whether both values are times of day, or Unix timestamps that are close together."""
    if _TIME.fullmatch(canonical) and _TIME.fullmatch(actual):
        return True
    matches = _UNIX_TIMESTAMP.fullmatch(canonical), _UNIX_TIMESTAMP.fullmatch(actual)
    seconds = [int(match[1]) for match in matches if match]
    return len(seconds) == 2 and abs(seconds[0] - seconds[1]) <= _TIMESTAMP_TOLERANCE_S


def _are_close_durations(canonical: bytes, actual: bytes) -> bool:
    return abs(float(canonical) - float(actual)) < _DURATION_TOLERANCE


def _to_milliseconds(timestamp: bytes) -> bytes:
    """Drop the digits below a millisecond, which vary between runs."""
    point = max(timestamp.find(b"."), timestamp.find(b","))
    if point >= 0:
        return timestamp[: point + 4].ljust(point + 4, b"0")
    return timestamp[:13] if timestamp.isdigit() else timestamp  # a Unix time in ms has 13 digits


def _encoded_data(difference: Difference) -> tuple[bytes, ...]:
    """Return the parts of the data that is encoded together with a token or timestamp, if any.

    The fields that differ between the two runs are masked, except for the time that they state.
    """
    decoded, other_decoded = decode(difference.canonical), decode(difference.actual)
    parts = split_parts(decoded or difference.canonical)
    other_parts = split_parts(other_decoded or difference.actual)
    if len(parts) == len(other_parts):
        data = tuple(map(_masked, parts, other_parts))
    elif decoded and other_decoded:  # a token contains separators, so only the ends line up
        head, tail = (
            _common_start(parts, other_parts),
            _common_start(parts[::-1], other_parts[::-1]),
        )
        data = *head, _MASK, *reversed(tail)
    else:
        return ()
    return data if re.search(rb"\w", b"".join(data)) else ()


def _common_start(parts: list[bytes], other_parts: list[bytes]) -> list[bytes]:
    pairs = zip(parts, other_parts, strict=False)
    matching = takewhile(lambda pair: pair[0] == pair[1] or _are_close_timestamps(*pair), pairs)
    return [_masked(*pair) for pair in matching]


def _masked(part: bytes, other: bytes) -> bytes:
    if _are_close_timestamps(part, other):
        return _to_milliseconds(part)
    if not _may_vary(part, other) or _classify(part, other, (b"", b"")).kind == UNEXPLAINED:
        return part
    return b"".join(_masked_piece(*pair) for pair in _pieces(part, other))


def _masked_piece(piece: bytes, other: bytes) -> bytes:
    """Mask a piece that varies. One that is encoded in its turn still shows its own data."""
    if _are_close_timestamps(piece, other):
        return _to_milliseconds(piece)
    if not _may_vary(piece, other):
        return piece
    if decode(piece) and decode(other):
        return _MASK + b"".join(_label_suffix(Difference(RANDOM, piece, other)))
    return _masked_fields(piece, other) if is_text(piece) else _MASK


def _masked_fields(token: bytes, other: bytes) -> bytes:
    """Mask a token, except for the numbers and words that "-" or "_" joins to it in both runs.

    >>> _masked_fields(b"a8Zz19dq-70-k3-Rt7", b"77bc0d1e-70-Yb2Vm5")
    b'?-70-?'
    """
    # Ordered UUIDs begin alike, so replace each by one field that differs.
    ours = _JOINER.split(_UUID_TEXT.sub(b"0", token))
    theirs = _JOINER.split(_UUID_TEXT.sub(b"1", other))
    masked = b""
    for pair in _cut_at_shared_fields(ours, theirs, is_data=_NUMBER_OR_WORD.fullmatch):
        if all(map(_JOINER.fullmatch, pair)):
            masked += min(pair, key=len)  # the longer one includes a character of its token
        else:
            masked += (
                _MASK if _may_vary(*pair) or not _NUMBER_OR_WORD.fullmatch(pair[0]) else pair[0]
            )
    return _MASK if _PREFIXED_MASK.fullmatch(masked) else masked


def encodes_fine_timestamp(part: bytes) -> bool:
    """Return whether this is an encoded value that two runs may share only by chance."""
    return _FINE_TIMESTAMP.search(decode(part) or b"") is not None


def _is_partly_fixed_binary(difference: Difference) -> bool:
    (_, value, other), size = difference, _MIN_FIXED_BYTES
    return not is_text(value) and (value[:size] == other[:size] or value[-size:] == other[-size:])


def _label_suffix(difference: Difference) -> tuple[bytes, ...]:
    """Show the data inside a token, or mark a token that may contain unreadable data."""
    if data := _encoded_data(difference):
        return b"(", *(part.replace(b"\0", b" ") for part in data), b")"
    is_opaque = len(difference.canonical) > _UUID_BYTES and _is_partly_fixed_binary(difference)
    return (OPAQUE_SUFFIX.encode(),) if is_opaque else ()


def _most_masked(first: tuple[bytes, ...], second: tuple[bytes, ...]) -> tuple[bytes, ...]:
    """Combine the suffixes from two experiments, each of which may have varied other fields."""
    if len(first) != len(second):
        return min(first, second, key=lambda parts: len(b"".join(parts)))
    return tuple(min(pair, key=len) for pair in zip(first, second, strict=True))


def _fixed_content(difference: Difference) -> tuple[bytes, ...]:
    """Return what a value means apart from its randomness, which any substitute must preserve."""
    kind, value, other = difference
    if kind == CLOCK:
        return (_to_milliseconds(value),)
    if data := _encoded_data(difference):
        return data
    if _is_partly_fixed_binary(difference):  # no other value is a safe substitute
        return (value,)
    times = zip(*map(_EMBEDDED_TIMESTAMP.finditer, (value, other)), strict=False)
    return tuple(_to_milliseconds(a[0]) for a, b in times if _are_close_timestamps(a[0], b[0]))


class ValueMap:
    """Translates between the actual values of one run and their canonical values.

    Args:
        canonical_values: the values chosen so far, shared by all runs. They are keyed by worker,
            kind, sequence number, shape, fixed content and, if there is any, virtual time.
        worker: the worker's name, such as "A".
        pid: this run's process ID.
    """

    def __init__(self, canonical_values: dict[tuple[Any, ...], Any], worker: str, pid: int) -> None:
        self.pid = b"%d" % pid
        self.canonical_pid = canonical_values.setdefault((worker, PROCESS), self.pid)
        self._canonical_values = canonical_values
        self._worker = worker
        self._actual_values: dict[bytes, bytes] = {}  # keyed by canonical value
        self._php_timestamps: set[bytes] = set()
        self._masks: dict[bytes, bytes] = {}  # keyed by actual value
        #: The canonical form of the worker's unseeded tokens, in all runs.
        self._varying: set[bytes] = canonical_values.setdefault((worker, RANDOM), set())
        self._passed_on: dict[bytes, bytes] = {}  # actual values, keyed by their stand-ins

    def blank(self) -> ValueMap:
        """Return a map for the same run, without any of its values."""
        return ValueMap(self._canonical_values, self._worker, int(self.pid))

    def is_canonical(self, value: bytes) -> bool:
        return unescaped(value) in self._actual_values

    def possibly_random(self, lines: tuple[Argv, ...]) -> set[bytes]:
        """Return the unmapped parts that might vary. Only a second run can show whether they do.

        An argument that equals the process ID never counts as mapped, because it may be a price.
        """
        all_parts = {
            part for line in time_limited(lines) for word in line for part in split_parts(word)
        }
        all_parts -= self._steady_timestamps(all_parts)
        pid = _number_pattern(self.pid)
        return {self.pid for line in lines if self.pid in line} | {
            part
            for part in time_limited(all_parts)
            if not self.is_canonical(part)
            if pid.search(part) or (looks_random(part) and not _is_virtual_timestamp(part))
        }

    def _steady_timestamps(self, parts: set[bytes]) -> set[bytes]:
        found = {
            part
            for part in filter(_PHP_TIMESTAMP.fullmatch, parts)
            if _is_virtual_timestamp(_to_milliseconds(part))
        }
        self._php_timestamps |= found
        if len(self._php_timestamps) <= _STEADY_TIMESTAMPS:
            return set()
        return found if self._php_timestamps.isdisjoint(self._actual_values) else set()

    def has_process_id(self, part: bytes) -> bool:
        return _number_pattern(self.pid).search(part) is not None

    def choose_canonical(self, difference: Difference, number: int, now_ms: int) -> bytes:
        """Choose the canonical value and label for the worker's `number`-th varying value.

        A matching value from another branch of the reply tree is reused, so that equivalent
        schedules reach equal states.
        """
        if difference.kind == PROCESS:
            return self._with_canonical_pid(difference)
        content = _fixed_content(difference)
        when = now_ms if content else None
        shape = len(difference.canonical), difference.canonical.isdigit()
        links = self._encoded_tokens(difference)
        value: bytes = self._canonical_values.setdefault(
            (self._worker, difference.kind, number, shape, content, when, links),
            difference.canonical,
        )
        if difference.kind == RANDOM:
            if self.is_canonical(value):  # it already stands for another of this run's tokens
                value = self._stand_in(self._actual(difference.canonical))
            self._canonical_values[self._worker, "links", unescaped(value)] = links
            self._varying.add(unescaped(value))
            self.label_token(value, number, difference)
        elif difference.kind == CLOCK:
            register_display_name(value, self._display_timestamp(value))
        return value

    def _encoded_tokens(self, difference: Difference) -> tuple[bytes, ...]:
        """Return the canonical form of each encoded token that is seeded or has been sent alone."""
        contents = decode(difference.canonical)
        if not contents:
            return ()
        constants = set(_tokens_in(decode(difference.actual) or b""))
        mapped = {actual: canonical for canonical, actual in self._actual_values.items()}
        return tuple(
            mapped.get(part, part)
            for part in _tokens_in(contents)
            if not _are_close_timestamps(part, part)
            if part in mapped or (part in constants and not _has_uniqid(part))
        )

    def label_token(self, value: bytes, number: int, difference: Difference) -> None:
        """Label a token, with the first number from `number` on that no other token has.

        Comparisons with serial runs allow tokens to be renamed, so the label also shows any data
        that `difference` reveals inside the token.
        """
        value = unescaped(value)
        known, key = self._canonical_values, (self._worker, "label", value)
        while key not in known:
            if known.setdefault((self._worker, "token", number), value) == value:
                known[key] = f"token-{self._worker}-{number}".encode()
            number += 1
        # A run with another seed masks more fields, which makes the suffix shorter.
        suffix, suffix_key = _label_suffix(difference), (self._worker, "suffix", value)
        known[suffix_key] = _most_masked(known.get(suffix_key, suffix), suffix)
        # A token that it encodes, as a session's payload may, must match that token elsewhere.
        inner = known.get((self._worker, "links", value), _tokens_in(decode(value) or b""))
        labels = (known.get((self._worker, "label", part)) for part in inner)
        text = b" with ".join([known[key] + b"".join(known[suffix_key]), *filter(None, labels)])
        for spelling in spellings(value):
            register_display_name(spelling, text.decode())

    def _with_canonical_pid(self, difference: Difference) -> bytes:
        """Replace this run's process ID, except where the other run has the same number."""
        pairs = zip_longest(
            split_parts(difference.canonical), split_parts(difference.actual), fillvalue=b""
        )
        value = b"".join(
            part if part == other else _number_pattern(self.pid).sub(self.canonical_pid, part)
            for part, other in pairs
        )
        self._label_pid(value)
        return value

    def _label_pid(self, value: bytes) -> None:
        if len(value) >= MIN_DIGITS:
            label = _number_pattern(self.canonical_pid).sub(b"pid-" + self._worker.encode(), value)
            register_display_name(value, label.decode("utf-8", "backslashreplace"))

    def bind_process_id(self, found: Iterable[Difference], values: tuple[Argv, ...]) -> None:
        """Map the SQL literals that contain the process ID, since a query may return them."""
        pattern = _number_pattern(self.pid)
        if any(difference.kind == PROCESS for difference in found):
            for value in filter(pattern.search, (word.strip(b"'") for word in chain(*values))):
                if value in self._actual_values.values():
                    continue  # it is mapped as a whole, together with any token inside it
                canonical = pattern.sub(self.canonical_pid, value)
                self._actual_values.setdefault(canonical, value)
                self._label_pid(canonical)

    def _display_timestamp(self, timestamp: bytes) -> str:
        """Replace the digits below a millisecond, which vary, by the worker's fixed clock skew."""
        text, offset = timestamp.decode(), f"{offset_us(self._worker):03}"
        ms_end = max(text.find("."), text.find(","))
        ms_end = ms_end + 4 if ms_end >= 0 else 13  # a Unix time in milliseconds has 13 digits
        return (text[:ms_end] + offset[: max(len(text) - ms_end, 0)]).ljust(len(text), "0")

    def bind(self, canonical: bytes, actual: bytes) -> None:
        """Map a value that two runs have sent, as it is after `canonicalize`."""
        if not (canonical == actual and self.is_canonical(canonical)):
            self._actual_values[unescaped(canonical)] = self._actual(actual)

    def bind_unchanged(self, values: tuple[Argv, ...]) -> None:
        """Map the tokens that happen to have their canonical value, so that no difference shows."""
        unmapped = (self._varying | self._passed_on.keys()) - self._actual_values.keys()
        text = b" ".join(chain(*values)) if unmapped else b""
        for value in unmapped:
            if value in text and self._actual(value) not in self._actual_values.values():
                self.bind(value, value)

    def _actual(self, value: bytes) -> bytes:
        """Return what the program has sent, where `canonicalize` has left an unmapped value."""
        plain = unescaped(value)
        return self._passed_on.get(plain, plain)

    def _stand_in(self, actual: bytes) -> bytes:
        """Return the canonical form of an actual value, which no other value of this run has."""
        for canonical, other in self._actual_values.items():
            if other == actual:
                return canonical
        for _ in self._actual_values:
            if actual not in self._actual_values:
                break
            actual = self._actual_values[actual]
        return actual

    def mask(self, canonical: bytes, actual: bytes) -> None:
        """Like `bind`, for text that is only logged, so that replies need no translation."""
        self._masks[actual] = canonical

    def canonicalize(self, lines: tuple[Argv, ...]) -> tuple[Argv, ...]:
        """Replace this run's actual values by their canonical values."""
        mapped = {actual: canonical for canonical, actual in self._actual_values.items()}
        for value in self._actual_values.keys() - mapped.keys():
            if value in self._varying and any(value in word for word in chain(*lines)):
                mapped[value] = self._stand_in(value)
                self._passed_on[mapped[value]] = value
        substitute = _replacer(self._masks | mapped)
        return tuple(tuple(map(substitute, line)) for line in lines)

    def canonical_command(self, command: Command, repeated: Command | None = None) -> Command:
        """Return a command with canonical values in its arguments and its display text.

        Args:
            repeated: the same command in another run. An argument that equals this run's process
                ID is taken for it only if it differs there.
        """
        lines, other_lines = _arguments(command), _arguments(repeated or command)

        def with_pid(pid: bytes) -> tuple[Argv, ...]:
            def choose(word: bytes, other: bytes, canonical: bytes) -> bytes:
                if word != self.pid:
                    return canonical
                return word if word == other else pid

            versions = zip(lines, other_lines, self.canonicalize(lines), strict=True)
            return tuple(tuple(map(choose, *line)) for line in versions)

        argvs = with_pid(self.canonical_pid)
        if request := HttpRequest.of(replace(command, argvs=argvs)):
            rebuilt = request.command(command.store, command.session)
            return replace(command, argvs=argvs, text=rebuilt.text, effect=rebuilt.effect)
        if command.statement:
            verb, sql, *values = argvs[0]
            typed = command.argvs[0][2:]  # the first byte of a parameter is its type
            parameters = [word[:1] + value for word, value in zip(typed, values, strict=True)]
            statement = parse(sql.decode(), command.statement.dialect)
            argvs = ((verb, SqlText.of(statement), *parameters),)
        if command.store != "redis":
            text = self.canonicalize(((command.text.encode(),),))[0][0].decode()
            return replace(command, argvs=argvs, text=text)
        # A short PID is labelled only in this command. Elsewhere, the same number may be a price.
        labelled = with_pid(b"pid-" + self._worker.encode()) if repeated else argvs
        text = command.text if labelled == argvs else describe(labelled)
        return replace(command, argvs=argvs, text=text)

    def translate_reply(self, reply: bytes) -> bytes:
        """Replace the canonical values in a reply by this run's, preserving the reply's types."""
        replacements = {
            canonical: actual
            for canonical, actual in self._actual_values.items()
            if canonical != actual
        }
        if isinstance(reply, ServerReply):
            return reply.map_text(_replacer(replacements)) if replacements else reply
        if not any(canonical in reply for canonical in _in_all_spellings(replacements)):
            return reply
        return _rewrite_resp(reply, _replacer(replacements))


def _arguments(command: Command) -> tuple[Argv, ...]:
    return tuple(map(without_types, command.argvs)) if command.statement else command.argvs


def _number_pattern(number: bytes) -> re.Pattern[bytes]:
    """Return a pattern that matches `number` unless it is part of a longer number."""
    return re.compile(rb"(?<![0-9.])%s(?!\.?[0-9])" % re.escape(number))


def _tokens_in(text: bytes) -> list[bytes]:
    return [unescaped(part) for part in split_parts(text) if looks_random(part)]


def _in_all_spellings(values: dict[bytes, bytes]) -> dict[bytes, bytes]:
    """Add the escaped forms of values with slashes. Each one's replacement is escaped alike."""
    escaped = {
        old: new
        for value, replacement in values.items()
        if b"/" in value
        for old, new in zip_longest(spellings(value), spellings(replacement), fillvalue=replacement)
        if old != replacement
    }
    return escaped | values


def _replacer(values: dict[bytes, bytes]) -> Callable[[bytes], bytes]:
    """Return a function that applies these replacements. Short values must match the whole text.

    Longer values take precedence, because one of them may contain the process ID.
    """
    values = _in_all_spellings(values)

    def substitute(text: bytes) -> bytes:
        if text in values or len(text) < MIN_DIGITS:
            return values.get(text, text)
        # A program that polls may have thousands of timestamps, too many for one pattern.
        present = [value for value in values if value in text and len(value) >= MIN_DIGITS]
        patterns = [
            _number_pattern(value).pattern if _NUMBER.fullmatch(value) else re.escape(value)
            for value in sorted(present, key=len, reverse=True)
        ]
        if not patterns:
            return text
        return re.sub(b"|".join(patterns), lambda match: values[match[0]], text)

    return substitute


def _rewrite_resp(reply: bytes, substitute: Callable[[bytes], bytes]) -> bytes:
    """Apply `substitute` to each value in a RESP reply, and correct the length prefixes."""
    pieces, offset = [], 0
    while offset < len(reply):
        start = reply.index(b"\r\n", offset) + 2
        head = reply[offset:start]
        size = int(head[1:-2]) if head[:1] in b"$=" else -1
        if size >= 0:
            text = substitute(reply[start : start + size])
            head = b"%c%d\r\n%s\r\n" % (head[0], len(text), text)
        elif head[:1] in b":+-(,":
            head = head[:1] + substitute(head[1:-2]) + b"\r\n"
        pieces.append(head)
        offset = start + size + 2 if size >= 0 else start
    return b"".join(pieces)
