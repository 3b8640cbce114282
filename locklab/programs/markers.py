"""Parse markers: output lines such as "labkit: enter" that report events to the invariants.

A program must flush each marker before its next command, or the event is assigned to a later step.
"""

import re
from collections.abc import Iterable, Iterator
from typing import Any

from locklab.engine.model.errors import LabkitError

MarkerEvent = tuple[str, tuple[tuple[str, Any], ...]]  # the event name and (field, value) pairs

#: Each event name, with the names of its arguments.
EVENTS = {
    "enter": (),
    "leave": (),
    "renewed": (),
    "lost": (),
    "compensated": (),
    "granted": ("number",),
    "accepted": ("resource", "number"),
    "effect": ("key",),
    "note": ("text",),
    "returned": ("value",),
    "uncaught": ("exception",),
}
MARKER_PREFIX = "labkit:"
#: The optional last argument of "effect".
_IDEMPOTENCY_KEY = re.compile(r"\s+idempotency[-_]key=(.*)", re.IGNORECASE)
#: A probably misspelled marker, such as "Labkit: leave", "labkit leave" or "labkit - effect 7".
_NEAR_MISS = re.compile(
    rf"\W*labkit\b\s*[^\w\s]*\s*(?P<event>{'|'.join(EVENTS)})\b(?P<rest>.*)", re.IGNORECASE
)
#: A traceback may quote the statement that prints a marker.
_SOURCE_CODE = re.compile(rf"""(\w\((\w+, )?f?|\b(echo|print|puts) )["'`]{MARKER_PREFIX}""")


def may_be_event(line: str) -> bool:
    """Return whether a line could be a marker, correctly spelled or not."""
    if MARKER_PREFIX in line:
        return not _SOURCE_CODE.search(line)
    return _NEAR_MISS.fullmatch(line) is not None


def parse_events(lines: Iterable[str]) -> Iterator[MarkerEvent]:
    """Yield the events in a program's output.

    Raises:
        LabkitError: for a malformed marker, because ignoring it could hide a violation.
    """
    for line in lines:
        _, prefix, event = line.partition(MARKER_PREFIX)
        if prefix:
            yield _parse_event(event.strip())
        elif (near_miss := _NEAR_MISS.fullmatch(line)) and _has_expected_arguments(
            near_miss["event"], near_miss["rest"]
        ):
            corrected = f"{MARKER_PREFIX} {near_miss['event'].lower()}{near_miss['rest'].rstrip()}"
            raise LabkitError(f'printed "{line.strip()}". To report an event, write "{corrected}"')


def _has_expected_arguments(event: str, arguments: str) -> bool:
    """Distinguish a misspelled marker from a sentence such as "labkit lost its connection"."""
    return bool(EVENTS[event.lower()]) == bool(arguments.strip(" \t.!"))


def _parse_event(text: str) -> MarkerEvent:
    """Parse the text after the prefix, such as "accepted bank 7"."""
    name, *arguments = text.split(None, 1)[:2] or [""]
    fields = EVENTS.get(name)
    if fields is None:
        known = ", ".join(" ".join((name, *names)) for name, names in EVENTS.items())
        raise LabkitError(f'printed "{MARKER_PREFIX} {text}". The known events are: {known}')
    if name == "effect" and (key := _IDEMPOTENCY_KEY.search(text)):
        _, operation = _parse_event(text[: key.start()])
        return name, (*operation, ("idempotency_key", key[1].strip()))
    values = arguments[0].rsplit(None, len(fields) - 1) if arguments and fields else []
    details = dict(zip(fields, map(_parse_value, values), strict=False))
    if name == "note":
        details.setdefault("text", "")
    complete = len(details) == len(fields) or name == "returned"
    if not complete or not isinstance(details.get("number", 0), int):
        example = " ".join([name, *("7" if field == "number" else "stock" for field in fields)])
        raise LabkitError(
            f'printed "{MARKER_PREFIX} {text}". "{name}" must be followed by '
            f'{" and ".join(fields)}, as in "{MARKER_PREFIX} {example}"'
        )
    return name, tuple(details.items())


def _parse_value(text: str) -> str | int:
    return int(text) if text.isdecimal() else text
