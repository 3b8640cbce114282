from django.db import models


# if charge
class ChargeAttempt(models.Model):
    id = models.CharField(primary_key=True, max_length=32)  # The idempotency key
    order = models.ForeignKey("Order", models.PROTECT)
    cents = models.BigIntegerField()
    card_token = models.TextField()  # The provider's token, never a card number
    status = models.CharField(max_length=10, default="pending", db_index=True)
    # The customer, until they see it paid
    unseen_by = models.CharField(max_length=255, null=True, db_index=True)
    created_at = models.BigIntegerField()  # Unix time


# supporting code
class Order(models.Model):
    status = models.CharField(max_length=20)
    total_cents = models.BigIntegerField()


# else
class ApiCall(models.Model):
    # if mysql mariadb
    operation_id = models.CharField(primary_key=True, max_length=255, db_collation="utf8mb4_bin")
    # else
    operation_id = models.TextField(primary_key=True)
    # endif
    request = models.TextField()
    result = models.TextField(null=True)  # None until the outcome is known
    created_at = models.BigIntegerField(db_index=True)  # Unix time


# endif
