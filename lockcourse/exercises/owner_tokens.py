"""Judge from a few samples whether owner tokens are likely to repeat in production.

Samples give only an upper bound on randomness: a hash of a weak value looks like a strong token.
"""

from __future__ import annotations

import math
import re
from collections.abc import Sequence
from os.path import commonprefix

from lockcourse.exercises.marking import Mark

#: Well above a 32-bit rand(), and far enough below 64 that 8 random bytes reliably pass.
_MIN_BITS = 48
_ADVICE = "Use me.token() or secrets.token_hex(16) in Python, or bin2hex(random_bytes(16)) in PHP."
_ALPHABETS = ((rb"[0-9]*", 10), (rb"[0-9a-fA-F]*", 16))


def _capacity(token: bytes) -> float:
    """Estimate how many bits a token of this length and alphabet can hold."""
    digits = token.translate(None, b".-: ")
    for pattern, size in _ALPHABETS:
        if re.fullmatch(pattern, digits):
            return len(digits) * math.log2(size)
    return len(token) * (6 if token.isascii() else 8)


def _varying_parts(tokens: Sequence[bytes]) -> list[bytes]:
    start = len(commonprefix(tokens))
    suffix = (commonprefix([token[::-1] for token in tokens]) or b"")[::-1]
    return [token[start:].removesuffix(suffix) for token in tokens]


def review_tokens(solved: Mark, tokens: Sequence[bytes], *, uses_counter: bool = False) -> Mark:
    """Reject short tokens and warn about similar ones, given worker A's successive tokens.

    Similar tokens are not rejected, because a random prefix followed by a counter is safe.

    Args:
        uses_counter: whether a Redis key counted the acquisitions.
    """
    if all(b"A-%d" % number in token for number, token in enumerate(tokens, 1)):
        return solved  # from me.token(), which is unique by construction
    if uses_counter and _varying_parts(tokens) == [b"1", b"2", b"3"]:
        return Mark(
            True,
            f"{solved.sentence}\nWarning: a Redis counter can repeat a token after a restart, "
            f"an eviction or a failover. {_ADVICE}",
        )
    if max(map(_capacity, tokens)) < _MIN_BITS:
        return Mark(
            False,
            "Your tokens are too short to be unique. If two workers get the same one, "
            f"either can release the other's lock.\n{_ADVICE}",
        )
    if max(map(_capacity, _varying_parts(tokens))) < _MIN_BITS:
        return Mark(
            True,
            f"{solved.sentence}\nWarning: your tokens differ in only a few characters. "
            "A timestamp, a counter or a small random number can repeat on another server. "
            + _ADVICE,
        )
    return solved
