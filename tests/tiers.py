"""A pytest plugin that selects tests by tier and reports everything that did not run.

A test belongs to the highest tier among its requirements (`requirements.py`), and to `--full` if
it is marked `slow`. A missing program skips the test, except with `--full` or `--all` or in CI on
Linux, where it fails the test.
"""

import os
import sys
from collections import Counter
from typing import Any

import pytest

from tests.requirements import REQUIREMENTS, Tier, is_available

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


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--full", action="store_true", help="run every test, as CI does")
    parser.addoption(
        "--all",
        action="store_true",
        help="run every test on every stack, also with Firefox, Wine and the newest packages",
    )


def selected_tier(config: pytest.Config) -> Tier:
    """Naming a path, `-k` or `-m` selects among all the tests that CI runs."""
    if config.getoption("all"):
        return Tier.ALL
    has_paths = config.args_source == pytest.Config.ArgsSource.ARGS
    has_filter = config.getoption("keyword") or config.getoption("markexpr")
    return Tier.FULL if config.getoption("full") or has_paths or has_filter else Tier.DEFAULT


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
    if item.get_closest_marker("slow"):
        reasons.append((Tier.FULL, "marked slow"))
    return max(reasons, key=lambda reason: reason[0])


def pytest_itemcollected(item: pytest.Item) -> None:
    if hasattr(item, "cell") and item.config.pluginmanager.has_plugin("random_order"):
        item.add_marker(pytest.mark.random_order(disabled=True))


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    highest = selected_tier(config)
    selected, deselected = [], []
    reasons: Counter[str] = Counter()
    for item in items:
        tier, reason = classify(item)
        if tier <= highest:
            selected.append(item)
        else:
            deselected.append(item)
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
    if linux_ci or item.config.getoption("full") or item.config.getoption("all"):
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
