from contextlib import contextmanager

from django.db import transaction as django_transaction


def in_transaction(db):
    """As for atomic(durable=True), the transaction that TestCase opens does not count."""
    blocks = db.atomic_blocks
    return not (db.get_autocommit() or (blocks and getattr(blocks[-1], "_from_testcase", False)))


def transaction(db):
    """Commit on success and roll back on error. `db` is `django.db.connection`."""
    if in_transaction(db):  # With ATOMIC_REQUESTS, decorate the view with non_atomic_requests.
        raise RuntimeError("Do not call this inside a transaction.")
    return atomic(db)


@contextmanager
def atomic(db):
    """Django's own transaction, or a savepoint in yours, so the ORM and on_commit() take part."""
    # if sqlite
    if db.settings_dict["OPTIONS"].get("transaction_mode") not in ("IMMEDIATE", "EXCLUSIVE"):
        raise RuntimeError('Add "transaction_mode": "IMMEDIATE" to OPTIONS (Django 5.1 or later).')
    # endif
    with django_transaction.atomic(using=db.alias), db.cursor() as cursor:
        yield cursor
        if db.get_rollback():  # Django would roll back silently, and we would report a success.
            raise RuntimeError("Nothing was saved. Catch database errors outside an atomic block.")
