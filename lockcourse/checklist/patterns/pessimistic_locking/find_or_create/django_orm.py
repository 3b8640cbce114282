# if postgresql
from django.db import connection

# endif
from django.db import transaction

from .models import Contact, Conversation


# if sqlite
# Set "transaction_mode": "IMMEDIATE" in OPTIONS (Django 5.1), so that a second request waits.
# endif
@transaction.atomic(durable=True)  # With ATOMIC_REQUESTS, use non_atomic_requests on the view.
def find_or_create_conversation(contact_id):
    # if postgresql
    with connection.cursor() as cursor:
        cursor.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    # endif
    contact = Contact.objects.select_for_update().get(pk=contact_id)  # Other requests wait here.
    conversations = Conversation.objects.using("default")  # Never a replica.
    conversation = conversations.filter(contact=contact, status="open", deleted_at=None).last()
    if conversation is None:
        conversation = conversations.create(contact=contact, status="open")
        # Only one request gets here. Send any email through transaction.on_commit().
        # if mysql mariadb
        # {{lock_parents}}
        # endif
    return conversation.pk
