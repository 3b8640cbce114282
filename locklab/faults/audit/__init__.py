"""Check an existing lock implementation for common bugs.

adapters   `bring` ("bring your own lock"), which wraps a user's lock in a worker
report     the checks that `bring` runs, and its report
stress     a randomized stress test, for comparison with exhaustive search
libraries  the audit of Python lock libraries that `locklab audit` prints
"""

from typing import TYPE_CHECKING

from locklab.engine.model.lazy import lazy

if TYPE_CHECKING:
    from locklab.faults.audit.adapters import bring as bring
    from locklab.faults.audit.stress import stress_test as stress_test

#: The module that defines each public name. It is imported on first use.
_EXPORTS = {"bring": ".adapters", "stress_test": ".stress"}

__all__ = sorted(_EXPORTS)
__getattr__ = lazy(__name__, _EXPORTS)
