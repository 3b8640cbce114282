"""A pytest plugin that selects tests by tier and reports everything that did not run.

A test belongs to the highest tier among its requirements (`requirements.py`) and its markers.
A missing program skips the test, except when `--tier` names a later tier or in CI on Linux,
where it fails the test.
"""

import os
import sys
from collections import Counter
from collections.abc import Generator
from typing import Any

import pytest

from tests.requirements import REQUIREMENTS, Tier, is_available

MARKER_TIERS = {"slow": Tier.FULL, "repeat": Tier.REPEATS}
#: Using one of these fixtures implies a requirement, so the test needs no marker for it.
FIXTURE_NEEDS = {
    "amazon": "downloads",
    "browser": "chromium",
    "one_firefox": "firefox",
    "one_redis": "redis",
    "php": "php",
    "rabbit": "rabbitmq",
}
#: Reason -> number of tests that were deselected for that reason.
DESELECTED = pytest.StashKey[dict[str, int]]()


def repeat_unless(runs_in_ci: object) -> list[pytest.MarkDecorator]:
    """Return the marks for one combination of a test's parameters."""
    return [] if runs_in_ci else [pytest.mark.repeat]


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--tier",
        action="append",
        default=[],
        choices=[tier.name.lower() for tier in Tier],
        help="run only the tests of this tier; repeatable "
        "(default: every tier if you name paths, -k or -m, otherwise the default tier)",
    )
    parser.addoption(
        "--portable",
        action="store_true",
        help="ignore the `slow` and `repeat` markers that have portable=True",
    )


def requested_tiers(config: pytest.Config) -> set[Tier]:
    return {Tier[name.upper()] for name in config.getoption("tier")}


def selected_tiers(config: pytest.Config) -> set[Tier]:
    has_paths = config.args_source == pytest.Config.ArgsSource.ARGS
    has_filter = config.getoption("keyword") or config.getoption("markexpr")
    return requested_tiers(config) or (set(Tier) if has_paths or has_filter else {Tier.DEFAULT})


def needs_of(item: pytest.Item) -> set[str]:
    needs = {name for marker in item.iter_markers("needs") for name in marker.args}
    if unknown := needs - REQUIREMENTS.keys():
        raise pytest.UsageError(
            f"{item.nodeid} needs {sorted(unknown)}, which tests/requirements.py does not define"
        )
    parameters = item.callspec.params.values() if hasattr(item, "callspec") else ()
    if any(isinstance(value, str) and value == "MariaDB" for value in parameters):
        needs.add("mariadb")  # many tests run once for each database, given by name
    fixtures = getattr(item, "fixturenames", ())
    return needs | {FIXTURE_NEEDS[name] for name in fixtures if name in FIXTURE_NEEDS}


def classify(item: pytest.Item) -> tuple[Tier, str]:
    """Return the tier of a test and the first reason that puts it there."""
    reasons = [(Tier.DEFAULT, "default tier")]
    needs = needs_of(item)
    reasons += [
        (requirement.tier, f"needs {requirement.description}")
        for name, requirement in REQUIREMENTS.items()
        if name in needs
    ]
    reasons += [
        (MARKER_TIERS[marker.name], f"marked {marker.name}")
        for marker in item.iter_markers()
        if marker.name in MARKER_TIERS
        and not (marker.kwargs.get("portable") and item.config.getoption("portable"))
    ]
    return max(reasons, key=lambda reason: reason[0])


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem() -> Generator[None, Any, Any]:
    """Apply the `sample` marker here, so that `-k` and the tests' order cannot change a sample."""
    items = yield  # for a test function, a list with each combination of its parameters
    if isinstance(items, list) and items and (marker := items[0].get_closest_marker("sample")):
        candidates = [item for item in items if classify(item)[0] == Tier.FULL]
        for item in {*candidates} - {*evenly_spaced(candidates, *marker.args)}:
            item.add_marker(pytest.mark.repeat)
    return items


def evenly_spaced(items: list[pytest.Item], count: int) -> list[pytest.Item]:
    """For example, 3 of 9 items are the first, the fourth and the seventh."""
    count = min(count, len(items))
    return [items[index * len(items) // count] for index in range(count)]


def pytest_itemcollected(item: pytest.Item) -> None:
    if hasattr(item, "cell") and item.config.pluginmanager.has_plugin("random_order"):
        item.add_marker(pytest.mark.random_order(disabled=True))


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    tiers = selected_tiers(config)
    selected, deselected = [], []
    reasons: Counter[str] = Counter()
    for item in items:
        tier, reason = classify(item)
        if tier in tiers:
            selected.append(item)
            continue
        deselected.append(item)
        if tier > max(tiers):
            reasons[f"run by `lab.py test --{tier.name.lower()}`: {reason}"] += 1
    items[:] = selected
    config.hook.pytest_deselected(items=deselected)
    config.stash[DESELECTED] = dict(reasons)
    if hasattr(config, "workeroutput"):
        config.workeroutput["deselected"] = dict(reasons)


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node: Any) -> None:
    """With pytest-xdist only the workers collect tests, so take the counts from one of them."""
    if output := getattr(node, "workeroutput", None):
        node.config.stash[DESELECTED] = output.get("deselected", {})


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    missing = [REQUIREMENTS[name] for name in sorted(needs_of(item)) if not is_available(name)]
    if not missing:
        return
    message = "not installed: " + ", ".join(requirement.description for requirement in missing)
    linux_ci = os.environ.get("CI") == "true" and sys.platform == "linux"
    if linux_ci or requested_tiers(item.config) - {Tier.DEFAULT}:
        tier = max(Tier.FULL, *(requirement.tier for requirement in missing))
        pytest.fail(f"{message}. On Debian, run `.ci/install {tier.name.lower()}`.", pytrace=False)
    pytest.skip(message)


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    reasons = Counter(terminalreporter.config.stash.get(DESELECTED, {}))
    for report in terminalreporter.stats.get("skipped", []):
        reason = report.longrepr[2] if isinstance(report.longrepr, tuple) else str(report.longrepr)
        reasons["skipped: " + " ".join(reason.removeprefix("Skipped: ").split())] += 1
    if reasons:
        terminalreporter.section("tests that did not run")
    for reason, count in sorted(reasons.items()):
        terminalreporter.write_line(f"{count:6}  {reason}")
