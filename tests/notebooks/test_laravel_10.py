"""The chapters' PHP, and the facts behind it, also hold on Laravel 10."""

import pytest

from tests.reruns import TIMEOUT_S, rerun

pytestmark = [pytest.mark.needs("laravel-10"), pytest.mark.timeout(TIMEOUT_S)]


@pytest.mark.repeat
def test_the_listings_and_facts_pass():
    rerun("tests/notebooks", "tests/facts", "--php=trixie")
