"""The library audit, and its published results in docs/audit.md."""

import re
import sys
from pathlib import Path

import pytest

from lockcourse.bugs.audit import LIBRARIES, QUESTIONS, ask, audit, installed

PAGE = Path(__file__).parents[3] / "docs" / "audit.md"


def without_versions(text):
    return re.sub(r"(\*\*) \d[\w.]*", r"\1", text)


@pytest.mark.slow
def test_the_audit_page_is_up_to_date():
    """Library versions are ignored, because they can differ between Python versions."""
    assert {library.package for library in installed()} == {one.package for one in LIBRARIES}
    assert without_versions(audit()) == without_versions(PAGE.read_text("utf-8")), (
        f"run: {Path(sys.executable).name} -m labkit audit > docs/audit.md"
    )


@pytest.mark.slow
@pytest.mark.parametrize("library", LIBRARIES, ids=lambda library: library.name)
def test_each_library_completes_its_work_without_errors(library):
    found = ask(library, QUESTIONS[0])
    assert found.worked == found.schedules
    assert not found.raised


def test_the_page_shows_every_library_failing_the_last_check():
    last_column = re.findall(r"(?m)^\| \*\*.* \| (.*) \|$", PAGE.read_text("utf-8"))
    assert [answer[:6] for answer in last_column] == ["yes: `"] * len(LIBRARIES)
