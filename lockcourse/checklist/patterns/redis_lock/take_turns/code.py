# if refresh
import json
import time

# endif
import logging

from redis.exceptions import RedisError

logger = logging.getLogger(__name__)

TTL_SECONDS = 30  # Several times the timeout of the work.
WAIT_SECONDS = 10  # Longer than the usual work, and below the timeout of the caller.
# if refresh
LOGIN_SECONDS = 2592000  # The lifetime of a refresh token.


def login_token(redis, login_id, refresh):
    """Return None if the user is logged out.

    `refresh` returns the provider's response, or raises.
    """
    key = f"tokens:{login_id}"

    def is_expired(tokens):
        return tokens and tokens["expires_at"] < time.time() + 30

    def renew():
        tokens = json.loads(redis.get(key) or "null")  # They may have just been refreshed.
        if is_expired(tokens):
            new = refresh(tokens["refresh_token"])
            tokens = {
                "access_token": new["access_token"],
                "refresh_token": new.get("refresh_token") or tokens["refresh_token"],
                "expires_at": int(time.time()) + int(new.get("expires_in") or 300),
            }
            redis.set(key, json.dumps(tokens), ex=LOGIN_SECONDS)
        return tokens

    tokens = json.loads(redis.get(key) or "null")
    if is_expired(tokens):
        tokens = run_in_turn(redis, key, renew)  # Waits for the lock, and holds it during renew().
    return tokens["access_token"] if tokens else None


# endif


def run_in_turn(redis, resource, work):
    lock = redis.lock(f"lock:{resource}", timeout=TTL_SECONDS)
    if not lock.acquire(blocking_timeout=WAIT_SECONDS):
        raise TimeoutError(f"{resource} is still locked. Retry later.")
    try:
        return work()  # Your code, from its first read to its last write.
    finally:
        try:
            lock.release()
        except RedisError as error:  # Also if it has expired. Do not fail finished work.
            logger.warning("Could not release %s: %s", lock.name, error)
