"""Handle lock contention: retry with backoff.

This module uses only the standard library and can be copied. Neither waiting nor failing fast
deduplicates work. A later caller still runs after the first one has finished, so the work must be
idempotent.
"""

import math
import random
import time
from collections.abc import Iterator
from typing import Any


def tries(*, budget_ms: float = 2_000, base_ms: float = 50, cap_ms: float = 1_000) -> Iterator[int]:
    """Yield attempt numbers, sleeping between them with exponential backoff and full jitter.

    Example:
        for _ in tries(budget_ms=2_000):
            result = lock.acquire()
            if not isinstance(result, Busy):  # retry only on contention
                break

    Args:
        budget_ms: the total time for retries, at most the caller's timeout minus the time for the
            work. It must exceed the usual hold time for waiting to be useful.
        base_ms: the maximum of the first random delay. The maximum doubles after each attempt.
        cap_ms: the upper limit for any delay.

    Raises:
        ValueError: before the first attempt, if an argument is not positive and finite, or
            `base_ms` exceeds `cap_ms`.
    """
    _validate_backoff(budget_ms, base_ms, cap_ms)
    deadline = time.monotonic() + budget_ms / 1000
    attempt, max_delay_ms = 1, base_ms
    while True:
        yield attempt
        delay = random.uniform(0, max_delay_ms) / 1000
        if time.monotonic() + delay > deadline:
            return
        time.sleep(delay)
        attempt, max_delay_ms = attempt + 1, min(cap_ms, 2 * max_delay_ms)


def _validate_backoff(budget_ms: float, base_ms: float, cap_ms: float) -> None:
    if not _is_positive_finite(budget_ms):
        raise ValueError(
            f"budget_ms={budget_ms!r}: the retry budget must be a finite number of "
            "milliseconds above 0, or one lock could block all of your workers. To fail "
            "fast, make a single attempt without tries()."
        )
    if not _is_positive_finite(cap_ms):
        raise ValueError(
            f"cap_ms={cap_ms!r}: the maximum delay must be a finite number of milliseconds "
            "above 0. Delays double, so without a limit the twentieth may last seven hours."
        )
    if not _is_positive_finite(base_ms) or base_ms > cap_ms:
        raise ValueError(
            f"base_ms={base_ms!r}: the initial delay must be above 0 and no more than "
            f"cap_ms={cap_ms:g}."
        )


def _is_positive_finite(value: Any) -> bool:
    is_number = isinstance(value, int | float) and not isinstance(value, bool)
    return is_number and 0 < value < math.inf
