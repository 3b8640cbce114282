# if direct
# else
import logging

# endif
import time

import requests
from django.conf import settings
from django.db import transaction

from .models import Delivery


# if direct
def claim_and_send(delivery_id, payload):
    claim = {"payload": payload, "status": "sending", "changed_at": int(time.time())}
    with transaction.atomic(durable=True):  # With ATOMIC_REQUESTS, use non_atomic_requests.
        delivery, created = Delivery.objects.get_or_create(pk=delivery_id, defaults=claim)
    if not created:
        return "sent" if delivery.status == "sent" else "unconfirmed"
    # Only one worker ever gets here. A crash or error leaves "sending" for a person to check.
    # Your call, or send_mail(...). It must raise if it fails.
    # Send directly, with your client's retries turned off, because a retry or a queued send
    # bypasses the claim.
    requests.post(settings.PROVIDER_URL, payload, timeout=30).raise_for_status()
    # Save the reply and make your other database changes here, where no repeat runs them.
    # if mysql mariadb
    # Make those changes in one transaction.
    # if companion
    # {{lock_parents}}
    # else
    # {{lock_parents}}
    # endif
    # endif
    Delivery.objects.filter(pk=delivery_id).update(status="sent")
    return "sent"


# else
def record_delivery(delivery_id, payload):
    """Call this first, in your change's transaction if there is one. A known ID changes nothing."""
    if not isinstance(payload, str):
        raise TypeError("Pass the payload as a string, such as JSON.")
    defaults = {"payload": payload, "changed_at": int(time.time())}
    Delivery.objects.get_or_create(pk=delivery_id, defaults=defaults)


def send_at_most_once(delivery_id):
    """Call this after the commit.

    The scheduler sends a "pending" row even if you cancel your own record. So before you cancel or
    replace an unfinished call, as with a new checkout, set its status to "cancelled" where it is
    still "pending". If that changes no row, refuse, because the call may have been made.
    """
    # {{finished_later}}
    # So make your own writes at the end of send().

    row = Delivery.objects.using("default").filter(pk=delivery_id)  # Never a replica.
    delivery = row.get()
    with transaction.atomic(durable=True):  # With ATOMIC_REQUESTS, use non_atomic_requests.
        claimed = row.filter(status="pending").update(status="sending", changed_at=int(time.time()))
    if not claimed:
        return "sent" if delivery.status == "sent" else "unconfirmed"
    # Only one worker ever gets here. A crash or error leaves "sending" for a person to check.
    send(delivery_id, delivery.payload)
    row.update(status="sent")
    return "sent"


def send(delivery_id, payload):
    """Your call, which must raise if it fails. If you have several kinds, choose by the ID.

    Send directly, with your client's retries turned off, because a retry or a queued send bypasses
    the claim.
    """
    requests.post(settings.PROVIDER_URL, payload, timeout=30).raise_for_status()
    # Save the reply and make your other database changes here, where no repeat runs them.
    # if mysql mariadb
    # Make those changes in one transaction.
    # if companion
    # {{lock_parents}}
    # else
    # {{lock_parents}}
    # endif
    # endif


# endif
# supporting code

STALLED_AFTER_SECONDS = 600


# if direct
# else
def resume_deliveries():
    """Schedule this, unless a late call would do harm. It sends the rows left "pending".

    Alert a person to the IDs that it returns, which are stuck in "sending". Never reset them
    automatically, because some went through.
    """
    for delivery_id, _ in stalled_deliveries():
        try:
            send_at_most_once(delivery_id)
        except Exception:
            logging.exception("Delivery %r failed.", delivery_id)
            break  # In an outage, every further row would get stuck in "sending" too.
    return [key for key, status in stalled_deliveries() if status == "sending"]


# endif
def stalled_deliveries():
    """Alert on these (ID, status) pairs. "pending" was never sent, and "sending" needs a person."""
    stalled = Delivery.objects.using("default").filter(
        status__in=["pending", "sending"], changed_at__lte=int(time.time()) - STALLED_AFTER_SECONDS
    )
    return list(stalled.values_list("id", "status"))
