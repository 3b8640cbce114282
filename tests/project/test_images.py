"""Check the images of Binder, the workbook and the checker without building them.

Building needs a container engine. These tests check the build file that repo2docker generates, and
run the wheel commands of container/Containerfile in a temporary folder, on part of the lock file.
They do not check that conda resolves the packages or that postBuild succeeds.
`.github/workflows/images.yml` builds the images once a week.
"""

import importlib.util
import re
import shlex
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
from packaging.specifiers import SpecifierSet

from tests.project.source import ROOT, copy_project

# Runs in a separate environment, to keep its 40 dependencies out of the lock file.
REPO2DOCKER = "jupyter-repo2docker==2026.12.0"
CONTAINERFILE = ROOT / "container" / "Containerfile"
CONTAINERFILES = sorted(CONTAINERFILE.parent.glob("*Containerfile"))
each_containerfile = pytest.mark.parametrize("file", CONTAINERFILES, ids=lambda file: file.name)
#: Each file that chooses a Python for users, and the pattern of that version in it.
PYTHON_VERSIONS = {
    **{f"container/{file.name}": r"^FROM python:([\d.]+)" for file in CONTAINERFILES},
    **dict.fromkeys(["environment.yml", "binder/environment.yml"], r"^ *- python=([\d.]+)"),
    "action.yml": r'^ *python-version: "([\d.]+)"',
}
on_linux = pytest.mark.skipif(
    sys.platform != "linux", reason="what the images are made from (they are Linux)"
)


def uv(*arguments: str, **settings) -> subprocess.CompletedProcess:
    assert importlib.util.find_spec("uv"), "lab.py installs uv; without it: pip install uv"
    return subprocess.run(
        [sys.executable, "-m", "uv", *arguments], capture_output=True, text=True, **settings
    )


# --- the Python of each image -------------------------------------------------------------------


@pytest.mark.parametrize("file", PYTHON_VERSIONS)
def test_the_image_has_a_python_that_can_install_lock_lab(file):
    versions = re.findall(PYTHON_VERSIONS[file], (ROOT / file).read_text("utf-8"), re.MULTILINE)
    assert versions, f"{file} must name its Python, because a distribution's own may be too old"
    assert [version for version in versions if version not in required_python()] == []


@each_containerfile
def test_the_last_stage_starts_from_a_python_image(file):
    bases = [rest for name, rest in instructions(file) if name == "FROM"]
    assert bases[-1].startswith("python:")


def test_the_action_refuses_the_same_pythons_as_pip():
    script = (ROOT / "container/action.sh").read_text("utf-8")
    [(major, minor)] = re.findall(r"sys.version_info < \((\d+), (\d+)\)", script)
    assert required_python() == f">={major}.{minor}"


def required_python() -> SpecifierSet:
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))
    return SpecifierSet(settings["project"]["requires-python"])


# --- Binder -------------------------------------------------------------------------------------


@on_linux
@pytest.mark.needs("downloads")
def test_repo2docker_uses_our_python_environment_and_post_build_script(tmp_path):
    # Binder gets a clone. repo2docker refuses links that leave the project, as those in .venv do.
    copy_project(tmp_path)
    dry = ["repo2docker", "--no-build", "--debug", "--user-id=1000", "--user-name=reader", "."]
    run = ["tool", "run", "--python", sys.executable, "--from", REPO2DOCKER, *dry]
    ran = uv(*run, cwd=tmp_path, timeout=300)
    output = ran.stdout + ran.stderr
    assert ran.returncode == 0, output
    assert "python=3.14" in output, "Binder would take another Python"
    assert re.search(r'env update .*--file "binder/environment\.yml"', output)
    assert "RUN ./binder/postBuild" in output
    assert "/environment.yml" not in re.sub(r"binder/environment\.yml", "", output)


# --- the container ------------------------------------------------------------------------------


