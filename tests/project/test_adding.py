"""The command that installs an extra uses Lock Lab's original source and an available installer."""

import importlib.metadata
import importlib.util
import json
import shlex
import sys
from types import SimpleNamespace

import pytest

from locklab.command.install_hints import install_command

GIT = {"vcs_info": {"vcs": "git", "commit_id": "0"}}


@pytest.mark.parametrize(
    ("noted", "wanted"),
    [
        (None, "locklab[workbook]"),
        (
            {"url": "https://git.example/lab", **GIT},
            "locklab[workbook] @ git+https://git.example/lab",
        ),
        ({"url": "file:///srv/lab", **GIT}, "locklab[workbook] @ file:///srv/lab"),
        (
            {"url": "file:///a%20b/lab.whl", "archive_info": {}},
            "locklab[workbook] @ file:///a%20b/lab.whl",
        ),
    ],
)
@pytest.mark.parametrize("pip", [True, False])
def test_the_install_command_uses_the_original_source(monkeypatch, noted, wanted, pip):
    record = SimpleNamespace(read_text=lambda name: noted and json.dumps(noted))
    monkeypatch.setattr(importlib.metadata, "distribution", lambda name: record)
    monkeypatch.setattr(importlib.util, "find_spec", lambda name: pip or None)
    *installer, what = shlex.split(install_command("workbook"))
    assert what == wanted
    assert installer == (
        [sys.executable, "-m", "pip", "install"]
        if pip
        else ["uv", "pip", "install", "--python", sys.executable]
    )
