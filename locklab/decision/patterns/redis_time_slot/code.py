MAX_DELAY_SECONDS = 86400  # How late a duplicate can start.


def run_once_per_slot(redis, name, scheduled_at, period_seconds, work):
    """Return False if the slot is already claimed.

    `scheduled_at` is a Unix time, and `period_seconds` is the shortest interval between runs.
    """
    # begin excerpt
    slot = int(scheduled_at // period_seconds)
    ttl = period_seconds + MAX_DELAY_SECONDS
    if not redis.set(f"slot:{name}:{slot}", 1, nx=True, ex=ttl):
        return False  # Another server has claimed this slot.
    work()  # Keep the key afterwards, so that a late server skips the slot too.
    return True
    # end excerpt
