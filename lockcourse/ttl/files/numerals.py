"""Parse durations such as "300", "280.5", "0,3", "1.2s", "1 min 12 s" and "00:01:12".

Depending on the locale, "1.200" means 1.2 or 1200. All values in one input are assumed to use the
same decimal separator, so the other values usually settle it. If they do not, an error asks the
user to specify it.
"""

import re
from collections.abc import Callable, Sequence

from lockcourse.ttl.files.text import UNDECODED
from lockcourse.ttl.files.units import SUFFIX_MS, UNIT_MS
from locklab.engine.model.errors import LabkitError

#: Maps Unicode variants to one form. Narrow spaces become no-break spaces, which are treated as
#: part of a value (between digits or before the unit) and never as a separator between values.
_CANONICAL_CHARACTERS = str.maketrans(
    {"μ": "µ", "−": "-", "’": "'", "´": "'", "\u200b": "", "\u2060": ""}
    | {chr(wide): chr(wide - 0xFEE0) for wide in range(0xFF01, 0xFF5F)}  # fullwidth ASCII
    | dict.fromkeys("\u2007\u2008\u2009\u200a\u202f", "\u00a0")
)

_UNIT_NAME = r"[^\W\d_]+"  #: a possible unit, to be looked up in `SUFFIX_MS`
_GROUPED = r"[1-9]\d{0,2}(?:[ \u00a0']\d{3}){1,2}(?:[.,]\d+)?"
_NUMBER = rf"[-+]?(?:nan|inf|{_GROUPED}|[.,]?\d[\d.,]*(?:e[-+]?\d+)?)"
_VALUE = re.compile(rf"({_NUMBER})[ \u00a0]*({_UNIT_NAME})?\.?", re.I)
#: The fast path: one value per line, without spaces as thousands separators.
_SIMPLE = re.compile(r"^([-+]?[.,]?\d[\d.,]*)[ \u00a0]?([^\W\d_]*)$", re.M)
_PART = re.compile(rf"(\d+(?:[.,]\d+)?)[ \u00a0]*({_UNIT_NAME})\.?[ \u00a0]*")
_CLOCK = re.compile(r"(?:(\d+):)?(\d{1,4}):([0-5]\d)([.,]\d+)?")
_ISO = re.compile(r"pt(?=\d)(?:(\d+)h)?(?:(\d+)m)?(?:(\d+(?:[.,]\d+)?)s)?", re.I)
_FIELD_MS = 3_600_000.0, 60_000.0, 1_000.0, 1_000.0  # hours, minutes, seconds, fraction
_BEFORE_UNIT = re.compile(rf"(?<=\d)[ \t\u00a0]+({UNDECODED.pattern}?({_UNIT_NAME}))")
_UNDECODED_INSIDE = re.compile(rf"{UNDECODED.pattern}(?=\w)")
_NON_NUMERIC = re.compile(r"[^\d.,+\-\n]")


def _invalid_line_pattern(decimal: str, thousands: str) -> re.Pattern[str]:
    """Build a pattern that matches any line that is not a number with these separators."""
    # The separator in "5.144E+02" is a decimal one, so no exponent may follow a group of digits.
    integer = rf"([1-9]\d{{0,2}}([{thousands}]\d{{3}}){{1,2}}(?!e)|\d*)"
    fraction = rf"([{decimal}]\d*)?(e[-+]?\d+)?"
    return re.compile(rf"^(?![-+]?(nan|inf|(?=[.,]?\d){integer}{fraction})$).*$", re.M | re.I)


#: The pattern of invalid lines for each decimal separator.
_INVALID_LINE = {".": _invalid_line_pattern(".", ","), ",": _invalid_line_pattern(",", ".")}


def normalize_characters(text: str) -> str:
    """Replace Unicode variants of digits, signs and spaces with one canonical form."""
    return text if text.isascii() else text.translate(_CANONICAL_CHARACTERS)


def attach_units(text: str) -> str:
    """Remove the space between numbers and their units: "300 ms" becomes "300ms"."""
    return _BEFORE_UNIT.sub(lambda m: m[1] if m[2].lower() in SUFFIX_MS else m[0], text)


