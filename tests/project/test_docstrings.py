"""Doctests pass, and every public function has an example."""

import doctest
import importlib

import pytest

import locklab
from tests.project.source import PACKAGES, ROOT
from tests.requirements import linux_only

PROMPT = ">>> "
MARKS = {
    "locklab.programs.determinism.clock": linux_only("virtual time"),
    "locklab.programs.web.request_worker": linux_only("checking a request"),
}
MODULES = sorted(
    ".".join(path.relative_to(ROOT).with_suffix("").parts)
    for package in PACKAGES
    for path in (ROOT / package).rglob("*.py")
    if PROMPT in path.read_text("utf-8")
)
HARD = (
    "locklab.engine.search.state_space",
    "locklab.engine.search.reply_tree",
    "locklab.stores.sessions",
    "locklab.programs.determinism.clock",
)


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=MARKS.get(name, ())) for name in MODULES]
)
def test_doctests_pass(name):
    found = doctest.testmod(importlib.import_module(name), extraglobs={"__name__": "__main__"})
    assert found.attempted and not found.failed


@pytest.mark.parametrize("name", sorted(locklab.EXPORTS))
def test_every_export_has_an_example(name):
    thing = getattr(locklab, name)
    if isinstance(thing, type) and issubclass(thing, Exception):
        return
    home = importlib.import_module(locklab.EXPORTS[name])
    assert PROMPT in (thing.__doc__ or "") or f"({name}" in home.__doc__


def test_complex_modules_have_examples():
    assert set(HARD) <= set(MODULES)
