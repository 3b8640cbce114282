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
        shipment = Shipment._base_manager.select_for_update().get(**key)  # Even if soft-deleted.
        if shipment.version >= version:
            return False
        shipment.state, shipment.version = state, version
        shipment.save()  # Safe, because the row is locked.
        return True
