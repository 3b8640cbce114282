"""Parse a number or a duration from a form field.

Invalid input is returned unchanged, so that the caller's validation can quote it in an error.
"""

import re
from typing import Any


def parse_number(text: str) -> Any:
    """Parse a number such as "12" or "0,5". Return the text if it is invalid or ambiguous.

    "1.500" is ambiguous, because it means 1.5 or 1500 depending on the locale.
    """
    stripped = text.strip()
    if not stripped or re.fullmatch(r"[+-]?\d{1,3}([.,]\d{3})+", stripped):
        return text
    try:
        value = float(stripped.replace(",", ".") if stripped.count(",") == 1 else stripped)
    except ValueError:
        return text
    return int(value) if value.is_integer() and abs(value) < 1e15 else value


_UNIT_MS = {
    "ms": 1,
    "s": 1_000,
    "sec": 1_000,
    "min": 60_000,
    "m": 60_000,
    "h": 3_600_000,
    "d": 86_400_000,
}


def parse_duration(text: str, unit: str = "ms") -> Any:
    """Convert "1.5 s" or "2 min" to milliseconds. Return the text if it is invalid.

    Args:
        unit: the unit of a bare number.
    """
    match = re.fullmatch(r"\s*(.*?\d)\s*([a-zA-Z]+)\s*", text)
    number, suffix = (match[1], match[2].lower()) if match else (text, unit)
    value = parse_number(number)
    if isinstance(value, str) or suffix not in _UNIT_MS:
        return text
    ms = value * _UNIT_MS[suffix]
    return int(ms) if abs(ms) < 1e15 and float(ms).is_integer() else ms
