import secrets

from django.db import transaction
from django.db.models import BigIntegerField, F
from django.db.models.expressions import RawSQL

from .models import JobClaim

CLAIM_SECONDS = 300  # Longer than the slowest job.
# The database's clock, in seconds, so that all workers agree on the time.
# if postgresql
CLAIM_NOW = RawSQL("FLOOR(EXTRACT(EPOCH FROM clock_timestamp()))", [], BigIntegerField())
# elif sqlite
CLAIM_NOW = RawSQL("unixepoch()", [], BigIntegerField())  # Requires SQLite 3.38.
# else
CLAIM_NOW = RawSQL("UNIX_TIMESTAMP()", [], BigIntegerField())
# endif


# For example:
#     run_claimed(f"convert:{video.pk}", lambda: convert(video),
#                 lambda file: Video.objects.filter(pk=video.pk).update(file=file))
def run_claimed(key, work, save):
    """Return "done" or "busy". Retry "busy" until after the deadline, as its holder may crash.

    Schedule a task that queues abandoned_claims() again, and alerts on failed_claims().
    """
    # The work can run twice, so change the database only in `save`, and give any output file a
    # random name.
    # if mysql mariadb
    # if companion
    # {{lock_parents}}
    # else
    # {{lock_parents}}
    # endif
    # endif

    with transaction.atomic(durable=True):  # With ATOMIC_REQUESTS, use non_atomic_requests.
        JobClaim.objects.get_or_create(pk=key)
    row = JobClaim.objects.using("default").filter(pk=key)  # Never a replica.
    token = secrets.token_hex(16)
    free = row.filter(done=0, expires_at__lte=CLAIM_NOW)
    if free.update(token=token, expires_at=CLAIM_NOW + CLAIM_SECONDS, attempts=F("attempts") + 1):
        result = work()  # The slow part. It must raise an error if it fails.
        if result is False:
            raise RuntimeError(f"The job {key} failed.")
        with transaction.atomic():  # Save only if the claim is still ours.
            if row.filter(token=token).update(done=1) and save(result) is False:
                raise RuntimeError(f"The result of {key} was not saved.")
    return "done" if row.get().done else "busy"


# supporting code

MAX_CLAIM_ATTEMPTS = 5


def abandoned_claims():
    """Return the keys whose jobs a scheduled task should queue again. Each retry waits longer."""
    due = CLAIM_NOW - (F("attempts") - 1) * 600
    return expired_claims(attempts__lt=MAX_CLAIM_ATTEMPTS, expires_at__lte=due)


def failed_claims():
    """Alert a person to these keys. Their jobs keep failing, and are no longer queued again."""
    return expired_claims(attempts__gte=MAX_CLAIM_ATTEMPTS)


def expired_claims(**condition):
    claims = JobClaim.objects.filter(done=0, expires_at__lte=CLAIM_NOW).filter(**condition)
    return list(claims.values_list("pk", flat=True))
