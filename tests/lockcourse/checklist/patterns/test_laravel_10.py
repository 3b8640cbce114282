"""The patterns also work on Laravel 10, the oldest version that they are offered for."""

import pytest

from tests.lockcourse.checklist.patterns.harness.catalogue import (
    scenario,
    selected_patterns,
    stacks,
)
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.requirements import php_of
from tests.reruns import TIMEOUT_S, rerun

pytestmark = pytest.mark.needs("laravel-10", "mysql", "redis")
FOLDER = "tests/lockcourse/checklist/patterns"


@pytest.mark.sample(1)
@pytest.mark.parametrize("pattern", selected_patterns())
def test_a_serial_run_is_correct(pattern):
    """This is enough to find a call to a method that Laravel added later."""
    for case in scenario(pattern)["CASES"]:
        for stack in {("laravel", "mysql"), ("laravel", "")}.intersection(stacks(pattern, case)):
            with Lab(pattern, case, *stack) as lab:
                lab.php = php_of("trixie")
                lab.run()


@pytest.mark.repeat
def test_locks_require_predis_which_protects_them():
    tests = "-k=predis_protects or without_the_event"
    rerun(f"{FOLDER}/test_framework_locks.py", "--php=trixie", tests)


@pytest.mark.repeat
@pytest.mark.timeout(TIMEOUT_S)
def test_the_laravel_tests_on_mysql_pass():
    """The other databases and the second interruption run on the current Laravel."""
    others = "postgresql or sqlite or mariadb or two_interruptions"
    rerun(FOLDER, "--php=trixie", f"-k=laravel and not ({others})")
