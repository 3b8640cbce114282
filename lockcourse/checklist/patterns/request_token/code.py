import hashlib
import json
import secrets

from lockcourse.checklist.code.includes.transaction import transaction


def submit_once(db, user_id, token, payload, work):
    """`payload` is the action and its input, as a string. Use 0 as a guest's `user_id`.

    Leave a card's token out of `payload`, and anything else that may differ on a retry, or that
    retry is refused.

    `work()` writes through `db` and returns a small JSON value, such as the new order's ID.
    To reject the request, it raises an exception or returns False.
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
    with transaction(db) as cursor:  # Commits at the end, or rolls back on an error.
        cursor.execute(  # A duplicate waits here until the first request has committed.
            "INSERT INTO request_tokens (user_id, token, payload_hash) VALUES (%s, %s, %s)"
            # if mysql mariadb
            " ON DUPLICATE KEY UPDATE token = token",
            # else
            " ON CONFLICT (user_id, token) DO NOTHING",
            # endif
            (user_id, token, payload_hash),  # The hash covers the submitted fields.
        )
        # Reads the token's row, and raises an error if its hash differs.
        result = stored_result(cursor, user_id, token, payload_hash)
        if result is None:  # Only the first request gets here.
            result = json.dumps(work())  # Your code saves the record, and returns its ID.
            if result == "false":
                raise RuntimeError("The request was rejected.")
            cursor.execute(
                "UPDATE request_tokens SET result = %s WHERE user_id = %s AND token = %s",
                (result, user_id, token),
            )
        return json.loads(result)


def new_request_token():
    """Call this when you render the form, not when it is submitted."""
    return secrets.token_hex(16)


# supporting code


def stored_result(cursor, user_id, token, payload_hash):
    cursor.execute(
        "SELECT payload_hash, result FROM request_tokens"
        # if mysql mariadb
        " WHERE user_id = %s AND token = %s FOR UPDATE",
        # else
        " WHERE user_id = %s AND token = %s",
        # endif
        (user_id, token),
    )
    stored_hash, result = cursor.fetchone()
    if stored_hash != payload_hash:
        raise ValueError("This token was already used with different data.")
    return result
