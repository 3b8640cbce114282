"""The README's two commands work on a Windows Python under Wine, in a path with a space."""

import json
import os
import re
import subprocess
import time
import urllib.request
from pathlib import Path

import pytest

from tests.project.source import ROOT

pytestmark = [pytest.mark.needs("wine"), pytest.mark.timeout(3000)]

ON_WINE = Path(__file__).with_name("on-wine")


@pytest.fixture(scope="module")
def windows(tmp_path_factory):
    """The arguments of `subprocess` for a new Windows with a clone of the last commit."""
    folder = tmp_path_factory.mktemp("wine")
    clone = folder / "My Projects" / "lock lab"
    # Git for Windows converts line endings by default.
    subprocess.run(["git", "clone", "-q", "-c", "core.autocrlf=true", ROOT, clone], check=True)
    ours = ("LABKIT_", "LOCKLAB_", "PYTEST_")
    environment = {name: value for name, value in os.environ.items() if not name.startswith(ours)}
    environment |= {"WINEPREFIX": str(folder / "windows"), "CI": "true"}
    options = {"cwd": clone, "env": environment, "stdin": subprocess.DEVNULL}
    yield options
    subprocess.run([ON_WINE, "--stop"], **options)


def test_the_first_command_serves_the_hour(windows, tmp_path):
    log = tmp_path / "log"
    with log.open("wb") as output:
        lab = subprocess.Popen([ON_WINE, "lab.py"], stdout=output, **windows)
    address = r"(http://(?:localhost|127\.0\.0\.1):\d+)/\S*token=(\w+)"
    while not (match := re.search(address, log.read_text(errors="replace"))):
        assert lab.poll() is None, log.read_text(errors="replace")
        time.sleep(1)

    def request(path, data=None):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"{match[1]}/{path}?token={match[2]}", data) as response:
            return response.read()

    assert b"JupyterLab" in request("lab")
    hour = json.loads(request("api/contents/my-notebooks/one-hour.ipynb"))
    assert "Redis locks in one hour" in hour["content"]["cells"][0]["source"]
    request("api/shutdown", data=b"")
    assert lab.wait() == 0, log.read_text(errors="replace")


def test_the_second_command_passes_and_says_what_it_left_out(windows, tmp_path):
    log = tmp_path / "log"  # a file, so that you can follow this long run
    with log.open("wb") as file:
        status = subprocess.call([ON_WINE, "lab.py", "test"], stdout=file, **windows)
    output = log.read_text(errors="replace")
    assert status == 0, output
    assert "left out on Windows" in output
    folders = re.findall(r"\d+ tests  (\S+)", output)
    assert {"notebooks", "tests/lockcourse/exercises", "tests/project"} <= {*folders}
