"""On Windows, a new server removes the folders that we have abandoned, and no others."""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from locklab.stores.postgresql import pg_ctl, server
from locklab.stores.postgresql.windows_folder import MARK, server_folder
from tests.project.source import ROOT

pytestmark = pytest.mark.needs("postgresql")
windows_only = pytest.mark.skipif(
    sys.platform != "win32", reason="only Windows refuses to rename an open file"
)

#: As when Jupyter kills a kernel and its children, which the server is not one of.
KILLED_WITH_A_RUNNING_SERVER = """
import os
from locklab.stores.postgresql import pg_ctl, server
# Without the launcher of .venv, `kill` ends the script itself before it returns.
pg_ctl.sys.executable = pg_ctl.sys._base_executable
started = server.database_server()
started.process.kill()
started.process.wait()
os._exit(0)
"""


@pytest.fixture
def temp(monkeypatch):
    """An empty TEMP folder. Unlike `tmp_path`, it is open to a server without admin rights."""
    folder = Path(tempfile.gettempdir(), f"test-temp-{os.urandom(6).hex()}")
    folder.mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(folder))
    yield folder
    shutil.rmtree(folder, ignore_errors=True)


@pytest.fixture
def bin_dir():
    return next(iter(server._find_installations().values()))


@pytest.fixture
def abandoned(temp):
    folder = temp / "labkit-abandoned"
    (folder / "data").mkdir(parents=True)
    (folder / "log").touch()
    (folder / MARK).write_text(folder.name)
    return folder


def start_another(bin_dir):
    with server_folder(bin_dir):
        pass


def test_an_abandoned_folder_is_removed_and_so_is_the_new_one(temp, abandoned, bin_dir):
    start_another(bin_dir)
    assert list(temp.iterdir()) == []


def test_the_users_copy_and_a_folder_without_the_mark_stay(temp, abandoned, bin_dir):
    copy = shutil.copytree(abandoned, temp / "labkit-abandoned - Copy")
    (abandoned / MARK).unlink()
    start_another(bin_dir)
    assert (copy / "log").exists()
    assert (abandoned / "log").exists()


@windows_only
def test_a_folder_that_is_being_set_up_stays(temp, bin_dir):
    with server_folder(bin_dir) as folder:
        (folder / "password").touch()
        start_another(bin_dir)
        assert (folder / "password").exists()


@windows_only
def test_a_folder_stays_while_initdb_outlives_its_owner(abandoned, bin_dir):
    with (abandoned / "log").open("wb"):
        start_another(bin_dir)
    assert (abandoned / "data").exists()


@windows_only
@pytest.mark.server
def test_a_folder_stays_until_its_server_has_ended(temp, bin_dir):
    environment = os.environ | {"TMPDIR": str(temp), server.URL: ""}
    command = [sys.executable, "-c", KILLED_WITH_A_RUNNING_SERVER]
    subprocess.run(command, cwd=ROOT, env=environment, check=True)
    (data,) = temp.glob("labkit-*/data")
    try:
        tables = {*data.glob("base/*/[0-9]*")}
        start_another(bin_dir)
        assert tables and tables == {*data.glob("base/*/[0-9]*")}
        pid_file = (data / "postmaster.pid").read_bytes()
    finally:
        pg_ctl._shut_down(bin_dir, data)
    (data / "postmaster.pid").write_bytes(pid_file)  # as after a crash
    start_another(bin_dir)
    assert not (data / "PG_VERSION").exists()
