from datetime import timedelta

# if mysql mariadb
from django.db import DatabaseError

# endif
from django.db import transaction
from django.utils import timezone

from .models import OauthToken

EXPIRY_MARGIN_SECONDS = 60


def get_access_token(account_id, refresh, rejected=None):
    """`rejected` is the access token that the API has just refused, if any."""
    row = OauthToken.objects.filter(account_id=account_id)
    # A caller's rollback would discard the new token.
    with transaction.atomic(durable=True):  # With ATOMIC_REQUESTS, use @non_atomic_requests.
        if is_usable(tokens := row.get(), rejected):
            return tokens.access_token
    with transaction.atomic():
        # if sqlite
        row.update(account_id=account_id)  # Other workers wait here for SQLite's write lock.
        tokens = row.get()
        # else
        tokens = row.select_for_update().get()  # Other workers wait here.
        # endif
        if is_usable(tokens, rejected):  # Another worker renewed it while we waited.
            return tokens.access_token
        requested_at = timezone.now()
        response = refresh(tokens.refresh_token)  # Your call, which returns the parsed JSON.
        if not response or not response.get("access_token"):
            raise RuntimeError("The provider returned no access token.")
        lifetime = int(response.get("expires_in") or 300)  # Use your provider's default.
        row.update(  # With save(), a failing signal handler would discard the new tokens.
            access_token=response["access_token"],
            refresh_token=response.get("refresh_token") or tokens.refresh_token,
            # if postgresql sqlite
            expires_at=requested_at + timedelta(seconds=lifetime),
            # endif
        )
        # if mysql mariadb
        try:
            with transaction.atomic():
                row.update(expires_at=requested_at + timedelta(seconds=lifetime))
        except DatabaseError as error:
            # A TIMESTAMP rejects the hour that daylight saving skips, with error 1292.
            if error.args[0] != 1292:  # Keep the new tokens. The next call refreshes again.
                raise
        # endif
        return response["access_token"]


def is_usable(tokens, rejected):
    soon = timezone.now() + timedelta(seconds=EXPIRY_MARGIN_SECONDS)
    is_current = tokens.expires_at is not None and tokens.expires_at > soon
    return is_current and tokens.access_token != rejected
