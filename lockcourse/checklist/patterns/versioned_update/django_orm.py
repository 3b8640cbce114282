from django.db import transaction

from .models import Shipment


# if sqlite
# Set "transaction_mode": "IMMEDIATE" in OPTIONS (Django 5.1), so that a second request waits.
# endif
def apply_if_newer(shipment_id, state, version):
    """Return False for an outdated or repeated event. Acknowledge it unless this raises."""
    if version < 0:
        raise ValueError("The version must not be negative.")
    key = {"id": shipment_id}  # Or another unique field.
    values = {"state": state, "version": version}
    _, created = Shipment._base_manager.get_or_create(**key, defaults=values)
    if created:
        return True
    with transaction.atomic():
        shipment = Shipment._base_manager.filter(**key)  # Includes a soft-deleted row.
        shipment.select_for_update().get()  # On an inherited model, update() alone is not atomic.
        # An older event matches no row.
        return shipment.filter(version__lt=version).update(**values) == 1
