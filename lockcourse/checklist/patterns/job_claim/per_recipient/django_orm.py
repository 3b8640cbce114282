import logging
import time

from django.core.mail import send_mail
from django.db import transaction

from .models import Mailing, User

# Seconds from each attempt to the next: 8 attempts in 26 hours. Keep EMAIL_TIMEOUT well below 300.
DELAYS = [300, 600, 1800, 7200, 21600, 28800, 36000, 0]


def queue_reminders(occasion, user_ids):
    """For example: queue_reminders("reminder:2026-03-01", user_ids). A repeat adds nothing."""
    mailings = [Mailing(occasion=occasion, recipient_id=pk) for pk in sorted(user_ids)]
    Mailing.objects.bulk_create(mailings, batch_size=1000, ignore_conflicts=True)


def send_mailings():
    """Run this every minute, from cron or Celery beat.

    It gives up after a day, so alert on rows that stay unsent.
    """
    unsent = Mailing.objects.filter(sent_at=None, attempts__lt=len(DELAYS))
    for mailing in unsent.filter(claimed_until__lte=time.time()):
        with transaction.atomic(durable=True):  # The claim must be committed before the call.
            claimed = unsent.filter(pk=mailing.pk, attempts=mailing.attempts).update(
                attempts=mailing.attempts + 1,
                claimed_until=int(time.time()) + DELAYS[mailing.attempts],
            )
        if not claimed:
            continue  # Another run has it.
        try:
            # If the reminder has been deleted or cancelled, skip the rest of this try block.
            # Choose the message by mailing.occasion. Send it last, because an error repeats it.
            user = User.objects.get(pk=mailing.recipient_id)
            send_mail("Reminder", "See you soon.", None, [user.email])
        except Exception:
            logging.exception("%s for %s failed.", mailing.occasion, mailing.recipient_id)
        else:
            Mailing.objects.filter(pk=mailing.pk).update(sent_at=int(time.time()))
