from contextlib import suppress

from redis.exceptions import LockNotOwnedError

TTL_SECONDS = 60  # Several times the slowest step.
# if wait
WAIT_SECONDS = 10  # Longer than the usual work, and below the timeout of the caller.
# elif requeue
RETRY_SECONDS = 60
# endif


def run_task(redis, name, task):
    """Return True once the task is finished. `task` stores its progress for all workers to see."""
    key = f"lock:{name}"
    # if skip requeue
    lock = redis.lock(key, timeout=TTL_SECONDS, blocking=False)
    # else
    lock = redis.lock(key, timeout=TTL_SECONDS, blocking_timeout=WAIT_SECONDS)
    # endif
    if not lock.acquire():
        # if wait
        raise TimeoutError("The task is still locked.")
        # elif requeue
        return False  # handle_job() requeues the message.
        # else
        return False  # Skip this run.
        # endif
    try:
        while not task.is_finished():  # Your own loop over pages, files or batches.
            lock.reacquire()  # Restarts the TTL, or raises LockNotOwnedError.
            if task.run_next_step() is False:
                raise RuntimeError("The step failed.")
    # if requeue
    except LockNotOwnedError:
        return False  # The lock was lost, so stop and requeue.
    # endif
    finally:
        with suppress(LockNotOwnedError):  # It has already expired.
            lock.release()
    return True


# if requeue
def handle_job(redis, name, task, job):
    if run_task(redis, name, task):
        job.acknowledge()
    else:
        job.requeue(RETRY_SECONDS)  # Keep the message, because the holder may crash.


# endif
