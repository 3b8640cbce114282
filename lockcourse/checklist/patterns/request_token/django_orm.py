import hashlib
import secrets

from django.db import transaction

from .models import RequestToken


# if sqlite
# Set "transaction_mode": "IMMEDIATE" in OPTIONS (Django 5.1), so that a second request waits.
# endif
@transaction.atomic(durable=True)  # With ATOMIC_REQUESTS, the view needs non_atomic_requests.
def submit_once(user_id, token, payload, work):
    """`payload` is the action and its input, as JSON. Use 0 as a guest's `user_id`.

    Leave a card's token out of `payload`, and anything else that may differ on a retry, or that
    retry is refused.

    `work()` saves your record and returns its ID. It queues tasks with on_commit().

        payload = json.dumps([request.path, [field.data for field in form]])
        pk = submit_once(user.pk, request.POST["token"], payload, lambda: form.save().pk)
    """
    # {{once_in_callback}}
    # if mysql mariadb
    # if companion
    # {{lock_parents}}
    # else
    # {{lock_parents}}
    # endif
    # endif

    if not 16 <= len(token.encode()) <= 64:
        raise ValueError("The request token must have 16 to 64 bytes.")
    payload_hash = hashlib.sha256(payload.encode()).hexdigest()
    row, created = RequestToken.objects.get_or_create(  # A duplicate waits here.
        user_id=user_id, token=token, defaults={"payload_hash": payload_hash}
    )
    if row.payload_hash != payload_hash:
        raise ValueError("This token was already used with different data.")
    if created:  # Only the first request gets here.
        row.result = work()
        if row.result is False:
            raise RuntimeError("The request was rejected.")
        row.save()
    return row.result


def new_request_token():
    """Call this when you render the form, not when it is submitted."""
    return secrets.token_hex(16)
