from contextlib import suppress

from redis.exceptions import LockNotOwnedError

TTL_SECONDS = 120  # Longer than the timeout of the work.


def run_unless_busy(redis, resource, work):
    """For example: run_unless_busy(redis, f"conversation:{pk}", lambda: reply(pk))"""
    lock = redis.lock(f"lock:{resource}", timeout=TTL_SECONDS)
    if not lock.acquire(blocking=False):
        return False  # Answer "busy" at once, for example with HTTP 409.
    try:
        if work() is False:  # All of the work, including any streamed reply and the save.
            raise RuntimeError("The work failed.")
    finally:
        with suppress(LockNotOwnedError):  # It has already expired.
            lock.release()
    return True
