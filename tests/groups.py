"""A pytest plugin that divides the tests into groups, and runs those that `--group` names."""

from pathlib import Path

import pytest

from tests.requirements import ROOT

#: Every test belongs to the group with the longest prefix of its path.
GROUPS = {
    "workbook": (
        "notebooks/",
        "tests/notebooks/",
        "tests/labkit/",
        "tests/lockcourse/exercises/test_ch02.py",  # it grades the chapter's listing
    ),
    "graders": ("tests/lockcourse/exercises/", "tests/lockcourse/browser/test_sql"),
    "checklist": ("tests/lockcourse/checklist/", "tests/facts/"),
    "patterns": ("tests/lockcourse/checklist/patterns/",),
    "course": ("tests/lockcourse/",),
    "website": ("tests/browser/",),
    "widgets": (
        "tests/browser/test_app.py",
        "tests/browser/test_decide.py",
        "tests/browser/test_decision_page.py",
        "tests/browser/test_site.py",
        "tests/browser/test_sliders.py",
        "tests/browser/test_stepper.py",
        "tests/browser/test_widgets.py",
    ),
    "engine": ("tests/locklab/", "tests/lockcourse/bugs/"),
    "stores": ("tests/locklab/stores/", "tests/locklab/servers/"),
    "programs": ("tests/locklab/programs/", "tests/generated_jobs/"),
    "releases": ("tests/lockcompat/",),
    "packaging": (
        "tests/project/hub/",
        "tests/project/test_action.py",
        "tests/project/test_dependency_versions.py",
        "tests/project/test_distribution.py",
        "tests/project/test_first_run.py",
        "tests/project/test_images.py",
    ),
    "project": ("",),  # all the rest
}
_GROUP_BY_PREFIX = {prefix: group for group, prefixes in GROUPS.items() for prefix in prefixes}


def group_of(path: str) -> str:
    """Return the group of a test file, given by its path from the project's folder."""
    return _GROUP_BY_PREFIX[max(filter(path.startswith, _GROUP_BY_PREFIX), key=len)]


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--group",
        action="append",
        default=[],
        choices=list(GROUPS),
        help="run only the tests of this group; repeatable",
    )


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    groups = config.getoption("group")
    if groups and collection_path.is_file():
        return group_of(collection_path.relative_to(ROOT).as_posix()) not in groups or None
    return None
