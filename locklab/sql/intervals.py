"""Find the lengths of time that a statement mentions, as candidates for its deadlines."""

import re

_DAY_S = 86_400
_UNITS_S = {
    "second": 1,
    "min": 60,
    "hour": 3_600,
    "day": _DAY_S,
    "week": 7 * _DAY_S,
    "month": 31 * _DAY_S,
    "year": 366 * _DAY_S,
}
_INTERVAL = re.compile(rf"\b([0-9]{{1,9}})'? *({'|'.join(_UNITS_S)})", re.IGNORECASE)
_SMALL_NUMBER = re.compile(r"\b[0-9]{1,3}\b")


def intervals_s(sql: str) -> set[int]:
    """Return each interval in seconds. A month and a year get their greatest length.

    Strings are searched too, because PostgreSQL writes its intervals in them. So use the result
    only where a wrong interval does no harm.

    >>> sorted(intervals_s("a < NOW() - INTERVAL 7 MINUTE OR b < now() - interval '2 days'"))
    [420, 172800]
    >>> intervals_s("DATEDIFF(due, NOW()) = 10")
    {864000}
    """
    days = _SMALL_NUMBER.findall(sql) if "datediff" in sql.lower() else []
    found = [*_INTERVAL.findall(sql), *((count, "day") for count in days)]
    return {int(count) * _UNITS_S[unit.lower()] for count, unit in found}
