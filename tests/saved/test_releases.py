"""The version agrees with the changelog, and links to an earlier release's site still work."""

import re
import tomllib
from pathlib import Path

import pytest
from packaging.version import Version

import locklab
from tests.saved.recordings import merged, recorded, site_addresses

ROOT = Path(__file__).parents[2]


def test_the_version_is_the_packages_and_agrees_with_the_changelog():
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    assert locklab.__version__ == project["version"]
    changelog = (ROOT / "CHANGELOG.md").read_text("utf-8")
    newest = re.search(r"(?m)^## (\S+)", changelog)[1]
    previous = re.search(r"These steps start from ([\d.]+\d)", changelog)[1]
    assert newest in ("Unreleased", project["version"]), "Follow 'Release' in CONTRIBUTING.md."
    assert Version(project["version"]) > Version(previous), "Raise the version after each release."


@pytest.mark.slow
def test_the_site_keeps_its_addresses(tmp_path):
    assert set(merged(recorded("addresses").values())) <= set(site_addresses(tmp_path))
