"""Reuse the real-database fixture of the decision tests."""

from tests.decision.conftest import real

__all__ = ["real"]
