from django.db import models


class NumberSeries(models.Model):
    name = models.CharField(primary_key=True, max_length=100)  # For example, a tenant and year.
    last_number = models.BigIntegerField(default=0)

    class Meta:
        db_table = "number_series"


class Invoice(models.Model):
    # if with_record
    # if mysql mariadb
    # Add `unique` in a second migration, so that you can rerun it after it meets duplicates.
    # endif
    order_id = models.BigIntegerField(unique=True)  # So that a retry issues no second invoice.
    # endif
    series = models.CharField(max_length=100, null=True)
    number = models.BigIntegerField()

    class Meta:
        constraints = (
            models.UniqueConstraint(fields=["series", "number"], name="invoices_number"),
        )
