from django.db import transaction

from .models import RemoteObject


# if sqlite
# Set "transaction_mode": "IMMEDIATE" in OPTIONS (Django 5.1), so that a second request waits.
# endif
def fetch_latest(object_id, fetch):
    """In the webhook: fetch_latest(id, lambda id: stripe.Subscription.retrieve(id).status)

    Acknowledge the event unless this raises.
    """
    key = {"id": object_id}  # The field with the sender's ID, which must be unique.
    with transaction.atomic(durable=True):  # With ATOMIC_REQUESTS, use @non_atomic_requests.
        RemoteObject._base_manager.get_or_create(**key)  # Pass other required fields as `defaults`.
    row = RemoteObject._base_manager.filter(**key)  # Includes a soft-deleted row.
    with transaction.atomic():  # Number this fetch before it starts.
        sequence = row.select_for_update().get().started_fetch + 1
        row.update(started_fetch=sequence)

    state = fetch(object_id)  # Your API call. Ignore the state in the event.
    if not isinstance(state, str):
        raise TypeError("fetch() must return the state as a string.")

    with transaction.atomic():
        # if mysql mariadb postgresql
        # If your reaction reads or writes other rows of the same owner, such as a customer,
        # first lock the owner here with select_for_update(). Look up its ID before this block.
        # Otherwise two events can miss each other's change, or deadlock on a foreign key.
        # endif
        previous, saved_fetch = row.select_for_update().values_list("state", "saved_fetch").get()
        if saved_fetch >= sequence:
            return False  # A later fetch was saved first.
        row.update(state=state, saved_fetch=sequence)
        saved = row.values_list("state", flat=True).get()  # The column may reformat it.
        if saved != previous:
            # React to the change here, not after this call. Send email in on_commit().
            # This is not once-only: a slow reply can bring an old state back for a moment, and
            # the change then repeats. So never move money here.
            ...
    return True
