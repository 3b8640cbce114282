import itertools
import logging
import time

from django.db import transaction

from .models import ExternalRequest

# Must exceed a worker's maximum run time plus the provider's processing and search delay.
SETTLE_SECONDS = 3600
# if checkout
LOOKUP_SECONDS = 172800  # The provider's lookup must find a request for much longer than this.
# else
MAX_SENDS = 6  # The wait doubles after each, so they span 31 hours.
RESEND_SECONDS = 172800  # The provider's lookup must find a request for much longer than this.
# endif


def record_request(reference, payload):
    """Call this first, in your change's transaction. A retry keeps the first payload."""
    if not isinstance(payload, str):
        raise TypeError("Pass the payload as a string, such as JSON.")
    ExternalRequest.objects.get_or_create(pk=reference, defaults={"payload": payload})


def send_or_reconcile(reference, provider, on_result):
    """Return "done", "rejected" or "requeue". Requeue after an exception too.

    # if checkout
    `provider.send()` returns "done" or "rejected", which are final, or "pending". It must not
    retry. `provider.look_up()` returns the same, or "missing" for a definite "not found". If the
    lookup fails, it must raise, because "missing" allows another charge.

    Schedule resume_requests(). It never sends a charge, because the customer may have ordered
    again. One that is still missing after SETTLE_SECONDS becomes "rejected".
    Until the outcome is known, refuse the same customer's new checkout, or they can pay twice.
    Nobody repeats an automatic payment, so have your billing job retry it after a rejection.
    # else
    `provider.send()` returns "done" or "rejected", which are final, or "pending". It must not
    retry. If the request has been cancelled, it must raise before sending. Never return "rejected"
    for that, because an earlier attempt may have gone through.
    `provider.look_up()` returns the same, or "missing" for a definite "not found". If the lookup
    fails, it must raise, because "missing" sends the request again.

    Schedule resume_requests(). It can send the saved request days later, so until the outcome is
    known, refuse edits and replacements, such as the same customer's new checkout.
    # endif
    """
    # {{finished_later}}
    # So make your own writes in `on_result(outcome, reference, payload)`, which commits once with
    # the outcome, on the same connection.
    # if mysql mariadb
    # if companion
    # {{lock_parents}}
    # else
    # {{lock_parents}}
    # endif
    # endif

    row = ExternalRequest.objects.using("default").filter(pk=reference)  # Never a replica.
    with transaction.atomic(durable=True):  # With ATOMIC_REQUESTS, use non_atomic_requests.
        request = row.first()
    if request is None:
        raise LookupError(f"Record request {reference} before sending it.")
    if request.status != "pending":
        return request.status
    settled = time.time() >= request.retry_at  # Read the clock before the lookup.
    outcome = provider.look_up(reference) if request.attempts else "missing"
    # if checkout
    if not request.attempts:
        unclaimed = row.filter(status="pending", attempts=0)
        claimed = unclaimed.update(attempts=1, retry_at=int(time.time()) + SETTLE_SECONDS)
        outcome = provider.send(reference, request.payload) if claimed else "pending"
    elif outcome == "missing":
        if time.time() > request.retry_at + LOOKUP_SECONDS:
            raise RuntimeError(f"{reference} is too old to look up. Ask the provider.")
        outcome = "rejected" if settled else "pending"
    # else
    if outcome == "missing":
        is_late = request.attempts and time.time() > request.retry_at + RESEND_SECONDS
        if is_late or request.attempts >= MAX_SENDS:
            raise RuntimeError(f"{reference} is not sent again. Ask the provider.")
        unclaimed = row.filter(status="pending", attempts=request.attempts)
        retry_at = int(time.time()) + SETTLE_SECONDS * 2**request.attempts
        if not settled or not unclaimed.update(attempts=request.attempts + 1, retry_at=retry_at):
            return "requeue"  # Another attempt may still arrive.
        outcome = provider.send(reference, request.payload)
    # endif
    if outcome == "pending":
        return "requeue"
    if outcome not in ("done", "rejected"):
        raise RuntimeError(f"The outcome of {reference} is unknown.")
    with transaction.atomic():  # Only one caller makes your database changes.
        first = row.filter(status="pending").update(status=outcome)
        if first and on_result(outcome, reference, request.payload) is False:
            raise RuntimeError("on_result() returned False.")
    return row.get().status


# supporting code


def attempt_reference(name):
    """Return the reference of the current attempt. Only a rejection starts a new one."""
    rejected = ExternalRequest.objects.using("default").filter(status="rejected")
    for attempt in itertools.count(1):
        reference = f"{name}-attempt-{attempt}"
        if not rejected.filter(pk=reference).exists():
            return reference


def resume_requests(prefix, provider, on_result):
    """Run this every five minutes for each kind of reference, such as "charge-".

    # if checkout
    It returns all that stay pending. Alert a person to those that it keeps returning.
    # else
    It returns all that stay pending. Alert a person to those that it keeps returning, because
    resending stops after MAX_SENDS attempts or a gap of two days. Never send one by hand.
    # endif
    """
    for reference in pending_requests():
        try:
            # if checkout
            request = ExternalRequest.objects.using("default").get(pk=reference)
            if reference.startswith(prefix) and request.attempts:
                send_or_reconcile(reference, provider, on_result)
            # else
            if reference.startswith(prefix):
                send_or_reconcile(reference, provider, on_result)
            # endif
        except Exception:
            logging.exception("Request %r stays pending.", reference)
    return pending_requests()


def pending_requests():
    pending = ExternalRequest.objects.using("default").filter(status="pending")
    return list(pending.values_list("pk", flat=True))
