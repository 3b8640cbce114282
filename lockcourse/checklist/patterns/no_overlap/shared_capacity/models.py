from django.db import models


class Booking(models.Model):
    room_type = models.ForeignKey("RoomType", models.PROTECT)
    starts_at = models.DateTimeField()
    ends_at = models.DateTimeField()
    cancelled_at = models.DateTimeField(null=True, blank=True)
    # New. Set it to None when you copy a booking.
    token = models.CharField(max_length=255, null=True, blank=True, unique=True)


# supporting code
class RoomType(models.Model):
    units = models.IntegerField()
