"""The wheel and the sdist are complete, and work without a checkout."""

import json
import os
import socket
import subprocess
import sys
import time
import zipfile
from pathlib import Path

import pytest

from lockcourse.exercises.former import former_exercises
from tests.lockcourse.workbook.test_copies import links
from tests.project.bytecode import SITE_PACKAGES, reuse_our_bytecode, site_packages
from tests.project.source import (
    PACKAGES,
    PAGE_DATA,
    ROOT,
    project_files,
)
from tests.project.test_images import empty_environment, uv

pytestmark = pytest.mark.needs("downloads")

IMPORT_ALL = """
import importlib, pkgutil, locklab
for module in pkgutil.walk_packages(locklab.__path__, "locklab."):
    if not module.name.endswith("__main__"):
        importlib.import_module(module.name)
print(locklab.__file__)
"""
#: Without redis-py, whose import takes longer than all the rest.
WORKER = r"""
import os, socket
redis = socket.create_connection((os.environ["REDIS_HOST"], int(os.environ["REDIS_PORT"])))
replies = redis.makefile("rb")
def ask(*words):
    redis.sendall(f"*{len(words)}\r\n".encode()
                  + b"".join(f"${len(word)}\r\n{word}\r\n".encode() for word in words))
    return replies.readline()
if ask("SET", "lock", "mine", "NX", "PX", "10000").startswith(b"+OK"):
    ask("DECR", "stock")
    ask("DEL", "lock")
"""
WORKBOOK = ("notebooks/", "docs/", "examples/")


def build(source: Path, folder: Path, kind: str) -> Path:
    """Build with the hatchling of the lock, so that nothing is fetched, and return the file."""
    ran = subprocess.run(
        [sys.executable, "-m", "hatchling", "build", "-t", kind, "-d", str(folder)],
        cwd=source,
        capture_output=True,
        text=True,
    )
    assert ran.returncode == 0, ran.stdout + ran.stderr
    return next(folder.iterdir())


@pytest.fixture(scope="module")
def unpacked(tmp_path_factory) -> Path:
    """The folder inside the sdist."""
    path = build(ROOT, tmp_path_factory.mktemp("dist"), "sdist")
    folder = tmp_path_factory.mktemp("sdist")
    subprocess.run(["tar", "-xf", path], cwd=folder, check=True)
    (inside,) = folder.iterdir()
    return inside


@pytest.fixture(scope="module")
def wheel(unpacked: Path, tmp_path_factory) -> Path:
    """It is built from the sdist, so it lacks whatever the sdist lacks."""
    path = build(unpacked, tmp_path_factory.mktemp("dist"), "wheel")
    assert path.match("locklab-*-py3-none-any.whl")
    return path


def files_of_the_packages() -> set[str]:
    """Modules, data and notebooks, as git keeps them, and where the wheel has them."""
    kept = {p.relative_to(ROOT).as_posix() for p in project_files()}
    return {name for name in kept if name.partition("/")[0] in PACKAGES} | {
        f"lockcourse/workbook/{name}" for name in kept if name.startswith(WORKBOOK)
    }


def test_the_wheel_contains_exactly_the_packages_data_and_notebooks(wheel):
    names = set(zipfile.ZipFile(wheel).namelist())
    ours = {name for name in names if not name.startswith("locklab-")}
    assert ours == files_of_the_packages() | {PAGE_DATA}
    for kind in (".css", ".html", ".csv", "overrides.json"):
        assert any(name.endswith(kind) for name in ours), kind
    assert any(name.endswith("licenses/LICENSE") for name in names)
    assert any(name.endswith("share/jupyter/labextensions/locklab/package.json") for name in names)


def test_the_sdist_contains_the_project_and_no_local_files(unpacked):
    top = {path.name for path in unpacked.iterdir()}
    assert top >= {
        "lab.py",
        "requirements.lock",
        "pyproject.toml",
        "conftest.py",
        "README.md",
        "LICENSE",
        *PACKAGES,
        "notebooks",
        "tests",
        "environment.yml",
    }
    assert not top & {".venv", "my-notebooks", ".ci", ".github", "dist"}


# --- installed without a checkout ---------------------------------------------------------------


class Installed:
    """An empty environment in which Lock Lab has been installed, and a folder of its user."""

    def __init__(self, folder: Path, what: str) -> None:
        self.python = empty_environment(folder / "venv")
        self.folder = folder / "work"
        self.folder.mkdir()
        self.install(what)
        reuse_our_bytecode(folder / "venv", site_packages(folder / "venv"))

    def install(self, what: str) -> None:
        ran = uv(
            "pip",
            "install",
            "--python",
            self.python,
            what,
            "--constraints",
            str(ROOT / "requirements.lock"),
            timeout=600,
        )
        assert ran.returncode == 0, ran.stderr

    def command(self, *words: str) -> list[str]:
        return [str(Path(self.python).with_name("locklab")), *words]

    def run(self, *words: str) -> subprocess.CompletedProcess:
        return subprocess.run(
            self.command(*words),
            cwd=self.folder,
            capture_output=True,
            text=True,
            encoding="utf-8",
            timeout=600,
        )


