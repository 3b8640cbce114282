from django.db import models


class Mailing(models.Model):
    # if mysql mariadb
    occasion = models.CharField(max_length=255, db_collation="utf8mb4_bin")
    # else
    occasion = models.TextField()
    # endif
    recipient_id = models.BigIntegerField()
    claimed_until = models.BigIntegerField(default=0)  # Unix time
    sent_at = models.BigIntegerField(null=True, db_index=True)  # Unix time
    attempts = models.IntegerField(default=0)

    class Meta:
        unique_together = ("occasion", "recipient_id")


# supporting code


class User(models.Model):
    email = models.TextField()