def is_duration(raw: str) -> bool:
    """Whether the text is a bare number or a duration in any supported format."""
    return _parse_value(_blank_undecoded(raw)) is not None


def _blank_undecoded(raw: str) -> str:
    """Let "350 µs" pass for a duration even if its "µ" could not be decoded.

    The value is then selected and refused. Otherwise, another column could be read in its place.
    """
    return raw if raw.isascii() else _UNDECODED_INSIDE.sub("\u00a0", raw)


def is_compound(text: str) -> bool:
    """Whether the text is one duration with several units, such as "1 min 12 s"."""
    return _parse_compound(text) is not None


def is_clock(raw: str) -> bool:
    """Whether the text has the form 00:01:12 or 01:12."""
    return _CLOCK.fullmatch(raw) is not None


def has_unit(raw: str) -> bool:
    """Whether the text is a duration with an explicit unit."""
    parsed = _parse_value(_blank_undecoded(raw))
    return parsed is not None and parsed[1] is not None and not is_clock(raw)


def decimal_separators(text: str) -> list[str]:
    """Return the decimal separators that are consistent with `text` (one number per line)."""
    point = "," not in text or not _INVALID_LINE["."].search(text)
    return ["."] * point + [","] * (not _INVALID_LINE[","].search(text))


def parse_values(
    raw_values: Sequence[str],
    locate: Callable[[int], str],
    decimal: str | None = None,
    unit: str | None = None,
) -> tuple[list[float], bool]:
    """Parse durations, and return (numbers, whether they were converted to milliseconds).

    They are converted if any value has its own unit.

    Args:
        locate: maps a value's index to its location, for messages.
        decimal: the decimal separator, or None to detect it.
        unit: the default for bare numbers when other values have units.

    Raises:
        LabkitError: a value is invalid or ambiguous.
    """
    text, factors = "\n".join(raw_values), None
    if _NON_NUMERIC.search(text):
        text, factors = _split_units(raw_values, locate, unit)
    candidates = [decimal] if decimal else decimal_separators(text)
    if len(candidates) == 2 and re.search("[.,]", text):
        index = next(n for n, line in enumerate(text.split("\n")) if re.search("[.,]", line))
        raise ambiguous_value_error(raw_values[index], locate(index))
    separator = candidates[0] if candidates else "."
    if ("," in text or separator == ",") and (invalid := _INVALID_LINE[separator].search(text)):
        raise invalid_value_error(raw_values, locate, text.count("\n", 0, invalid.start()))
    if "," in text or separator == ",":
        text = text.replace("." if separator == "," else ",", "").replace(",", ".")
    try:
        numbers = list(map(float, text.split("\n")))
    except ValueError:
        invalid = _INVALID_LINE[separator].search(text)
        offset = invalid.start() if invalid else 0
        raise invalid_value_error(raw_values, locate, text.count("\n", 0, offset)) from None
    if factors is None:
        return numbers, False
    return [number * ms for number, ms in zip(numbers, factors, strict=True)], True


def _split_units(
    raw_values: Sequence[str], locate: Callable[[int], str], unit: str | None
) -> tuple[str, Sequence[float] | None]:
    """Return the numbers, one per line, and their units in ms (None if no value has a unit)."""
    numbers: Sequence[str]
    factors: Sequence[float | None]
    simple = _SIMPLE.findall("\n".join(raw_values))
    names = {name: SUFFIX_MS.get(name.lower()) for _, name in simple}
    if len(simple) == len(raw_values) and not any(name and not ms for name, ms in names.items()):
        numbers, factors = [number for number, _ in simple], [names[name] for _, name in simple]
    else:
        parsed = [_parse_value(raw) for raw in raw_values]
        if None in parsed:
            raise invalid_value_error(raw_values, locate, parsed.index(None))
        numbers, factors = zip(*filter(None, parsed), strict=True)
    if not any(factors) and not any(":" in number for number in numbers):
        return "\n".join(numbers), None
    if None in factors:
        numbers, factors = _apply_default_unit(raw_values, numbers, factors, locate, unit)
    return "\n".join(numbers), [ms for ms in factors if ms is not None]


