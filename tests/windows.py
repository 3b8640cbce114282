"""A pytest plugin that, on Windows, collects only the tests of what Windows supports.

`tests/project/wine/test_readme.py` runs them under Wine. To run another file, name it in full.
"""

import sys
from pathlib import Path

import pytest

from tests.requirements import ROOT

#: Prefixes of the paths that are collected.
SUPPORTED = (
    "notebooks/",
    "tests/labkit/",
    "tests/lockcourse/checklist/review/",
    "tests/lockcourse/checklist/test_",
    "tests/lockcourse/exercises/",
    "tests/lockcourse/locks/",
    "tests/lockcourse/ttl/",
    "tests/lockcourse/workbook/",
    "tests/locklab/drawing/",
    "tests/locklab/engine/",
    "tests/locklab/sql/",
    "tests/locklab/stores/postgresql/test_windows_folder.py",
    "tests/locklab/web/middleware/",
    "tests/project/test_checkup.py",
    "tests/project/test_lab.py",
    "tests/project/test_static_analysis.py",
)
#: Files among those that are not collected, because they use PHP or `locklab explore`.
EXCEPT = (
    "tests/lockcourse/exercises/test_php.py",
    "tests/locklab/engine/model/test_interfaces.py",
    "tests/locklab/engine/soundness/test_typed_results.py",
)
LEFT_OUT = """\
Windows runs the tests of the workbook, its Python exercises, the checklist and the checker's
Python API (see tests/windows.py). It leaves out those of `locklab explore`, PHP, the database
adapters, the recommended code, the website, the packaging and earlier releases. Run them in WSL."""


def is_supported(path: str) -> bool:
    """Whether to collect a file, or a folder if `path` ends with a slash."""
    leads_to_tests = any(prefix.startswith(path) for prefix in SUPPORTED)
    return leads_to_tests or (path.startswith(SUPPORTED) and path not in EXCEPT)


def pytest_ignore_collect(collection_path: Path) -> bool | None:
    if sys.platform == "win32" and ROOT in collection_path.resolve().parents:
        path = collection_path.resolve().relative_to(ROOT).as_posix()
        return not is_supported(path + "/" if collection_path.is_dir() else path) or None
    return None


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    if sys.platform == "win32":
        terminalreporter.section("left out on Windows")
        terminalreporter.write_line(LEFT_OUT)
