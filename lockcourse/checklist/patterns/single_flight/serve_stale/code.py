import logging

from redis.exceptions import RedisError

logger = logging.getLogger(__name__)

FRESH_SECONDS = 300
KEEP_SECONDS = 86400  # The age of the oldest value that you would still serve.
TTL_SECONDS = 60  # Longer than the slowest computation.


def get_or_refresh(redis, key, compute):
    """Return None if there is no value yet and another worker is computing it.

    `compute` returns a string.
    """
    lock = redis.lock(f"lock:{key}", timeout=TTL_SECONDS)
    # `redis` needs decode_responses=True, so that it returns strings instead of bytes.
    value, is_fresh = redis.mget(key, f"fresh:{key}")
    if value is not None and is_fresh:
        return value
    if not lock.acquire(blocking=False):
        return value  # Never wait for another worker's rebuild.
    try:
        value, is_fresh = redis.mget(key, f"fresh:{key}")  # It may have been rebuilt by now.
        if value is None or not is_fresh:
            value = compute()  # Your expensive work.
            redis.set(key, value, ex=KEEP_SECONDS)  # Far longer than FRESH_SECONDS.
            redis.set(f"fresh:{key}", 1, ex=FRESH_SECONDS)
        return value
    finally:
        try:
            lock.release()
        except RedisError as error:  # Also if it has expired. Do not fail finished work.
            logger.warning("Could not release %s: %s", lock.name, error)
