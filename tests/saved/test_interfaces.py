"""Scripts, CI jobs, workers and links written against an earlier commit still work."""

import importlib.util
import runpy
import sys
import tomllib
from functools import cache
from pathlib import Path

import pytest
from packaging.version import Version

import locklab
from locklab.command.invariants import parse_invariant
from locklab.programs.markers import EVENTS
from tests.saved import interfaces
from tests.saved.python_api import PACKAGES
from tests.saved.recordings import distinct, recorded

ROOT = Path(__file__).parents[2]
RECORDED = recorded("interfaces")


def names(section):
    """Return the union of a recorded list over all commits."""
    union = {name for recording in RECORDED.values() for name in recording.get(section, ())}
    assert union, f"no commit has recorded {section!r}"
    return union


def entries(section):
    """Return one test parameter for each distinct entry of a recorded mapping."""
    items = {
        f"{commit}-{key}": (key, value)
        for commit, recording in RECORDED.items()
        for key, value in recording.get(section, {}).items()
    }
    return [pytest.param(*item, id=name) for name, item in distinct(items).items()]


@cache
def explored(run):
    """Each run is compared with several recordings."""
    mode, *options = interfaces.RUNS[run]
    return interfaces.explore([mode], *options)


def test_the_version_is_the_packages_and_agrees_with_the_changelog():
    version = interfaces.version()
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    assert version == project["version"]
    released = [Version(old["version"]) for old in RECORDED.values() if "version" in old]
    heading = (ROOT / "CHANGELOG.md").read_text("utf-8").partition("\n## ")[2].split()[0]
    if heading == "Unreleased":
        assert Version(version) > max(released), "Raise the version after each release."
    else:
        assert version == heading == str(max(released)), "Follow 'Release' in CONTRIBUTING.md."


@pytest.mark.slow(portable=True)
@pytest.mark.parametrize(("command", "flags"), entries("flags"))
def test_a_command_keeps_its_flags(command, flags):
    assert set(flags) <= set(interfaces.flags(command))


def test_entry_points_exist():
    for module in names("python -m"):
        assert importlib.util.find_spec(f"{module}.__main__"), module
    assert names("lab.py") <= runpy.run_path(str(ROOT / "lab.py"))["COMMANDS"].keys()


def test_invariants_and_worker_events_keep_their_names():
    for name in names("invariants"):
        assert parse_invariant(name) == getattr(locklab, name.replace("-", "_"))
    assert names("worker events") <= EVENTS.keys()


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="external workers need Linux or macOS")
@pytest.mark.parametrize(("run", "expected"), entries("explore"))
def test_explore_keeps_its_exit_code_and_json_fields(run, expected):
    actual = explored(run)
    assert (actual["exit code"], actual["verdict"]) == (expected["exit code"], expected["verdict"])
    assert set(expected["fields"]) <= set(actual["fields"])


def test_the_source_still_names_each_environment_variable():
    paths = [path for package in PACKAGES for path in (ROOT / package).rglob("*.py")]
    source = "\n".join(path.read_text("utf-8") for path in paths)
    assert {name for name in names("environment") if f'"{name}"' not in source} == set()


@pytest.mark.slow(portable=True)
@pytest.mark.skipif(sys.platform == "win32", reason="external workers need Linux or macOS")
def test_a_worker_receives_its_environment(tmp_path):
    assert names("worker environment") <= set(interfaces.worker_environment(tmp_path))


@pytest.mark.parametrize(("protocol", "variables"), entries("database environment"))
def test_a_worker_receives_its_database_address(protocol, variables):
    assert set(variables) <= set(interfaces.database_environment()[protocol])


@pytest.mark.slow
def test_the_site_keeps_its_addresses(tmp_path):
    assert names("site") <= set(interfaces.site_addresses(tmp_path))
