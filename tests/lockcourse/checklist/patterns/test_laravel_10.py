"""The patterns also work on Laravel 10, the oldest version that they are offered for."""

import pytest

from lockcourse.checklist.code.folders import code_ids
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    scenario,
    stacks,
)
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.requirements import php_of

pytestmark = pytest.mark.needs("laravel-10", "mysql", "redis")


@pytest.mark.parametrize("pattern", code_ids())
def test_a_serial_run_is_correct(pattern):
    """This is enough to find a call to a method that Laravel added later."""
    for case in scenario(pattern)["CASES"]:
        for stack in {("laravel", "mysql"), ("laravel", "")}.intersection(stacks(pattern, case)):
            with Lab(pattern, case, *stack) as lab:
                lab.php = php_of("trixie")
                lab.run()
