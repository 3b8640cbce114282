from django.db import models


class Task(models.Model):
    payload = models.TextField()
    result = models.TextField(null=True)  # Or wherever you save the result.
    done = models.BooleanField(default=False)
    deleted_at = models.DateTimeField(null=True)  # Only if you use soft deletes.
    attempts = models.IntegerField(default=0)  # New.
    claimed_until = models.BigIntegerField(default=0)  # New: a Unix time.
    claim_token = models.BigIntegerField(default=0)  # New. Never reset it.

    class Meta:
        indexes = [models.Index(fields=["done", "claimed_until", "id"])]
