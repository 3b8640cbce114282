"""The commands with which the errata send a reader to the corrected code print that code."""

import re

import pytest

from lockcourse.command.commands import main
from tests.project.source import ROOT


@pytest.mark.parametrize("page", ["errata.md", "earlier-releases.md"])
def test_a_command_that_names_a_framework_runs_as_written(page: str) -> None:
    text = (ROOT / "docs" / page).read_text("utf-8")
    commands = re.findall(r"`locklab (decide [^`]*--framework[^`]*)`", text)
    assert commands and [command for command in commands if main(command.split())] == []
