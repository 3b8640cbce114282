"""A pytest plugin for tests that show a bug in Doctrine, Laravel, phpredis or Symfony.

Debian testing updates those libraries, and an update may fix the bug. So a test that is marked
`upstream_bug` must pass on the versions below. On any others, its failure is only reported.
Keep the test of our workaround separate, because that must pass on every version.
"""

from collections.abc import Generator

import pytest

from tests.requirements import php_of

#: The versions of Debian testing's packages in which each marked test has shown its bug.
CONFIRMED = {
    "php-doctrine-dbal": "4.5.0+dfsg-1",
    "php-laravel-framework": "13.31.0+dfsg-1",
    "php-redis": "6.2.0-1",
    "php-symfony-lock": "7.4.21+dfsg-1",
}
ADVICE = "Correct docs/facts.toml and the advice that it names, then update tests/upstream_bugs.py."


def unconfirmed_packages() -> list[str]:
    """Compare `CONFIRMED` with the versions that `.ci/install-php` has recorded."""
    lines = (php_of("testing").parents[1] / "versions").read_text("utf-8").splitlines()
    installed = dict(line.split() for line in lines)
    return [f"{name} {installed[name]}" for name in CONFIRMED if installed[name] != CONFIRMED[name]]


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "upstream_bug: asserts a bug that a library may fix")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    try:
        yield
    except AssertionError, pytest.fail.Exception:
        if item.get_closest_marker("upstream_bug") and (packages := unconfirmed_packages()):
            pytest.skip(f"{', '.join(packages)} may have fixed the bug in {item.name}. {ADVICE}")
        raise
