"""Check an existing lock implementation for common bugs.

adapters         `audit_lock`, which wraps a user's lock in a worker
report           the checks that `audit_lock` runs, and its report
audit_questions  the released wording of the audit's questions
stress           a randomized stress test, for comparison with exhaustive search
tests_to_copy    pytest tests to adapt to one's own lock
"""

from typing import TYPE_CHECKING

from locklab.engine.model.lazy import lazy

if TYPE_CHECKING:
    from lockcompat.audit.adapters import audit_lock as audit_lock
    from lockcompat.audit.stress import stress_test as stress_test

#: The module that defines each public name. It is imported on first use.
_EXPORTS = {"audit_lock": ".adapters", "stress_test": ".stress"}

__all__ = sorted(_EXPORTS)
__getattr__ = lazy(__name__, _EXPORTS)
