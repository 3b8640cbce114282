"""Find the differences between a final state and the result of a serial execution."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any

from locklab.engine.invariants.generated_ids import (
    NUMBER,
    GeneratedIds,
    name_of,
    numbers_in,
)
from locklab.engine.invariants.ownership import UNIQUE_TOKEN, Location
from locklab.engine.model.formatting import format_value
from locklab.engine.model.timestamps import EPOCH_S

if TYPE_CHECKING:
    from locklab.engine.invariants.serializability import SerialExecutions

#: A virtual-clock time, as a Unix timestamp (in s, ms, µs or ns) or as a date.
_TIMESTAMP = (
    rf"(?<![0-9]){EPOCH_S // 1_000_000}[0-9]{{6}}(?:\.[0-9]+|(?:[0-9]{{3}}){{1,3}})?(?![0-9])"
    r"|(?:2025-12-31|2026-01-0[12])[T ][0-9]{2}:[0-9]{2}:[0-9]{2}(?:\.[0-9]+)?"
)
#: Text that may differ between equivalent runs: timestamps, tokens and marked generated IDs.
_VOLATILE = re.compile(rf"(?P<time>{_TIMESTAMP})|{UNIQUE_TOKEN.pattern.decode()}|\0[^\0]+\0")


def data_differences(
    serial: SerialExecutions, store_state: int, serial_state: int, ignored: frozenset[Location]
) -> list[str]:
    """Describe how a store state differs from a serial result, outside the ignored locations."""
    actual, expected = serial.values(store_state), serial.values(serial_state)
    unreleased = serial.unreleased_leases(store_state) - expected.keys()
    expired = {
        location
        for location in expected.keys() - actual.keys()
        if (at_ms := serial.expires_at_ms(serial_state, location)) is not None
        and at_ms < serial.now_ms(store_state)
    }
    sides = [
        _normalize(
            {
                location: value
                for location, value in serial.values(side).items()
                if location not in unreleased | expired | ignored
            },
            serial,
        )
        for side in (store_state, serial_state)
    ]
    tables = {
        name.partition(" ")[0]
        for side in (store_state, serial_state)
        for name, entry in serial.contents(side).items()
        if entry.named_by
    }
    return _describe_differences(sides[0], sides[1], tables)


def values_match(
    serial: SerialExecutions, store_state: int, serial_state: int, locations: Iterable[Location]
) -> bool:
    """Whether two store states have equal values at these locations."""
    actual, expected = serial.values(store_state), serial.values(serial_state)
    return all(actual.get(location) == expected.get(location) for location in locations)


def _normalize(data: Mapping[Location, Any], serial: SerialExecutions) -> dict[str, str]:
    """Render the data as text, masking timestamps and renumbering tokens and generated IDs."""
    start = serial.values(serial.start)
    entries = []
    for location, value in data.items():
        name = name_of(location)
        if location not in start:
            name = _mark_generated_ids(name, serial.ids)
        entries.append((name, _format_value(value)))
    placeholders: dict[str, str] = {}

    def placeholder(match: re.Match[str]) -> str:
        if match["time"]:
            return "(time)"
        return placeholders.setdefault(match[0], f"({len(placeholders) + 1})")

    entries.sort(key=lambda pair: [_VOLATILE.sub("()", text) for text in pair])
    return {
        _VOLATILE.sub(placeholder, name): _VOLATILE.sub(placeholder, value)
        for name, value in entries
    }


def _mark_generated_ids(name: str, ids: GeneratedIds) -> str:
    """Wrap each generated ID in NUL characters, so that `_VOLATILE` matches it.

    The mark includes the text before the ID, because order 1 and invoice 1 are unrelated.
    """
    generated = (position in ids for position, _ in numbers_in(name))

    def mark(match: re.Match[str]) -> str:
        return f"\0{name[: match.start()]}{match[0]}\0" if next(generated) else match[0]

    return NUMBER.sub(mark, name)


def _format_value(value: Any) -> str:
    if isinstance(value, bytes):
        return format_value(value)
    if isinstance(value, tuple):
        return f"[{', '.join(map(_format_value, value))}]"
    return str(value)


def _differing_columns(actual: str, expected: str) -> tuple[str, str]:
    """Reduce two formatted rows to the columns in which they differ.

    >>> _differing_columns("name Ann, balance 70, open 1", "name Ann, balance 40, open 1")
    ('balance 70', 'balance 40')
    """
    pairs = [*zip(actual.split(", "), expected.split(", "), strict=False)]
    if actual.count(", ") != expected.count(", "):
        return actual, expected
    differing = [pair for pair in pairs if pair[0] != pair[1]]
    return ", ".join(pair[0] for pair in differing), ", ".join(pair[1] for pair in differing)


def _describe_differences(
    result: Mapping[str, str], serial: Mapping[str, str], tables: set[str]
) -> list[str]:
    """Describe each difference between the actual result and a serial one."""
    differences = []
    for name in sorted(result.keys() | serial.keys()):
        value, serial_value = (
            f"{side[name]}" if name in side else "missing" for side in (result, serial)
        )
        if value != serial_value:
            value, serial_value = _differing_columns(value, serial_value)
            table, _, key = name.partition(" ")
            is_row = table in tables
            subject = f"row {key} of {table}" if is_row else name
            actual = f"contains {value}" if is_row and name in result else f"is {value}"
            expected = (
                f"contain {serial_value}" if is_row and name in serial else f"be {serial_value}"
            )
            differences.append(
                f"{subject} {actual} at the end, but would {expected} "
                "if the workers ran one at a time"
            )
    return differences
