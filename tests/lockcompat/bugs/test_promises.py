"""Framework locking features: each schedule in the table violates its invariant."""

import pytest

from lockcompat.bugs.promises import PROMISES, frameworks
from locklab.engine.model.errors import LabkitError


@pytest.mark.parametrize("promise", PROMISES, ids=lambda promise: promise.call[:40])
def test_the_schedule_violates_an_invariant(promise):
    assert promise.trace.broken


def test_rows_can_be_filtered_by_framework():
    assert {line[0].split()[0] for line in frameworks("symfony").lines} == {"Symfony"}
    with pytest.raises(LabkitError, match='No feature matches "Rails". Known features: Laravel'):
        frameworks("Rails")
