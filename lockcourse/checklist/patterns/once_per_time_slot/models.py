from django.db import models


class JobSchedule(models.Model):
    name = models.CharField(max_length=255, primary_key=True)
    next_slot = models.BigIntegerField()  # The Unix time of the task's next run.
    failures = models.IntegerField(default=0)
    failed_at = models.BigIntegerField(default=0)
