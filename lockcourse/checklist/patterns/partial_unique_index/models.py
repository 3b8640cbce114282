from django.db import models


# if flag
class Address(models.Model):
    user_id = models.BigIntegerField()  # Or your foreign key.
    is_default = models.BooleanField(default=False)
    deleted_at = models.DateTimeField(null=True, blank=True)
    # if mysql mariadb
    # Django ignores a constraint with a condition on this database. Needs Django 5.0.
    active = models.GeneratedField(  # 1 or NULL, and NULL never conflicts.
        expression=models.Case(models.When(is_default=True, deleted_at=None, then=1)),
        output_field=models.IntegerField(null=True),
        db_persist=True,
    )
    # endif

    class Meta:
        constraints = (
            # if mysql mariadb
            # Add this in a second migration, so that you can rerun it after it meets duplicates.
            models.UniqueConstraint(fields=["user_id", "active"], name="addresses_default"),
            # else
            models.UniqueConstraint(
                fields=["user_id"],
                condition=models.Q(is_default=True, deleted_at=None),
                name="addresses_default",
            ),
            # endif
        )


# else
class User(models.Model):
    email = models.CharField(max_length=255)  # Keep the type that your field has.
    deleted_at = models.DateTimeField(null=True, blank=True)
    # if mysql mariadb
    # Django ignores a constraint with a condition on this database. Needs Django 5.0.
    active = models.GeneratedField(  # 1 or NULL, and NULL never conflicts.
        expression=models.Case(models.When(deleted_at=None, then=1)),
        output_field=models.IntegerField(null=True),
        db_persist=True,
    )
    # endif

    class Meta:
        constraints = (
            # if mysql mariadb
            # Add this in a second migration, so that you can rerun it after it meets duplicates.
            models.UniqueConstraint(fields=["email", "active"], name="users_active_email"),
            # else
            models.UniqueConstraint(
                fields=["email"], condition=models.Q(deleted_at=None), name="users_active_email"
            ),
            # endif
        )


# endif
