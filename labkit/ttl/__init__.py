"""Tools for choosing a lease's TTL from measured run durations.

    chooser     the notebook widget for `lockcourse.ttl.calculation`, and its form
    slider      the TTL slider and the costs of the selected TTL

The TTL limits how long other workers are blocked after a crash. No TTL prevents a stale write.
"""

from typing import TYPE_CHECKING

from locklab.engine.model.lazy import lazy

if TYPE_CHECKING:
    from lockcourse.bugs.lease import lease_run as lease_run
    from lockcourse.ttl.calculation import choose_ttl as choose_ttl
    from lockcourse.ttl.calculation import example_durations as example_durations
    from lockcourse.ttl.files.durations import read_durations as read_durations

#: The module that defines each lazily imported name.
_EXPORTS = {
    "choose_ttl": "lockcourse.ttl.calculation",
    "read_durations": "lockcourse.ttl.files.durations",
    "example_durations": "lockcourse.ttl.calculation",
    "lease_run": "lockcourse.bugs.lease",
}

__all__ = sorted(_EXPORTS)
__getattr__ = lazy(__name__, _EXPORTS)
