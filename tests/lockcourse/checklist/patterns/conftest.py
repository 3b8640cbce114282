"""A test of a listing on three or more stacks runs one of them in CI. The others are repeats."""

from collections import defaultdict
from collections.abc import Generator
from typing import Any

import pytest

from tests.requirements import Tier
from tests.tiers import classify

STACK_PARAMETERS = {"language", "framework", "database"}
#: Most readers' stack comes first.
PREFERRED = ("laravel", "php", "mysql")
#: These choose their own stacks, so that every listing and every wrapper runs once.
EXEMPT_FILES = {"test_scenarios.py", "test_rollbacks.py"}


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem(collector: pytest.Collector) -> Generator[None, Any, Any]:
    items = yield  # for a test function, a list with each combination of its parameters
    if isinstance(items, list) and collector.path.name not in EXEMPT_FILES:
        for alike in differing_only_in_stack(items):
            if len(alike) >= 3:
                for item in {*alike} - {max(alike, key=preference)}:
                    item.add_marker(pytest.mark.repeat)
    return items


def differing_only_in_stack(items: list[pytest.Function]) -> list[list[pytest.Function]]:
    groups = defaultdict(list)
    for item in items:
        if hasattr(item, "callspec") and classify(item)[0] == Tier.FULL:
            parameters = item.callspec.params
            others = [value for name, value in parameters.items() if name not in STACK_PARAMETERS]
            groups[repr(others)].append(item)
    return list(groups.values())


def preference(item: pytest.Function) -> list[bool]:
    stack = [item.callspec.params.get(name) for name in STACK_PARAMETERS]
    return [name in stack for name in PREFERRED]
