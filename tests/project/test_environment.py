"""pyproject.toml, the lock file and the conda files agree, and declare every imported package."""

import ast
import re
import subprocess
import sys
import tomllib

import pytest
import yaml

from tests.project.packages import (
    CONDA_NAMES,
    PROJECT,
    conda_packages,
    disagreements,
    locked,
    pip_packages,
    requirements,
)
from tests.project.source import PACKAGES, ROOT, modules, statements

PLAN = {"jupyterlab", "redis", "fakeredis", "ipywidgets", "matplotlib", "nbval"}
CONDA_FILES = ("environment.yml", "binder/environment.yml")
PROGRAMS = {"redis-server", "postgresql"}  # servers that conda provides


def text_of(name: str) -> str:
    return (ROOT / name).read_text("utf-8")


# --- the same packages everywhere ---------------------------------------------------------------


@pytest.mark.parametrize("conda", CONDA_FILES)
def test_version_ranges_agree_across_files(conda):
    found = disagreements(text_of("pyproject.toml"), text_of("requirements.lock"), text_of(conda))
    assert not found, "\n".join([*found, "After a change in pyproject.toml: python3 lab.py lock"])


def test_the_core_packages_are_listed_in_every_file():
    project = tomllib.loads(text_of("pyproject.toml"))["project"]
    assert {requirement.name for requirement in requirements(project, "workbook")} >= PLAN
    assert locked(text_of("requirements.lock")).keys() >= PLAN
    for file in CONDA_FILES:
        named = conda_packages(text_of(file)).keys() | pip_packages(text_of(file)).keys()
        assert named >= {CONDA_NAMES.get(name, name) for name in PLAN}
        assert named >= {"lupa"} | PROGRAMS, "what pip brings by itself has to be spelled out here"


def test_packages_that_conda_forge_is_slow_to_update_come_from_pip():
    assert pip_packages(text_of("binder/environment.yml")).keys() >= {
        "redis",
        "fakeredis",
        "sqlglot",
    }


def test_a_pip_pin_that_differs_from_the_lock_is_reported():
    conda = re.sub(r"sqlglot==\S+", "sqlglot==1.0", text_of("environment.yml"))
    (problem,) = disagreements(text_of("pyproject.toml"), text_of("requirements.lock"), conda)
    assert "sqlglot==1.0" in problem


def test_the_examples_requirements_match_pyproject():
    project = tomllib.loads(text_of("pyproject.toml"))["project"]
    lines = [line for line in text_of("examples/requirements.txt").splitlines() if line[0] != "#"]
    assert set(lines) <= set(project["dependencies"])


def test_conda_uses_only_conda_forge():
    for file in CONDA_FILES:
        assert yaml.safe_load(text_of(file))["channels"] == ["conda-forge", "nodefaults"]


def test_the_lock_file_has_hashes_and_no_urls():
    text = text_of("requirements.lock")
    entries = re.split(r"(?m)^(?=[\w.-]+==)", text)[1:]
    assert len(entries) > 100
    assert [entry.split()[0] for entry in entries if "--hash=sha256:" not in entry] == []
    assert "://" not in text


# --- imports are declared -----------------------------------------------------------------------


def imported(code: str) -> set[str]:
    """The top names of the modules that this code imports."""
    modules: set[str] = set()
    for node in statements(ast.parse(code)):
        if isinstance(node, ast.Import):
            modules |= {alias.name.partition(".")[0] for alias in node.names}
        elif isinstance(node, ast.ImportFrom) and not node.level:
            modules.add((node.module or "").partition(".")[0])
    return modules


@pytest.mark.slow
def test_every_imported_package_is_a_declared_dependency():
    project = tomllib.loads(text_of("pyproject.toml"))["project"]
    asked = {r.name.replace("-", "_") for r in requirements(project, "workbook")}
    known = asked | {*PACKAGES, *sys.stdlib_module_names}
    # They come with ipywidgets and nbclient, and are the same project.
    known |= {"IPython", "traitlets"}
    known |= {"jupyter_client", "jupyter_server", "zmq"}  # JupyterLab cannot run without these.
    optional = {r.name.replace("-", "_") for r in requirements(project, "servers")}
    extras = {
        ROOT / "lockcourse/publish" / name: {r.name for r in requirements(project, name)}
        for name in ("book", "kit")
    }
    for path in modules():
        extra = {"hatchling"} if path.name == "build_hook.py" else extras.get(path.parent, set())
        assert imported(path.read_text("utf-8")) - known - optional - extra == set(), path


# --- Binder -------------------------------------------------------------------------------------


def test_conda_and_binder_install_the_project_and_the_same_packages():
    root, binder = (yaml.safe_load(text_of(file)) for file in CONDA_FILES)
    assert root["dependencies"][-1]["pip"].pop() == PROJECT
    assert binder == root
    assert f"pip install --no-deps {PROJECT}\n" in text_of("binder/postBuild")


def test_a_clone_on_windows_gets_unix_line_endings():
    listed = subprocess.run(["git", "ls-files", "--eol"], cwd=ROOT, capture_output=True, text=True)
    text_files = [line for line in listed.stdout.splitlines() if line.startswith("i/lf")]
    assert text_files
    assert [line.partition("\t")[2] for line in text_files if "eol=lf" not in line] == []


@pytest.mark.parametrize("script", ["binder/postBuild", ".ci/run", ".ci/install"])
def test_scripts_are_executable(script):
    """Check the mode stored in git, because Windows has no executable bit."""
    listed = subprocess.run(["git", "ls-files", "--stage", script], cwd=ROOT, capture_output=True)
    assert listed.stdout.startswith(b"100755"), f"git update-index --chmod=+x {script}"


@pytest.mark.parametrize("script", ["binder/postBuild", ".ci/run", ".ci/install"])
def test_scripts_have_valid_bash_syntax(script):
    if sys.platform == "win32":
        pytest.skip("the syntax of the scripts that only run on Linux (no bash)")
    assert subprocess.call(["bash", "-n", str(ROOT / script)]) == 0
