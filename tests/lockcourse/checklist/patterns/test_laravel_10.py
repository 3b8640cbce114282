"""The patterns also work on Laravel 10, the oldest version that they are offered for."""

import pytest

from tests.reruns import TIMEOUT_S, rerun

pytestmark = [pytest.mark.needs("laravel-10", "mysql"), pytest.mark.timeout(TIMEOUT_S)]


def test_the_laravel_tests_on_mysql_pass():
    """The other databases and the second interruption run on the current Laravel."""
    others = "postgresql or sqlite or mariadb or two_interruptions"
    rerun("tests/lockcourse/checklist/patterns", "--php=trixie", f"-k=laravel and not ({others})")
