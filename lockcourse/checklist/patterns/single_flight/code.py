import logging
import random
import time

from redis.exceptions import RedisError

logger = logging.getLogger(__name__)

CACHE_SECONDS = 300
TTL_SECONDS = 10  # Longer than the slowest computation.
WAIT_SECONDS = 20  # The TTL plus one computation, in case the holder crashes.


def get_or_compute(redis, key, compute):
    """`compute` returns a string."""
    lock = redis.lock(f"lock:{key}", timeout=TTL_SECONDS)
    deadline = time.monotonic() + WAIT_SECONDS
    # `redis` needs decode_responses=True, so that it returns strings instead of bytes.
    while (value := redis.get(key)) is None:
        if lock.acquire(blocking=False):
            try:
                value = redis.get(key)  # The previous holder may have just stored it.
                if value is None:
                    value = compute()  # Your expensive work.
                    redis.set(key, value, ex=CACHE_SECONDS)
                return value
            finally:
                try:
                    lock.release()
                except RedisError as error:  # Also if it has expired. Do not fail finished work.
                    logger.warning("Could not release %s: %s", lock.name, error)
        if time.monotonic() >= deadline:
            raise TimeoutError(f"Timed out waiting for {key}.")
        time.sleep(random.uniform(0.05, 0.15))
    return value
