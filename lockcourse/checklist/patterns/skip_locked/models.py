from django.db import models


class Task(models.Model):
    payload = models.TextField()
    done = models.BooleanField(default=False)
    deleted_at = models.DateTimeField(null=True)  # Only if you use soft deletes.
    failures = models.IntegerField(default=0)  # New.
    retry_at = models.BigIntegerField(default=0)  # New: a Unix time.

    class Meta:
        indexes = [models.Index(fields=["done", "failures", "id"])]
