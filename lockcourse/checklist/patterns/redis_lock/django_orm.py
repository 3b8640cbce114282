# if requeue
import logging
from contextlib import suppress

from celery import shared_task
from celery.exceptions import Ignore, OperationalError
from django.conf import settings
from kombu.utils import retry_over_time
from redis import Redis
from redis.exceptions import RedisError

from .models import Report

TTL_SECONDS = 60  # Longer than the slowest build.
RETRY_SECONDS = 15  # About as long as the usual build.
OUTAGE_RETRIES = 240  # After this many Redis errors, the job fails.

logger = logging.getLogger(__name__)
redis = Redis.from_url(settings.REDIS_URL, socket_timeout=5)


@shared_task(bind=True)  # Keep your own options, such as max_retries and autoretry_for.
def build_report(self, report_id):
    lock = redis.lock(f"lock:report:{report_id}", timeout=TTL_SECONDS)
    acquire_or_requeue(self, lock)  # Above your `try`, or `except Exception` queues a second copy.
    try:
        # Your task's whole body goes here, with its own try/except.
        report = Report.objects.get(pk=report_id)
        if report.is_stale():  # The previous holder may have done the work.
            report.build()
    finally:
        try:
            lock.release()
        except RedisError as error:  # Also if it has expired. Do not fail finished work.
            logger.warning("Could not release %s: %s", lock.name, error)


def acquire_or_requeue(current, lock):
    has_no_queue = current.request.is_eager or current.request.called_directly  # As in your tests.
    has_caller = has_no_queue or len(current.request_stack) > 1  # Or it has called itself.
    errors = current.request.get("lock_errors", 0)
    try:
        if lock.acquire(blocking=has_caller):
            return
    except RedisError as error:  # Waiting here would use up the task's time limit.
        # After a failover, the open connections can lead to a read-only replica.
        with suppress(AttributeError, TypeError):  # Not all clients and pools have this.
            redis.connection_pool.disconnect(inuse_connections=False)
        errors += 1
        if has_caller or errors > OUTAGE_RETRIES:
            raise
        logger.warning("Could not acquire %s: %s", lock.name, error)
    # Requeue with the same ID, queue and chain. Unlike retry(), this uses up no retry.
    job = current.signature_from_request(countdown=RETRY_SECONDS)
    job.set(headers={**(current.request.headers or {}), "lock_errors": errors})
    # The broker and the result backend may be on the same Redis.
    retry_over_time(job.apply_async, (OperationalError, RedisError, RuntimeError), max_retries=8)
    raise Ignore


# endif
