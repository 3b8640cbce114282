# if postgresql
from django.contrib.postgres.constraints import ExclusionConstraint
from django.contrib.postgres.fields import DateTimeRangeField

# endif
from django.db import models

# if postgresql
PERIOD = models.Func(
    "starts_at", "ends_at", function="tstzrange", output_field=DateTimeRangeField()
)
# endif


class Booking(models.Model):
    room = models.ForeignKey("Room", models.PROTECT)
    starts_at = models.DateTimeField()
    ends_at = models.DateTimeField()
    cancelled_at = models.DateTimeField(null=True, blank=True)
    # New. Set it to None when you copy a booking.
    token = models.CharField(max_length=255, null=True, blank=True, unique=True)
    # if hold
    held_until = models.BigIntegerField(null=True, blank=True, db_index=True)  # New. Unix seconds.
    # endif
    # if postgresql

    class Meta:
        # Install django.contrib.postgres, and start the migration with BtreeGistExtension().
        constraints = [
            ExclusionConstraint(
                name="bookings_no_overlap",
                expressions=[("room", "="), (PERIOD, "&&")],
                condition=models.Q(cancelled_at=None),
            )
        ]

    # endif


# supporting code
class Room(models.Model):
    pass
