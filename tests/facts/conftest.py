"""Reuse the real-database fixture of the decision tests."""

from tests.lockcourse.checklist.conftest import real

__all__ = ["real"]
