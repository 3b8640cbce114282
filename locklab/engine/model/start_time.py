"""Choose a start time that suits the initial data, or parse the one that the user gave.

Test data is written relative to the day on which it was generated: its rows already exist, its jobs
are due, and its coupons have not expired. The role of each timestamp is inferred from the name of
its field, column or key. The real clock is never consulted, so the choice is reproducible.

    names such as               the clock starts
    created_at, last_*          after this time
    expires_at, *_until         before this time, unless it is before the newest created_at, and so
                                has expired on purpose
    available_at, due, run_at   after this time, but not past an expiry, or more than a year after
                                the newest created_at
    other *_at, *_time, *_date  as for run_at, but at most one day after the newest created_at
"""

import contextlib
import datetime
import functools
import re
from collections.abc import Iterator
from enum import Enum
from typing import NamedTuple

from locklab.engine.model.contents import layers, scan
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.option_names import option
from locklab.engine.model.store import Contents, Key, frozen
from locklab.engine.model.timestamps import (
    DAY_S,
    EPOCH_S,
    POSSIBLE_TIMESTAMP,
    SQL_DATETIME,
    UNIX_TIME_RANGE_S,
    YEAR_S,
    as_text,
    find_timestamps,
    latest_ms,
    start_s,
    starting_at,
)


class ChosenStart(NamedTuple):
    """A start time that the checker chose in advance. Unlike the user's, it may be wrong."""

    unix_time_s: int


Start = datetime.datetime | str | int | ChosenStart

#: Unix times with ten digits that also fit MySQL's TIMESTAMP type.
_SUPPORTED_S = range(10**9, 2**31)
#: The field name before a value in JSON, PHP's serialize() or a hash.
_FIELD_NAME = re.compile(r"([A-Za-z_]{3,})[^A-Za-z]*(?:[a-z][^A-Za-z]+)?$")
_FIELD_NAME_MAX = 60
_PLAIN_DATE = re.compile(r"20[0-9]{2}-[01][0-9]-[0-3][0-9](?![T ]?[0-9])")
_WORD_BREAK = re.compile(r"[^A-Za-z]+|(?<=[a-z])(?=[A-Z])")


class Role(Enum):
    """What a timestamp means, as a pattern for the words of its name. The first match applies."""

    EXPIRY = r"\b(expir\w*|exp|until|till|to|ends?|closes|deadline|timeout)\b"
    DUE = r"\b(due|available|scheduled?|delayed|next|run|send|retry|execute|valid from)\b"
    HISTORY = r"\b(created|updated|modified|last|timestamp|heartbeat|(\w+ed|sent|paid) (at|on))\b"
    OTHER = r"\b(at|time|date)\b"
    UNKNOWN = ""


class SeedTimestamp(NamedTuple):
    """A timestamp in the key or row `name`, in ms from the start time."""

    name: str
    role: Role
    ms: int


def future_timestamps(contents: Contents) -> Iterator[SeedTimestamp]:
    """Yield the timestamps after the current start time."""
    for name, key in scan(contents, lambda page: latest_ms(page) > 0):
        for column, text in _columns(name, key):
            yield from _future_in(name, column, text)


def _future_in(name: str, column: str, text: str) -> Iterator[SeedTimestamp]:
    for match in find_timestamps(text):
        if not 0 < match.ms < UNIX_TIME_RANGE_S * 1_000:
            continue
        field = _FIELD_NAME.search(text, max(match.start - _FIELD_NAME_MAX, 0), match.start)
        role = _role(field[1] if field else "")
        yield SeedTimestamp(name, _role(column) if role is Role.UNKNOWN else role, match.ms)


def _candidates(contents: Contents) -> Iterator[SeedTimestamp]:
    """Like `future_timestamps`, but may omit row names and all but the latest recorded history."""
    layered = layers(contents)
    if layered.stale:  # the pages include outdated rows
        yield from future_timestamps(contents)
        return
    yield from future_timestamps(layered.overlay)
    never = format_start(_SUPPORTED_S[-1] - YEAR_S)[:10]
    for page in layered.pages:
        for column, values in page.columns() if latest_ms(page) > 0 else ():
            texts = set(filter(POSSIBLE_TIMESTAMP.search, map(as_text, set(values))))
            if _role(column) is Role.HISTORY:
                dates = [text for text in texts if text < never and SQL_DATETIME.fullmatch(text)]
                texts.difference_update(sorted(dates)[:-1])
            for text in texts:
                yield from _future_in(page.prefix, column, text)


