"""Parameters for tests of the code around a listing, which is the same in every language."""

from collections.abc import Iterable

import pytest

from lockcourse.checklist.code.folders import DATABASES, LANGUAGES
from tests.lockcourse.checklist.patterns.harness.catalogue import in_one_language


def on_one_of(
    frameworks: Iterable[str] = LANGUAGES, databases: tuple[str, ...] = DATABASES
) -> pytest.MarkDecorator:
    """Run a test on each `framework` and `database`, of which `--full` takes one pair."""
    stacks = [(framework, database) for framework in frameworks for database in databases]
    cases = [pytest.param(*stack, marks=in_one_language(*stack)) for stack in stacks]
    return pytest.mark.parametrize("framework, database", cases)