def _apply_default_unit(
    raw_values: Sequence[str],
    numbers: Sequence[str],
    factors: Sequence[float | None],
    locate: Callable[[int], str],
    unit: str | None,
) -> tuple[Sequence[str], Sequence[float | None]]:
    """Apply `unit` to the values that have none, or raise an error that asks for it."""
    index = factors.index(None)
    clock = next((n for n, number in enumerate(numbers) if ":" in number), None)
    if clock is not None and unit not in ("mm:ss", "hh:mm"):
        raise LabkitError(
            f'{locate(clock)}, "{raw_values[clock]}", could be minutes and seconds, or hours and '
            'minutes. Set unit="mm:ss" or unit="hh:mm".'
        )
    if unit is None:
        raise LabkitError(
            f'{locate(index)}, "{raw_values[index]}", has no unit, but other values do. Add the '
            'missing units, or set a default with unit="ms" or unit="s".'
        )
    factors = [UNIT_MS[unit] if factor is None else factor for factor in factors]
    parts = [number.split(":") for number in numbers]  # "1:12" is 72 seconds or 72 minutes
    return [str(int(p[0]) * 60 + int(p[1])) if len(p) > 1 else p[0] for p in parts], factors


def _parse_value(raw: str) -> tuple[str, float | None] | None:
    """Split a duration into (number, unit in ms or None). Return None if it is invalid.

    A format with several fields is returned as ("1", total in ms). The ambiguous form "1:12" is
    returned unchanged, without a unit.
    """
    match = _VALUE.fullmatch(raw)
    if match and (not match[2] or match[2].lower() in SUFFIX_MS):
        return re.sub("[ \u00a0']", "", match[1]), SUFFIX_MS.get((match[2] or "").lower())
    clock = _CLOCK.fullmatch(raw)
    if clock and not clock[1] and not clock[4]:
        return raw, None
    if clock or (clock := _ISO.fullmatch(raw)):
        return "1", sum(
            _float(part) * ms for part, ms in zip(clock.groups("0"), _FIELD_MS, strict=False)
        )
    return ("1", total_ms) if (total_ms := _parse_compound(raw)) else None


def _parse_compound(text: str) -> float | None:
    """Convert "1 min 12 s" to milliseconds. Return None for other text, such as "1s 280ms 2s"."""
    parts = [(number, SUFFIX_MS.get(name.lower(), 0.0)) for number, name in _PART.findall(text)]
    units = [ms for _, ms in parts]
    leading_integers = all(number.isdecimal() for number, _ in parts[:-1])
    if _PART.sub("", text) or len(parts) < 2 or not leading_integers or not all(units):
        return None
    descending = units == sorted({*units}, reverse=True)  # each unit once, the largest first
    return sum(_float(number) * ms for number, ms in parts) if descending else None


def _float(text: str) -> float:
    return float(text.replace(",", "."))


def ambiguous_value_error(raw: str, location: str) -> LabkitError:
    """Build the error for a value whose separators are ambiguous."""
    return LabkitError(
        f'{location}, "{raw[:40]}", can be read in two ways. Set the decimal separator '
        '(decimal="." or decimal=","), or put each value on a line of its own, as in '
        "1200.5. If these are columns, select the one with the durations (column=2)."
    )


def invalid_value_error(
    raw_values: Sequence[str], locate: Callable[[int], str], index: int
) -> LabkitError:
    """Build the error for a value that is not a duration."""
    raw = raw_values[index]
    occurrences = sum(other == raw for other in raw_values)
    more = f" The same applies to {occurrences - 1:,} more." if occurrences > 1 else ""
    return LabkitError(
        f'{locate(index)}, "{raw[:40]}", is not a duration.{more} Use numbers such as '
        "300 280.5, or 300ms 1.2s. If the run was aborted, enter how long it had been "
        "running, because skipping slow runs makes a TTL too short."
    )