def _columns(name: str, key: Key) -> Iterator[tuple[str, str]]:
    if key.table_row is None:
        yield name, as_text(frozen(key.value))
    else:
        yield from zip(key.table_row.columns, map(as_text, key.table_row.values), strict=True)


@functools.lru_cache(maxsize=1024)
def _role(name: str) -> Role:
    words = _WORD_BREAK.sub(" ", name).lower()
    return next(role for role in Role if re.search(role.value, words))


def choose_start(contents: Contents) -> int:
    """Return a Unix time after the recorded history and due times, but before the next expiry."""
    times: dict[Role, list[int]] = {role: [] for role in Role}
    for _, role, ms in _candidates(contents):
        if (seconds := start_s() + ms // 1_000) + YEAR_S in _SUPPORTED_S:  # later means "never"
            times[role].append(seconds)
    # A vague name does not justify starting after something that may be an expiry.
    history_end = max(times[Role.HISTORY], default=0)
    ends = (end for end in times[Role.EXPIRY] + times[Role.UNKNOWN] if end > history_end)
    first_end = min(ends, default=_SUPPORTED_S.stop)
    due, other = times[Role.DUE], [seconds for seconds in times[Role.OTHER] if seconds <= first_end]
    seeded_at = max(times[Role.HISTORY], default=min(due + other, default=None))
    if seeded_at is None:
        return start_s()
    due += [seconds for seconds in other if seconds < seeded_at + DAY_S]
    limit = min([seeded_at + YEAR_S, *(end for end in times[Role.EXPIRY] if end > seeded_at)])
    latest = max([seeded_at, *(seconds for seconds in due if seconds < limit)])
    return min(latest + 1, limit - 1)


def later_starts(contents: Contents) -> list[int]:
    """Return Unix times just after the first two and the last of the future times in the data."""
    layered = layers(contents)
    texts = [page.text for page in layered.pages]
    texts += (as_text(frozen(key.value)) for key in layered.overlay.values())
    days = {day for text in texts for day in _PLAIN_DATE.findall(text)}
    times = {timestamp.ms for timestamp in _candidates(contents)}
    for midnight in find_timestamps(", ".join(f"{day} 00:00" for day in days)):
        times |= {midnight.ms, midnight.ms + DAY_S * 1_000}
    starts = {start_s() + ms // 1_000 + 1 for ms in times if ms > 0}
    usable = sorted(filter(is_usable_start, starts))
    return usable[:2] + usable[2:][-1:]


def is_usable_start(unix_time_s: int) -> bool:
    """Whether a worker that starts then can still store an expiry time."""
    return unix_time_s + YEAR_S in _SUPPORTED_S


def has_date(text: str) -> bool:
    """Whether a text contains a timestamp, or a date without a time of day."""
    return bool(_PLAIN_DATE.search(text) or find_timestamps(text))


def earlier_starts(contents: Contents) -> list[int]:
    """Return starts just before each of the last two skipped times, and one before them all."""
    chosen = start_s()
    if chosen <= EPOCH_S:
        return []
    with starting_at(EPOCH_S):
        times = {EPOCH_S + timestamp.ms // 1_000 for timestamp in _candidates(contents)}
    skipped = sorted((seconds - 1 for seconds in times if seconds < chosen), reverse=True)
    return skipped[:2] + ([EPOCH_S] if len(skipped) > 2 else [])


def parse_start(start: Start) -> int:
    """Convert a date or a Unix time to whole seconds. The time zone defaults to UTC."""
    value = start.unix_time_s if isinstance(start, ChosenStart) else start
    if isinstance(value, str):
        with contextlib.suppress(ValueError):
            value = int(value) if value.isdigit() else datetime.datetime.fromisoformat(value)
    if isinstance(value, datetime.datetime):
        value = int(value.replace(tzinfo=value.tzinfo or datetime.UTC).timestamp())
    if not isinstance(value, int) or value not in _SUPPORTED_S:
        raise LabkitError(
            f"{option('start', repr(start))}: give an ISO 8601 date or a Unix time in whole "
            f"seconds, from {format_start(_SUPPORTED_S[0])} to {format_start(_SUPPORTED_S[-1])}."
        )
    return value


def format_start(unix_time_s: int) -> str:
    """Format a start time as ISO 8601 in UTC."""
    return f"{datetime.datetime.fromtimestamp(unix_time_s, datetime.UTC):%Y-%m-%dT%H:%M:%SZ}"
