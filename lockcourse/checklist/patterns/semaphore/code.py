# if redis
import logging

from redis.exceptions import RedisError

# else
from contextlib import closing

from lockcourse.checklist.code.includes.transaction import transaction


# The database's clock, in seconds, so that all workers agree on the time.
# if postgresql
SLOT_NOW = "FLOOR(EXTRACT(EPOCH FROM clock_timestamp()))"
# elif sqlite
SLOT_NOW = "unixepoch()"  # Requires SQLite 3.38.
# else
SLOT_NOW = "UNIX_TIMESTAMP()"
# endif
# endif
TTL_SECONDS = 60  # Acquire again well within this time to renew the slot.


# if table
def acquire_slot(db, name, holder):
    """Return False if all slots are taken: do not start or continue, and retry later."""
    with transaction(db) as cursor:
        # if sqlite
        cursor.execute(
            f"SELECT slot, holder = %s, expires_at <= {SLOT_NOW} FROM semaphore_slots"
            " WHERE name = %s ORDER BY slot",
            (holder, name),
        )
        # else
        cursor.execute(
            f"SELECT slot, holder = %s, expires_at <= {SLOT_NOW} FROM semaphore_slots"
            " WHERE name = %s ORDER BY slot FOR UPDATE",
            (holder, name),
        )
        # endif
        slots = cursor.fetchall()
        if not slots:
            raise LookupError(f"Insert the slots for {name} into semaphore_slots first.")
        chosen = None
        for slot, is_ours, is_free in slots:
            if is_ours or (is_free and chosen is None):
                chosen = slot
        # `chosen` is our own slot, or else the first expired one.
        if chosen is None:
            return False
        cursor.execute(
            f"UPDATE semaphore_slots SET holder = %s, expires_at = {SLOT_NOW} + %s"
            " WHERE name = %s AND slot = %s",
            (holder, TTL_SECONDS, name, chosen),
        )
        return True


def release_slot(db, name, holder):
    """Call this in a finally block. It never frees another holder's slot."""
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "UPDATE semaphore_slots SET expires_at = 0 WHERE name = %s AND holder = %s",
            (name, holder),
        )


# else
SLOTS = 5

logger = logging.getLogger(__name__)

# KEYS[1] is a sorted set of holders, scored by their expiry.
# It returns 1 if the holder has a slot.
ACQUIRE_SLOT = """
local now = tonumber(redis.call('TIME')[1])
local holder, slots, ttl = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3])
redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now)
if not redis.call('ZSCORE', KEYS[1], holder) and redis.call('ZCARD', KEYS[1]) >= slots then
    return 0
end
redis.call('ZADD', KEYS[1], now + ttl, holder)
redis.call('EXPIRE', KEYS[1], ttl)
return 1
"""


def acquire_redis_slot(redis, name, holder):
    """Return False if all slots are taken: do not start or continue, and retry later."""
    return redis.eval(ACQUIRE_SLOT, 1, f"semaphore:{name}", holder, SLOTS, TTL_SECONDS) == 1


def release_redis_slot(redis, name, holder):
    """Call this in a finally block. It never frees another holder's slot."""
    try:
        if not redis.zrem(f"semaphore:{name}", holder):
            logger.warning("A slot of %s was lost before its release.", name)
    except RedisError as error:  # Do not fail finished work. The TTL frees the slot.
        logger.warning("Could not release a slot of %s: %s", name, error)


# endif
