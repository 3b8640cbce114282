"""A pytest plugin that divides the tests into groups, and runs those that `--group` names.

`--shard` divides a group that is too long for one of GitHub's jobs.
After a run, it prints each group's time, so that growth is seen early.
"""

import argparse
import re
import zlib
from collections import Counter, defaultdict
from itertools import chain
from pathlib import Path

import pytest

from tests.requirements import ROOT

#: Every test belongs to the group with the longest prefix of its path.
GROUPS = {
    "workbook": (
        "notebooks/",
        "tests/notebooks/",
        "tests/labkit/",
        "tests/browser/test_jupyter_extension.py",
        "tests/browser/test_notebooks.py",
        "tests/browser/test_practice_notebook.py",
        "tests/lockcourse/exercises/test_ch02.py",  # it grades the chapter's listing
        "tests/project/test_first_run.py",  # a chapter can need a package that learners lack
    ),
    "graders": ("tests/lockcourse/exercises/", "tests/lockcourse/publish/browser/test_sql"),
    "checklist": ("tests/lockcourse/checklist/", "tests/facts/"),
    "contract": ("tests/lock_contract/",),
    "patterns": ("tests/lockcourse/checklist/patterns/",),
    "course": ("tests/lockcourse/", "tests/browser/test_kit.py"),
    # Publishing waits for this group, so it may need only what `.ci/install website` provides.
    "website": (
        "tests/browser/",
        "tests/lockcourse/publish/book/",
        "tests/lockcourse/publish/browser/",
        "tests/lockcourse/publish/site/",
    ),
    "widgets": (
        "tests/browser/test_app.py",
        "tests/browser/test_decide.py",
        "tests/browser/test_sliders.py",
        "tests/browser/test_stepper.py",
        "tests/browser/test_widgets.py",
    ),
    "engine": (
        "tests/locklab/",
        "tests/lockcourse/bugs/",
        "tests/lockcourse/locks/",
        "tests/generated_locks/",
    ),
    "stores": ("tests/locklab/stores/", "tests/locklab/servers/"),
    "programs": ("tests/locklab/programs/", "tests/generated_jobs/"),
    # Long searches that show the manual, the examples and the skill to be right.
    "guides": (
        "tests/locklab/programs/test_cache_designs.py",
        "tests/locklab/programs/test_examples.py",
        "tests/locklab/programs/test_laravel_guide.py",
        "tests/locklab/programs/test_skill.py",
    ),
    "releases": ("tests/saved/",),
    "packaging": (
        "tests/project/hub/",
        "tests/project/test_action.py",
        "tests/project/test_dependency_versions.py",
        "tests/project/test_distribution.py",
        "tests/project/test_images.py",
        "tests/project/wine/",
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
    parser.addoption(
        "--shard",
        type=parse_shard,
        default="1/1",
        metavar="K/N",
        help="divide the tests into N parts, and run only part K",
    )


def parse_shard(text: str) -> tuple[int, int]:
    match = re.fullmatch(r"(\d+)/(\d+)", text)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise argparse.ArgumentTypeError(
            f"{text!r} is not a shard. Write 2/4 for the second of four parts."
        )
    return int(match[1]), int(match[2])


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    number, count = config.getoption("shard")

    def is_selected(item: pytest.Item) -> bool:
        # A notebook's cells depend on each other, so they stay together.
        name = item.path.name if item.path.suffix == ".ipynb" else item.nodeid
        return zlib.crc32(name.encode()) % count == number - 1

    config.hook.pytest_deselected(items=[item for item in items if not is_selected(item)])
    items[:] = filter(is_selected, items)


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    groups = config.getoption("group")
    if groups and collection_path.is_file():
        return group_of(collection_path.relative_to(ROOT).as_posix()) not in groups or None
    return None


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    seconds: dict[str, float] = defaultdict(float)
    tests: Counter[str] = Counter()
    for report in chain.from_iterable(terminalreporter.stats.values()):
        if isinstance(report, pytest.TestReport):
            group = group_of(report.nodeid)
            seconds[group] += report.duration
            tests[group] += report.when == "setup"
    if seconds:
        terminalreporter.section("time by group, with fixtures, summed over all processes")
    for group in sorted(seconds, key=seconds.__getitem__, reverse=True):
        terminalreporter.write_line(f"{seconds[group]:6.0f} s {tests[group]:6} tests  {group}")
