import logging
import random
import time

from redis.exceptions import RedisError

logger = logging.getLogger(__name__)

EXPIRY_MARGIN_SECONDS = 60
TTL_SECONDS = 15  # Longer than the timeout of the fetch.
WAIT_SECONDS = 30  # The TTL plus one fetch, in case the holder crashes.


def access_token(redis, key, fetch, rejected=None):
    """`rejected` is the token that the API has just refused, if any.

    `fetch` returns the provider's token response, or raises.
    """
    lock = redis.lock(f"lock:{key}", timeout=TTL_SECONDS)
    deadline = time.monotonic() + WAIT_SECONDS
    # `redis` needs decode_responses=True, so that it returns strings instead of bytes.
    while (token := redis.get(key)) in (None, rejected):
        if lock.acquire(blocking=False):
            try:
                token = redis.get(key)  # The previous holder may have just replaced it.
                if token in (None, rejected):
                    token = cache_token(redis, key, fetch())  # Until just before it expires.
                return token
            finally:
                try:
                    lock.release()
                except RedisError as error:  # Also if it has expired. Do not fail finished work.
                    logger.warning("Could not release %s: %s", lock.name, error)
        if time.monotonic() >= deadline:
            raise TimeoutError(f"Timed out waiting for {key}.")
        time.sleep(random.uniform(0.05, 0.15))
    return token


def cache_token(redis, key, response):
    # OAuth makes expires_in optional. Use your provider's default lifetime.
    seconds = max(1, int(response.get("expires_in") or 300) - EXPIRY_MARGIN_SECONDS)
    redis.set(key, response["access_token"], ex=seconds)
    return response["access_token"]
