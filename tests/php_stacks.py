"""A pytest plugin that chooses the PHP on which recommended code runs.

`.ci/install-php` unpacks PHP, phpredis, Laravel and Symfony of newer Debian releases. Tests that
need "current-php" start `current_php()`, which is Debian testing's, with the newest Laravel.
`--php=trixie` runs only those tests, on Debian 13's Laravel 10. All other tests use the `php` on
PATH: on Debian 12, it has phpredis 5 and Laravel 8.
"""

import atexit
import functools
import os
import re
import shlex
import shutil
import tempfile
from pathlib import Path

import pytest

from locklab.programs.php.php_settings import CACHE_NAME
from tests.requirements import php_of
from tests.tiers import needs_of

SUITE = "LOCKLAB_PHP_SUITE"
#: Debian enables these extensions, but only whole frameworks use them.
UNUSED_PHP_EXTENSIONS = {
    *("calendar", "exif", "ffi", "fileinfo", "ftp", "gettext", "intl", "pgsql", "phar"),
    *("readline", "shmop", "simplexml", "sqlite3", "sysvmsg", "sysvsem", "sysvshm"),
    *("xml", "xmlreader", "xmlwriter", "xsl"),
}


def current_php() -> Path:
    return php_of(os.environ.get(SUITE, "testing"))


def before_symfony_7_3(listing: str) -> str:
    """Delete the argument that a listing's comment says to delete on those versions."""
    return re.sub("retryDelay: .*", "", listing)


def lean_php_ini() -> str:
    """Return the current PHP's settings without the unused extensions, which slow its start."""
    lines = (current_php().parents[1] / "php.ini").read_text("utf-8").splitlines(keepends=True)
    unused = {f"extension={name}.so" for name in UNUSED_PHP_EXTENSIONS}
    return "".join(line for line in lines if line.strip() not in unused)


@functools.cache
def caching_php() -> Path:
    """Return a folder with a current `php` that compiles each of the framework's files only once.

    A check starts PHP a dozen times, and its own cache lasts for only one search. The tests' own
    files are left out, because they may change within a second.
    """
    folder = Path(tempfile.mkdtemp(prefix="locklab-php-"))
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    (folder / CACHE_NAME).mkdir()
    (folder / "excluded").write_text(f"{tempfile.gettempdir()}/\n", "utf-8")
    # Laravel's file storage needs fileinfo, and Symfony's console needs intl to print an error.
    extensions = "extension=fileinfo.so\nextension=intl.so\n"
    (folder / "php.ini").write_text(lean_php_ini() + extensions, "utf-8")
    settings = {
        "enable_cli": 1,
        "file_cache": folder / CACHE_NAME,
        "file_cache_only": 1,
        "file_update_protection": 0,
        "blacklist_filename": folder / "excluded",
        "optimization_level": 0,
    }
    options = [f"-dopcache.{name}={value}" for name, value in settings.items()]
    command = shlex.join([str(current_php()), "-c", str(folder / "php.ini"), *options])
    # Huge pages save page faults. Without a terminal's size, Symfony's console would start `stty`.
    variables = "USE_ZEND_ALLOC_HUGE_PAGES=1 COLUMNS=80 LINES=50"
    (folder / "php").write_text(f'#!/bin/sh\n{variables} exec {command} "$@"\n', "utf-8")
    (folder / "php").chmod(0o755)
    return folder


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--php", metavar="SUITE", help="run recommended code on this Debian suite")


def pytest_configure(config: pytest.Config) -> None:
    if suite := config.getoption("php"):
        if not php_of(suite).exists():
            raise pytest.UsageError(f"That PHP is not installed. Run: .ci/install-php {suite}")
        os.environ[SUITE] = suite


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if config.getoption("php"):
        others = [item for item in items if "current-php" not in needs_of(item)]
        config.hook.pytest_deselected(items=others)
        items[:] = [item for item in items if "current-php" in needs_of(item)]
