from django.db import models


# if quota
class UsageCount(models.Model):
    user_id = models.BigIntegerField()  # Or your ForeignKey.
    period_key = models.CharField(max_length=10)
    used = models.IntegerField(default=0)

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["user_id", "period_key"], name="usage_counts_period")
        ]


# elif coupon
# supporting code
class Coupon(models.Model):
    used = models.IntegerField(default=0)
    max_uses = models.IntegerField(null=True)  # None means no limit.


# else
# supporting code
class Product(models.Model):
    stock = models.IntegerField()


# endif
