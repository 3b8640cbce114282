from contextlib import suppress

from redis.exceptions import LockNotOwnedError

TTL_SECONDS = 60  # Longer than the slowest build.
# if wait
WAIT_SECONDS = 10  # Longer than the usual work, and below the timeout of the caller.
# elif requeue
RETRY_SECONDS = 15
# endif


def build_report(
    redis,
    reports,
    report_id,
    # if requeue
    job,
    # endif
):
    """Return True once the report is up to date."""
    key = f"lock:report:{report_id}"
    # if skip requeue
    lock = redis.lock(key, timeout=TTL_SECONDS, blocking=False)
    # else
    lock = redis.lock(key, timeout=TTL_SECONDS, blocking_timeout=WAIT_SECONDS)
    # endif
    if not lock.acquire():
        # if wait
        raise TimeoutError("The report is still locked.")
        # elif requeue
        job.requeue(RETRY_SECONDS)  # Keep the message, because the holder may crash.
        return False
        # else
        return False  # Skip this run. The next one catches up.
        # endif
    try:
        # Your work. Check first, because the previous holder may have done it.
        if reports.is_stale(report_id) and reports.build(report_id) is False:
            raise RuntimeError("The build failed.")
    finally:
        with suppress(LockNotOwnedError):  # It has already expired.
            lock.release()
    # if requeue
    job.acknowledge()
    # endif
    return True
