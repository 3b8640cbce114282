import logging
import secrets
import time

# if keyed
import requests
from django.conf import settings

# else
from django.core.mail import send_mail

# endif
from django.db import connection, transaction

from .models import OutboxMessage

# Seconds from each attempt to the next. The first must be longer than the call's timeout.
# if keyed
# Together, they must stay well below the time for which the provider remembers a key.
OUTBOX_DELAYS = [60, 300, 1800, 3600, 0]  # For Stripe, add 10800, 21600 and 36000 before the 0.
# else
OUTBOX_DELAYS = [60, 300, 1800, 7200, 21600, 28800, 36000, 0]  # 8 attempts in 26 hours.
# endif


def add_to_outbox(payload):
    if connection.get_autocommit():
        raise RuntimeError("Add the message in the same transaction as the change.")
    OutboxMessage.objects.create(id=secrets.token_hex(16), payload=payload, due_at=int(time.time()))


def relay_outbox():
    """Run this every minute, from cron or Celery beat.

    Its retries end, so alert on rows that stay in the table.
    """
    due = OutboxMessage.objects.filter(due_at__lte=time.time(), attempts__lt=len(OUTBOX_DELAYS))
    for message in due.order_by("due_at"):
        # if keyed
        if message.attempts and time.time() > message.due_at + 600:
            continue  # The retry is late, so the provider may have forgotten the key.
        # endif
        with transaction.atomic(durable=True):  # The attempt must be committed before the call.
            claimed = OutboxMessage.objects.filter(pk=message.pk, attempts=message.attempts).update(
                attempts=message.attempts + 1,
                due_at=int(time.time()) + OUTBOX_DELAYS[message.attempts],
            )
        if not claimed:
            continue  # Another relay has it.
        try:
            # if keyed
            headers = {"Idempotency-Key": message.pk, "Content-Type": "application/json"}
            url = settings.PROVIDER_URL
            requests.post(url, message.payload, headers=headers, timeout=20).raise_for_status()
            # else
            # Your work. It must raise if it fails, so call raise_for_status() on a response.
            send_mail("Your receipt", "Thank you for your order.", None, [message.payload])
            # endif
        except Exception:
            logging.exception("Outbox message %r failed.", message.pk)
        else:
            message.delete()
