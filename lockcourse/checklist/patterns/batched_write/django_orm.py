import time

from django.db import transaction

from .models import Draft

BATCH_SIZE = 500


def purge_drafts(cutoff):
    """Return the number of drafts deleted by each batch."""
    expired = Draft.objects.filter(expires_at__lt=cutoff).order_by("pk")
    remaining, deleted = expired, []
    while ids := list(remaining.values_list("pk", flat=True)[:BATCH_SIZE]):
        with transaction.atomic(durable=True):  # In a migration, set atomic = False.
            # Lock and check again, because a row may have changed since it was read.
            locked = [draft.pk for draft in expired.filter(pk__in=ids).select_for_update()]
            expired.filter(pk__in=locked).delete()
        deleted.append(len(locked))
        remaining = expired.filter(pk__gt=ids[-1])
        time.sleep(0.1)  # The batch is committed, so other writers can proceed.
    return deleted
