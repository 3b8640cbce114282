"""Correct usage of redis-py's lock avoids its pitfalls."""

import pytest

from lockcourse.bugs.redis_py import locked
from locklab import explore

pytestmark = pytest.mark.slow


def test_correct_usage_avoids_the_pitfalls():
    """The lock is correct with a TTL, a blocking timeout and a new object for each attempt."""
    from locklab.engine.invariants.builtin import freed_after_crash, only_the_owner_releases

    careful = locked(timeout=10, blocking_timeout=0.25)
    for rule in freed_after_crash.on("lock"), only_the_owner_releases.on("lock"):
        found = explore(careful, check=rule, pauses=1, faults="!")
        assert found.verdict == "holds within bounds"
        assert found.worked
