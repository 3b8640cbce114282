from django.db import transaction
from django.db.models import F

from .models import Like, Post


# if sqlite
# Set "transaction_mode": "IMMEDIATE" in OPTIONS (Django 5.1), so that a second request waits.
# endif
@transaction.atomic(durable=True)  # With ATOMIC_REQUESTS, the view needs non_atomic_requests.
def set_like(post_id, user_id, liked):
    """Return False if the like was already in the requested state."""
    post = Post._base_manager.filter(pk=post_id)  # A hidden post's total counts too.
    post.select_for_update().get()  # Other clicks on this post wait here.
    if liked:
        _, changed = Like.objects.get_or_create(post_id=post_id, user_id=user_id)
    else:
        changed = Like.objects.filter(post_id=post_id, user_id=user_id).delete()[0] > 0
    if changed:  # Of several equal clicks, only one gets here.
        # if mysql mariadb
        # {{lock_parents}}
        # endif
        post.update(like_count=F("like_count") + (1 if liked else -1))
    return changed


# supporting code


@transaction.atomic(durable=True)
def set_vote(post_id, user_id, value):
    """For up and down votes: `value` is 1, -1, or 0 to withdraw. The total is their sum."""
    if value not in (-1, 0, 1):
        raise ValueError("A vote must be 1, -1 or 0.")
    post = Post._base_manager.filter(pk=post_id)
    post.select_for_update().get()  # Lock the post before you read the old vote.
    vote, _ = Like.objects.get_or_create(post_id=post_id, user_id=user_id, defaults={"value": 0})
    post.update(like_count=F("like_count") + (value - vote.value))
    vote.value = value
    if value:
        vote.save()
    else:
        vote.delete()
