"""A pytest plugin that prints the time of the slowest folders, so that growth is seen early."""

from collections import Counter, defaultdict
from itertools import chain

import pytest

#: For example, tests/lockcourse/checklist/patterns includes its own subfolders.
DEPTH = 4
FOLDERS = 20


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    seconds: dict[str, float] = defaultdict(float)
    tests: Counter[str] = Counter()
    for report in chain.from_iterable(terminalreporter.stats.values()):
        if isinstance(report, pytest.TestReport):
            folder = "/".join(report.fspath.split("/")[:-1][:DEPTH])
            seconds[folder] += report.duration
            tests[folder] += report.when == "setup"
    if seconds:
        terminalreporter.section("the slowest folders, with fixtures, summed over all processes")
    for folder in sorted(seconds, key=seconds.__getitem__, reverse=True)[:FOLDERS]:
        terminalreporter.write_line(f"{seconds[folder]:6.0f} s {tests[folder]:6} tests  {folder}")
