"""Which program `python -m lockcourse.workbook` starts, and with which options."""

import hashlib
import json
import os
import re
import runpy
import subprocess
import sys
from pathlib import Path

import pytest

from lockcourse.workbook import opening
from lockcourse.workbook.__main__ import main
from locklab.command import screen


@pytest.fixture
def became(tmp_path, monkeypatch) -> list[str]:
    """Create a project folder, and record the program that is started and its options."""
    for folder in ("notebooks", "my-notebooks"):
        (tmp_path / folder).mkdir()
    for name in ("02-second.ipynb", "01-first.ipynb", "one-hour.ipynb"):
        (tmp_path / "notebooks" / name).write_text('{"cells": []}')
    (tmp_path / "lab.py").touch()
    (tmp_path / "lockcourse" / "workbook").mkdir(parents=True)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "argv", ["lockcourse.workbook"])
    monkeypatch.setenv("JUPYTER_PATH", "")
    monkeypatch.setenv("JUPYTER_CONFIG_PATH", "")
    program: list[str] = []

    def run_module(name: str, **_: object) -> None:
        program.extend([name, *sys.argv[1:]])

    monkeypatch.setattr(runpy, "run_module", run_module)
    return program


def test_readers_get_their_copy_before_jupyter_opens_it(became, tmp_path):
    assert main(["open"]) == 0
    assert became[0] == "jupyterlab"
    assert f"--ServerApp.root_dir={tmp_path}" in became
    assert "--LabApp.default_url=/lab/tree/my-notebooks/one-hour.ipynb" in became
    assert (tmp_path / "my-notebooks" / "01-first.ipynb").exists()


def test_a_returning_reader_continues_in_their_chapter(became, tmp_path):
    assert main(["copy"]) == 0
    edited = {"cells": [{"cell_type": "markdown", "source": "My note."}]}
    (tmp_path / "my-notebooks" / "02-second.ipynb").write_text(json.dumps(edited))
    assert main(["open"]) == 0
    assert "--LabApp.default_url=/lab/tree/my-notebooks/02-second.ipynb" in became


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="elsewhere, Jupyter would open a browser")
@pytest.mark.timeout(120)
def test_the_address_is_printed_without_the_readers_own_token(became, tmp_path):
    places = ("JUPYTER_CONFIG_DIR", "JUPYTER_DATA_DIR", "JUPYTER_RUNTIME_DIR")
    environment = os.environ | {name: str(tmp_path / name) for name in places}
    environment |= {"JUPYTER_TOKEN": "my-secret", "DISPLAY": "", "WAYLAND_DISPLAY": ""}
    command = [sys.executable, "-P", "-m", "lockcourse.workbook", "open"]
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as server:
        try:
            address = next(line.strip() for line in server.stdout if "http://" in line)
        finally:
            server.kill()  # While it is still starting, Jupyter can miss a SIGTERM.
    assert re.fullmatch(r"http://127.0.0.1:\d+/lab/tree/my-notebooks/one-hour.ipynb", address)


def test_jupyter_notebook_opens_the_same_copy(became):
    assert main(["open", "--notebook"]) == 0
    assert became[0] == "notebook"
    assert "--JupyterNotebookApp.default_url=/notebooks/my-notebooks/one-hour.ipynb" in became


def test_the_extension_is_added_to_the_readers_own_path(became, monkeypatch):
    monkeypatch.setenv("JUPYTER_PATH", "mine")
    assert main(["open"]) == 0
    assert os.environ["JUPYTER_PATH"].split(os.pathsep) == ["mine", str(opening.SETTINGS)]


def test_the_address_of_the_extension_changes_with_its_code():
    """Jupyter tells browsers to cache an extension for a year."""
    folder = opening.SETTINGS / "labextensions" / "locklab"
    address = json.loads((folder / "package.json").read_bytes())["jupyterlab"]["_build"]["load"]
    file, _, version = address.partition("?v=")
    digest = hashlib.sha256((folder / file).read_text("utf-8").encode()).hexdigest()[:8]
    assert version == digest, f"Write ?v={digest} in {folder / 'package.json'}."


def test_the_originals_are_opened_with_a_warning_and_nothing_is_copied(became, tmp_path, capsys):
    assert main(["open", "--originals"]) == 0
    assert "may conflict with updates" in capsys.readouterr().out
    assert "--LabApp.default_url=/lab/tree/notebooks/one-hour.ipynb" in became
    assert list((tmp_path / "my-notebooks").iterdir()) == []


def test_opening_the_originals_outside_the_project_is_an_error(
    became, tmp_path, monkeypatch, capsys
):
    monkeypatch.chdir(tmp_path / "my-notebooks")
    assert main(["open", "--originals"]) == 1
    assert "Run this in the project folder" in capsys.readouterr().err
    assert became == []


@pytest.mark.parametrize(
    ("display", "wayland", "linux", "opens"),
    [
        ("", "", True, False),
        (":0", "", True, True),
        ("", "wayland-0", True, True),
        ("", "", False, True),
    ],
)
def test_a_browser_is_opened_only_where_there_is_a_desktop(
    monkeypatch, display, wayland, linux, opens
):
    monkeypatch.setenv("DISPLAY", display)
    monkeypatch.setenv("WAYLAND_DISPLAY", wayland)
    monkeypatch.setattr(screen, "ON_LINUX", linux)
    assert ("--no-browser" not in opening.jupyter_options(Path("notebooks"))) == opens


@pytest.mark.skipif(os.name == "nt", reason="Windows has no root user")
@pytest.mark.parametrize("user", [0, 1000])
def test_jupyter_may_run_as_root_and_listens_only_on_localhost(monkeypatch, user):
    monkeypatch.setattr(os, "geteuid", lambda: user)
    options = opening.jupyter_options(Path("notebooks"))
    assert ("--allow-root" in options) == (user == 0)
    assert "--ServerApp.ip=127.0.0.1" in options


@pytest.mark.parametrize(
    "manager",
    [
        "jupyter_client.manager.KernelManager",
        "jupyter_server.services.kernels.kernelmanager.MappingKernelManager",
    ],
)
def test_an_older_jupyter_is_not_asked_to_encrypt(monkeypatch, manager):
    monkeypatch.delattr(f"{manager}.transport_encryption")
    assert "encryption" not in str(opening.jupyter_options(Path("notebooks")))


@pytest.mark.parametrize("has_curve", [True, False])
def test_kernels_are_encrypted_if_zeromq_can(monkeypatch, has_curve):
    monkeypatch.setattr("zmq.has", lambda feature: has_curve)
    option = "--MappingKernelManager.transport_encryption=auto"
    assert (option in opening.jupyter_options(Path("notebooks"))) == has_curve
