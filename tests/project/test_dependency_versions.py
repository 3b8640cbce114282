"""Run tests against the newest and the oldest packages.

Users who install with pip do not get the versions in requirements.lock.
"""

import subprocess
import tomllib

import pytest

from tests.project.packages import requirements
from tests.project.source import ROOT
from tests.project.test_images import empty_environment, uv

pytestmark = pytest.mark.needs("downloads")
#: The project's own options need plugins that a small environment does not have.
PRIVATE_APIS = [
    "--override-ini=addopts=--import-mode=importlib",
    "tests/locklab/engine/redis/test_private_apis.py",
]


def assert_tests_pass(folder, install, arguments):
    python = empty_environment(folder)
    installed = uv("pip", "install", "--python", python, *install, cwd=ROOT)
    assert installed.returncode == 0, installed.stderr
    result = subprocess.run(
        [python, "-m", "pytest", "-q", *arguments], cwd=ROOT, capture_output=True, text=True
    )
    assert result.returncode == 0, installed.stderr + result.stdout + result.stderr


@pytest.mark.needs("newest-packages")
@pytest.mark.timeout(3600)
def test_the_default_tier_passes_with_the_newest_packages(tmp_path):
    assert_tests_pass(
        tmp_path,
        install=["--editable", ".[workbook,servers,book,kit,test]"],
        arguments=["--ignore=tests/project/test_static_analysis.py"],
    )


def test_the_private_apis_that_we_use_exist_in_the_oldest_packages(tmp_path):
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    bounded = [str(package) for package in requirements(project) if "<" in str(package.specifier)]
    assert_tests_pass(
        tmp_path,
        install=[
            "--resolution=lowest-direct",
            "--requirements=examples/requirements.txt",
            "pytest>=9.0",
            *bounded,
        ],
        arguments=PRIVATE_APIS,
    )


@pytest.mark.needs("newest-packages")
def test_the_private_apis_that_we_use_exist_beyond_our_upper_bounds(tmp_path):
    """A failure affects no user yet. It shows what to adapt before the bounds can rise."""
    overrides = tmp_path / "overrides.txt"
    overrides.write_text("redis\nfakeredis[lua]\n")
    install = ["--requirements=pyproject.toml", f"--overrides={overrides}", "pytest"]
    assert_tests_pass(tmp_path / "environment", install, PRIVATE_APIS)
