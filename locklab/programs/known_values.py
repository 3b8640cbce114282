"""Remember what repeated runs have shown about a program's values, to avoid repeating them again.

A value that looks random may be a constant, a token or a clock reading. Finding out takes a second
run, so it is done only for values that none of these rules explains:

- Two runs have sent the same value before, in any worker and at any start time.
- The value came in a reply, so the program only sends it back.
- It is a date with at most millisecond precision, which the virtual clock makes reproducible.
- It is a finer timestamp, at a position where this command has had a clock reading before.

The first three rules leave the command as it is. If the value does vary, the next run through that
step notices and maps it, so a mistake cannot hide a violation. The last rule affects only the
digits below a millisecond.
"""

import re
from collections.abc import Container, Iterable, Iterator

from locklab.engine.model.commands import Argv, Reply
from locklab.programs.determinism.random_values import CLOCK, Difference, split_parts

_DATE = rb"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d"
_COARSE_DATE = re.compile(_DATE + rb"(?:\.\d{1,3})?")
#: A date or a Unix time. The group is the fraction of a second.
_FINE_TIMESTAMP = re.compile(rb"(?:%s\.|[1-3]\d{9}(?:\.|(?=\d{6})))(\d{4,9})" % _DATE)
_DIGITS = re.compile(rb"\d+")

#: A command without its digits, and the index of one of its parts.
_Position = tuple[bytes, int]


class KnownValues:
    """Shared by all reply trees of one program.

    Attributes:
        constants: values that look random, but were the same in two runs.
        examined: the values that have been tested for whether they depend on the seed.
    """

    def __init__(self) -> None:
        self.constants: set[bytes] = set()
        self.examined: set[bytes] = set()
        self._clock_positions: set[_Position] = set()

    def record_clock_readings(self, signature: tuple[Argv, ...], found: list[Difference]) -> None:
        """Remember where two runs of a command have differed in a timestamp."""
        readings = {difference.canonical for difference in found if difference.kind == CLOCK}
        self._clock_positions.update(position for position, _ in _positions(signature, readings))

    def predict_differences(
        self,
        signature: tuple[Argv, ...],
        candidates: set[bytes],
        replies: Iterable[Reply],
        *,
        has_virtual_clock: bool,
    ) -> list[Difference] | None:
        """Return what would differ in a second run, or None if only that run can tell.

        Args:
            candidates: the parts of `signature` that look random.
            replies: all replies that the program has received.
        """
        received = [reply for reply in replies if isinstance(reply, bytes)]
        readings = set()
        for value in candidates - self.constants:
            if has_virtual_clock and _COARSE_DATE.fullmatch(value):
                continue
            if any(value in reply for reply in received):
                continue
            if not (has_virtual_clock and _may_be_own_reading(value, received)):
                return None
            readings.add(value)
        found = list(_positions(signature, readings))
        if readings != {value for position, value in found if position in self._clock_positions}:
            return None
        return [Difference(CLOCK, value, value) for _, value in found]


def _may_be_own_reading(value: bytes, replies: list[bytes]) -> bool:
    """Whether this is a fine timestamp that is neither rounded nor taken from a reply.

    A stored timestamp may come back in another format, as the condition of a compare-and-set. Its
    digits must then stay exactly as they are.
    """
    match = _FINE_TIMESTAMP.fullmatch(value)
    fraction = match[1].rstrip(b"0") if match else b""
    return len(fraction) > len("999") and not any(fraction in reply for reply in replies)


def _positions(
    signature: tuple[Argv, ...], values: Container[bytes]
) -> Iterator[tuple[_Position, bytes]]:
    """Yield each occurrence of these values in a command, from left to right."""
    if not values:
        return
    parts = [part for line in signature for word in line for part in split_parts(word)]
    template = _DIGITS.sub(b"", b"".join(parts))
    yield from (((template, index), part) for index, part in enumerate(parts) if part in values)
