from django.db import router, transaction
from django.db.models import F

from .models import Post


def add_views(post_id, delta):
    """Add `delta`, which may be negative, and return the new total."""
    primary = router.db_for_write(Post)
    with transaction.atomic(using=primary):
        post = Post.objects.filter(pk=post_id, views__isnull=False)
        if not post.update(views=F("views") + delta):
            raise LookupError(f"Post {post_id} has no counter, so nothing was added.")
        # The row is still locked, so this total includes no later change.
        return Post._base_manager.using(primary).values_list("views", flat=True).get(pk=post_id)
