"""Judge from a few samples whether owner tokens are likely to repeat in production.

Samples give only an upper bound on randomness: a hash of a weak value looks like a strong token.
"""

import math
import re
from collections.abc import Sequence

from lockcourse.exercises.marking import Mark
from locklab.engine.model.formatting import common_prefix_length

#: Well above a 32-bit rand(), and far enough below 64 that 8 random bytes reliably pass.
_MIN_BITS = 48
_ADVICE = "Use me.token() or secrets.token_hex(16) in Python, or bin2hex(random_bytes(16)) in PHP."
#: PHP's uniqid("", true) appends a random number to the microsecond, so both would have to repeat.
_UNIQID_WITH_ENTROPY = re.compile(rb"[0-9a-f]{13}\d\.\d{8}")
_ALPHABETS = ((rb"[0-9]*", 10), (rb"[0-9a-fA-F]*", 16))


def _capacity(token: bytes) -> float:
    """Estimate how many bits a token of this length and alphabet can hold."""
    digits = token.translate(None, b".-: ")
    for pattern, size in _ALPHABETS:
        if re.fullmatch(pattern, digits):
            return len(digits) * math.log2(size)
    return len(token) * (6 if token.isascii() else 8)


def _varying_parts(tokens: Sequence[bytes]) -> list[bytes]:
    start = common_prefix_length(tokens)
    suffix_length = common_prefix_length(token[::-1] for token in tokens)
    return [token[start:].removesuffix(token[len(token) - suffix_length :]) for token in tokens]


def review_tokens(solved: Mark, tokens: Sequence[bytes], *, uses_counter: bool = False) -> Mark:
    """Reject tokens that are not random, given worker A's successive tokens.

    Args:
        uses_counter: whether a Redis key counted the acquisitions.
    """
    if all(b"A-%d" % number in token for number, token in enumerate(tokens, 1)):
        return solved  # from me.token(), which is unique by construction
    if all(map(_UNIQID_WITH_ENTROPY.search, tokens)):
        return solved
    if uses_counter and _varying_parts(tokens) == [b"1", b"2", b"3"]:
        problem = (
            "Your tokens are not random, and a Redis counter can repeat after a restart, "
            "an eviction or a failover."
        )
    elif max(map(_capacity, tokens)) < _MIN_BITS:
        problem = "Your tokens are too short to be unique."
    elif max(map(_capacity, _varying_parts(tokens))) < _MIN_BITS:
        problem = (
            "Your tokens differ in only a few characters, so they are not random enough. "
            "A counter, a small random number or a timestamp, which is what uniqid() returns, "
            "can repeat on another server."
        )
    else:
        return solved
    danger = "If two workers get the same token, either can release the other's lock."
    return Mark(False, f"{problem} {danger}\n{_ADVICE}")
