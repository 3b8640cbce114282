import time
from contextlib import closing
from datetime import UTC, datetime

# if mysql mariadb
from pymysql import DatabaseError

# endif
from lockcourse.checklist.code.includes.transaction import in_transaction, transaction

EXPIRY_MARGIN_SECONDS = 60


def get_access_token(db, account_id, refresh, rejected=None):
    """`refresh(refresh_token)` returns the provider's token response as a dictionary, or raises.

    `rejected` is the access token that the API has just refused, if any.
    """
    # A caller's rollback would discard the only valid refresh token.
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    select = (
        "SELECT access_token, refresh_token, expires_at FROM oauth_tokens WHERE account_id = %s"
    )
    with closing(db.cursor()) as cursor:
        access_token, _, _, is_usable = read_tokens(cursor, select, account_id, rejected)
    if is_usable:
        return access_token
    with transaction(db) as cursor:  # Commits before the caller gets the token.
        # if sqlite
        # We now hold SQLite's write lock, so other workers wait until we commit.
        # else
        select = (  # Other workers wait until we commit.
            "SELECT access_token, refresh_token, expires_at FROM oauth_tokens"
            " WHERE account_id = %s FOR UPDATE"
        )
        # endif
        # A token is usable unless it is about to expire, or the API has just `rejected` it.
        access_token, refresh_token, has_dates, is_usable = read_tokens(
            cursor, select, account_id, rejected
        )
        if is_usable:
            return access_token  # Another worker refreshed it while we waited for the lock.
        requested_at = int(time.time())
        response = refresh(refresh_token)  # Your call to the provider.
        save_tokens(cursor, account_id, response, requested_at, has_dates)  # With the expiry.
        return response["access_token"]


# supporting code
def read_tokens(cursor, select, account_id, rejected):
    cursor.execute(select, (account_id,))
    rows = cursor.fetchall()
    # Check the table before the refresh, because a failed save would lose the new token.
    if len(rows) != 1:
        raise LookupError(f"Account {account_id} needs exactly one row of tokens.")
    access_token, refresh_token, expires_at = rows[0]
    if expires_at is None:  # This does not show which of the two the column can store.
        raise TypeError("expires_at must hold a date or a Unix time, even a past one.")
    if has_dates := not isinstance(expires_at, int):
        # Dates need UTC in the application and the connection. Otherwise, use a BIGINT.
        moment = datetime.fromisoformat(str(expires_at))
        expires_at = moment.replace(tzinfo=moment.tzinfo or UTC).timestamp()
    is_usable = expires_at > time.time() + EXPIRY_MARGIN_SECONDS and access_token != rejected
    return access_token, refresh_token, has_dates, is_usable


def save_tokens(cursor, account_id, response, requested_at, has_dates):
    if not response or not response.get("access_token"):
        raise RuntimeError("The provider returned no access token.")
    # OAuth makes refresh_token and expires_in optional. Use your provider's default lifetime.
    expires_at = requested_at + int(response.get("expires_in") or 300)
    if has_dates:
        # if postgresql
        expires_at = datetime.fromtimestamp(expires_at, UTC).isoformat()
        # else
        expires_at = datetime.fromtimestamp(expires_at, UTC).strftime("%Y-%m-%d %H:%M:%S")
        # endif
    tokens = response["access_token"], response.get("refresh_token") or None
    save = (
        "UPDATE oauth_tokens SET access_token = %s,"
        " refresh_token = COALESCE(%s, refresh_token), expires_at = %s WHERE account_id = %s"
    )
    # if mysql mariadb
    try:
        cursor.execute(save, (*tokens, expires_at, account_id))
    except DatabaseError as error:
        # A TIMESTAMP rejects the hour that daylight saving skips, with error 1292.
        if error.args[0] != 1292:
            raise
        cursor.execute(  # Keep the new tokens. The next call refreshes again.
            "UPDATE oauth_tokens SET access_token = %s,"
            " refresh_token = COALESCE(%s, refresh_token) WHERE account_id = %s",
            (*tokens, account_id),
        )
    # else
    cursor.execute(save, (*tokens, expires_at, account_id))
    # endif
