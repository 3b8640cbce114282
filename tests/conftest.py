"""Settings that make the tests faster and portable without changing what they check."""

import gc
import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from locklab.engine.model import secret_values
from locklab.programs.isolation import seccomp
from locklab.programs.secret_sources import collect_from_statement
from locklab.stores.rows import remember_secrets_of
from tests.php_stacks import UNUSED_PHP_EXTENSIONS
from tests.tiers import needs_of

#: Python collects garbage after every 2,000 allocations, and a search makes millions.
ALLOCATIONS_PER_COLLECTION = 50_000
#: Tests with one of these requirements keep every extension.
PHP_FRAMEWORKS = {"current-php", "laravel", "laravel-framework"}
#: Files that start before the rest, in this order. A long test at the end would leave the other
#: cores idle, and so would several files that wait for the website while the first one builds it.
RUN_FIRST = (
    "tests/browser/test_book.py",
    "tests/project/",
    "tests/lockcourse/publish/browser/",
    "tests/lockcourse/checklist/pull_requests/",
    "tests/notebooks/test_execution.py",
)
#: The tests in these files share no fixture, so any process can take the next one. They run last.
DIVISIBLE = ("tests/lockcourse/checklist/patterns/test_scenarios.py",)


def pytest_configure() -> None:
    gc.set_threshold(ALLOCATIONS_PER_COLLECTION)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    def rank(item: pytest.Item) -> int:
        ranks = (rank for rank, path in enumerate(RUN_FIRST) if item.nodeid.startswith(path))
        return next(ranks, len(RUN_FIRST) + item.nodeid.startswith(DIVISIBLE))

    items.sort(key=rank)


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> object:
    """Extend `--dist=loadfile`, which would give thousands of sweeps to a single process."""
    from xdist.scheduler import LoadFileScheduling

    class Scheduler(LoadFileScheduling):
        def _split_scope(self, nodeid: str) -> str:
            return nodeid if nodeid.startswith(DIVISIBLE) else super()._split_scope(nodeid)

    return Scheduler(config, log) if config.getoption("dist") == "loadfile" else None


def pytest_collection_finish() -> None:
    """Stop the garbage collector from scanning modules and test items, which live until the end."""
    gc.freeze()


@pytest.fixture(scope="module", autouse=True)
def freeze_what_earlier_files_left() -> None:
    """A search scans every unfrozen object for open files, and the heap grows with each file."""
    gc.collect()
    gc.freeze()


@pytest.fixture(scope="session", autouse=True)
def run_programs_without_a_sandbox() -> Iterator[None]:
    """Let the tests' own programs run on macOS. A checker in a subprocess needs --unprotected."""
    with pytest.MonkeyPatch.context() as patch:
        if os.name == "posix" and seccomp.unavailable():
            patch.setattr("locklab.programs.worker.require_protection", lambda: None)
        yield


@pytest.fixture(autouse=True)
def forget_secrets() -> Iterator[None]:
    """One test's password must not be masked in the next one's report."""
    yield
    secret_values.forget_all()
    collect_from_statement.cache_clear()
    remember_secrets_of.cache_clear()


@pytest.fixture(autouse=True)
def quick_php_start(request: pytest.FixtureRequest) -> Iterator[None]:
    """Leave out PHP's unused extensions, because a search starts PHP hundreds of times."""
    needs = needs_of(request.node)
    with pytest.MonkeyPatch.context() as patch:
        if "php" in needs and not needs & PHP_FRAMEWORKS:
            patch.setenv("PHP_INI_SCAN_DIR", str(request.getfixturevalue("php_ini_folder")))
        yield


@pytest.fixture(scope="session")
def php_ini_folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Copy PHP's ini files, except those that load an unused extension, such as 20-ftp.ini."""
    folder = tmp_path_factory.mktemp("php-ini")
    scanned = subprocess.check_output(["php", "-r", "echo php_ini_scanned_files();"], text=True)
    for name in filter(None, map(str.strip, scanned.split(","))):
        if Path(name).stem.rpartition("-")[2] not in UNUSED_PHP_EXTENSIONS:
            shutil.copy(name, folder)
    return folder
