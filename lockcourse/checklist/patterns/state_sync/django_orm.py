import logging

import requests
from django.conf import settings
from django.db import transaction
from django.db.models import F

from .models import DesiredState

MAX_PUSHES = 5


def set_desired_state(item_id, state):
    """Call this in your change's transaction. Store a deletion as a state too."""
    if not isinstance(state, str):
        raise TypeError("Pass the state as a string, such as JSON.")
    with transaction.atomic():
        DesiredState.objects.get_or_create(pk=item_id)
        DesiredState.objects.filter(pk=item_id).update(state=state, version=F("version") + 1)


def push_state(item_id):
    """Call this in a task that you queue with on_commit(). Return "done" or "requeue"."""
    row = DesiredState.objects.using("default").filter(pk=item_id)  # Never a replica.
    for _ in range(MAX_PUSHES):
        with transaction.atomic(durable=True):  # This raises an error in your transaction.
            sent = row.values().get()  # Send the whole state, never a difference.
        requests.put(settings.PROVIDER_URL, json=sent, timeout=30).raise_for_status()
        if row.filter(version=sent["version"]).exists():
            return "done"
        # We may have overwritten a newer state, so send again.
    return "requeue"


# supporting code


def push_all_states():
    """Run this on a schedule. An item that fails is logged, and holds up no other."""
    for item_id in DesiredState.objects.order_by("pk").values_list("pk", flat=True):
        try:
            push_state(item_id)  # The next run covers "requeue".
        except Exception:
            logging.exception("Pushing %s failed.", item_id)
