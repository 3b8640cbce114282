import itertools
import logging
import time

from django.db import transaction

from .models import ExternalRequest

# Must exceed a worker's maximum run time plus the provider's processing and search delay.
SETTLE_SECONDS = 3600
MAX_SENDS = 6  # The wait doubles after each, so they span 31 hours.
RESEND_SECONDS = 172800  # The provider's lookup must find a request for much longer than this.


def record_request(reference, payload):
    """Call this first, in your change's transaction. A retry keeps the first payload."""
    if not isinstance(payload, str):
        raise TypeError("Pass the payload as a string, such as JSON.")
    ExternalRequest.objects.get_or_create(pk=reference, defaults={"payload": payload})


def send_or_reconcile(reference, provider, on_result):
    """Return "done", "rejected" or "requeue". Requeue after an exception too.

    `provider.send()` returns "done" or "rejected", which are final, or "pending". It must not
    retry. If the request has been cancelled, it must raise before sending. Never return "rejected"
    for that, because an earlier attempt may have gone through.
    `provider.look_up()` returns the same, or "missing" for a definite "not found". If the lookup
    fails, it must raise, because "missing" sends the request again.

    Schedule resume_requests(). It can send the saved request days later, so until the outcome is
    known, refuse edits and replacements, such as the same customer's new checkout.
    """
    # {{finished_later}}
    # So make your own writes in `on_result(outcome, reference, payload)`, which commits once with
    # the outcome, on the same connection.
    # if mysql mariadb
    # if companion
    # {{lock_parents_briefly}}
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
    if outcome == "missing":
        is_late = request.attempts and time.time() > request.retry_at + RESEND_SECONDS
        if is_late or request.attempts >= MAX_SENDS:
            raise RuntimeError(f"{reference} is not sent again. Ask the provider.")
        unclaimed = row.filter(status="pending", attempts=request.attempts)
        retry_at = int(time.time()) + SETTLE_SECONDS * 2**request.attempts
        if not settled or not unclaimed.update(attempts=request.attempts + 1, retry_at=retry_at):
            return "requeue"  # Another attempt may still arrive.
        outcome = provider.send(reference, request.payload)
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

    It returns all that stay pending. Alert a person to those that it keeps returning, because
    resending stops after MAX_SENDS attempts or a gap of two days. Never send one by hand.
    """
    for reference in pending_requests():
        try:
            if reference.startswith(prefix):
                send_or_reconcile(reference, provider, on_result)
        except Exception:
            logging.exception("Request %r stays pending.", reference)
    return pending_requests()


def pending_requests():
    pending = ExternalRequest.objects.using("default").filter(status="pending")
    return list(pending.values_list("pk", flat=True))