def instructions(file: Path = CONTAINERFILE) -> list[tuple[str, str]]:
    """(instruction, what follows) of the Containerfile, continued lines joined."""
    text = re.sub(r"(?m)^#.*\n", "", file.read_text("utf-8")).replace("\\\n", " ")
    return [tuple(line.split(maxsplit=1)) for line in text.splitlines() if line.strip()]


def pip_commands() -> list[list[str]]:
    runs = [rest for name, rest in instructions() if name == "RUN" and "-m pip" in rest]
    return [shlex.split(run.split("&&")[0])[1:] for run in runs]


def copied_paths(file: Path) -> list[str]:
    copied = [rest.split()[:-1] for name, rest in instructions(file) if name == "COPY"]
    return [name for line in copied if not line[0].startswith("--from=") for name in line]


@each_containerfile
def test_git_tracks_every_copied_path(file):
    paths = copied_paths(file)
    assert paths
    command = ["git", "ls-files", "--error-unmatch", "--", *paths]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert result.returncode == 0, result.stderr


@each_containerfile
def test_every_input_of_the_wheel_is_copied(file):
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))
    project, wheel = settings["project"], settings["tool"]["hatch"]["build"]["targets"]["wheel"]
    metadata = ["pyproject.toml", project["readme"], *project["license-files"]]
    assert {*metadata, *wheel["only-include"]} <= set(copied_paths(file))


def test_the_workbook_image_has_every_module_that_conftest_loads():
    code = (
        "import conftest, sys\n"
        "for plugin in conftest.pytest_plugins: __import__(plugin)\n"
        "print(*(name for name in sys.modules if name.startswith('tests.')))"
    )
    loaded = subprocess.check_output([sys.executable, "-c", code], cwd=ROOT, text=True).split()
    copied = {path for pattern in copied_paths(CONTAINERFILE) for path in ROOT.glob(pattern)}
    assert loaded
    assert {ROOT / f"{name.replace('.', '/')}.py" for name in loaded} - copied == set()


def part_of_the_lock(*names: str) -> str:
    entries = re.split(r"(?m)^(?=[\w.-]+==)", (ROOT / "requirements.lock").read_text("utf-8"))[1:]
    return "".join(entry for entry in entries if entry.split("==")[0] in names)


@on_linux
@pytest.mark.needs("downloads")
def test_the_collected_wheels_suffice_for_an_offline_install(tmp_path):
    """Run the Containerfile's commands on the simulator's packages. The full lock takes 200 s.

    Only the paths are replaced. uv does the installation, because the environment has no pip.
    """
    lock, wheels = tmp_path / "requirements.lock", tmp_path / "wheels"
    names = ("redis", "hiredis", "fakeredis", "sortedcontainers", "lupa", "greenlet")
    lock.write_text(part_of_the_lock(*names), "utf-8")
    collect, install = (
        [
            word.replace("/wheels", str(wheels)).replace("/requirements.lock", str(lock))
            for word in command
            if word != "--no-cache-dir"
        ]
        for command in pip_commands()[:2]
    )
    ran = subprocess.run([sys.executable, *collect], capture_output=True, text=True, timeout=300)
    assert ran.returncode == 0, ran.stdout + ran.stderr
    assert len(list(wheels.glob("*.whl"))) == len(names)
    python = empty_environment(tmp_path / "venv")
    ran = uv(*install[1:], "--offline", "--no-cache", "--python", python, timeout=300)
    assert ran.returncode == 0, ran.stderr
    use = "import hiredis, lupa, greenlet, fakeredis; print(fakeredis.FakeRedis().incr('n'))"
    ran = subprocess.run([python, "-I", "-c", use], capture_output=True, text=True)
    assert ran.stdout == "1\n", ran.stderr


def empty_environment(folder: Path) -> str:
    """The Python of a new environment without any package, pip included."""
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", folder], check=True)
    return str(folder / ("Scripts/python.exe" if sys.platform == "win32" else "bin/python"))
