import logging

from redis.exceptions import RedisError

logger = logging.getLogger(__name__)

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
        try:
            lock.release()
        except RedisError as error:  # Also if it has expired. Do not fail finished work.
            logger.warning("Could not release %s: %s", lock.name, error)
    return True