@pytest.fixture(scope="module")
def tool(wheel, tmp_path_factory) -> Installed:
    return Installed(tmp_path_factory.mktemp("tool"), str(wheel))


def test_the_light_install_is_small_and_explains_how_to_add_the_workbook(tool):
    packages = uv("pip", "list", "--format=json", "--python", tool.python).stdout
    names = {package["name"] for package in json.loads(packages)}
    assert len(names) <= 14
    alone = tool.run()
    assert (alone.returncode, alone.stdout) == (1, "")
    assert "pip install" in alone.stderr and "locklab[workbook,servers] @ file://" in alone.stderr
    ready = tool.run("check")
    assert ready.returncode == 0, ready.stdout


@pytest.mark.skipif(sys.platform == "win32", reason="programs as workers (they need Linux, macOS)")
def test_the_light_install_explores_a_program_and_prints_a_replay_command(tool):
    (tool.folder / "worker.py").write_text(WORKER)
    found = tool.run(
        "explore",
        "--worker",
        f"{tool.python} -I -S worker.py",
        "--set",
        "stock=5",
        "--check",
        "only-the-owner-releases",
    )
    assert found.returncode == 1, found.stderr
    assert "A's DEL lock deleted a lock held by B" in found.stdout
    again = found.stdout.partition("Replay it")[2].splitlines()[1]
    assert "locklab explore --worker" in again
    ran = subprocess.run(again, shell=True, cwd=tool.folder, capture_output=True, text=True)
    assert (ran.returncode, "A's DEL lock deleted" in ran.stdout) == (1, True), ran.stderr


def test_the_help_leads_to_the_installed_manual_and_skill(tool):
    lines = tool.run("--help").stdout.splitlines()
    paths = [Path(line.strip()) for line in lines if line.endswith(".md")]
    assert [path.name for path in paths] == ["README.md", "SKILL.md"]
    assert all(path.is_file() and "site-packages" in path.parts for path in paths)


def test_the_light_install_checks_a_record_and_builds_the_site(tool):
    record = ROOT / "tests/lockcourse/checklist/saved/model-2.json"
    decided = tool.run("decide", "--check", str(record))
    assert "Reconciliation before retry" in decided.stdout, decided.stderr
    written = tool.run("site", "pages", "F04")
    assert written.returncode == 0, written.stderr
    assert (tool.folder / "pages" / "cases" / "F04.html").exists()


def test_every_locklab_module_imports_in_the_light_install(tool):
    ran = subprocess.run([tool.python, "-I", "-c", IMPORT_ALL], capture_output=True, text=True)
    assert ran.returncode == 0, ran.stderr
    assert "site-packages" in ran.stdout


def test_the_installed_workbook_opens_in_the_current_folder(tool, tmp_path):
    """It borrows Jupyter from this environment. test_first_run.py installs the extras."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port = str(probe.getsockname()[1])
    environment = {name: value for name, value in os.environ.items() if "DISPLAY" not in name}
    environment |= {"JUPYTER_PORT": port, "HOME": str(tmp_path), "PYTHONPATH": str(SITE_PACKAGES)}
    with subprocess.Popen(
        tool.command(),
        cwd=tmp_path,
        env=environment,
        text=True,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    ) as jupyter:
        output = ""
        while f"http://127.0.0.1:{port}/lab" not in output and (line := jupyter.stdout.readline()):
            output += line
        while jupyter.poll() is None:  # Jupyter ignores signals until its event loop starts
            jupyter.terminate()
            time.sleep(0.5)
    assert f"http://127.0.0.1:{port}/lab" in output, output
    copied = {path.name for path in (tmp_path / "my-notebooks").rglob("*.ipynb")}
    assert copied == {path.name for path in (ROOT / "notebooks").glob("*.ipynb")}
    for starter in (ROOT / "notebooks").glob("php/**/*.php"):
        copy = tmp_path / "my-notebooks" / starter.relative_to(ROOT / "notebooks")
        if starter.stem in former_exercises():  # Only readers who had it get it.
            assert not copy.exists()
        else:
            assert copy.read_bytes() == starter.read_bytes()
    for notebook, target in links(tmp_path / "my-notebooks"):
        assert (notebook.parent / target).exists()
    report = subprocess.check_output(
        tool.command("check"), cwd=tmp_path, env=environment, text=True
    )
    assert report.splitlines()[-1] == "Ready. To begin: locklab"
