"""A worker that uses redis-py's unmodified `Lock`."""

from typing import Any

from lockcourse.bugs.workers import KEY, Worker
from locklab.engine.runtime.handles import Me


def locked(*, client: bool = False, **options: Any) -> Worker:
    """Build a worker that acquires redis-py's lock, works and releases it.

    Args:
        client: use a client with redis-py's default settings, which retries after a timeout.
        options: passed to `Redis.lock`.
    """

    def hold(me: Me) -> str:
        lock = (me.client() if client else me.redis).lock(KEY, **options)
        if not lock.acquire():
            return "busy"
        with me.critical_section():
            me.redis.incr("work")
        lock.release()
        return "done"

    return hold
