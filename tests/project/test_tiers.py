"""The markers and options of `tiers.py` and `groups.py` divide the tests without losing any."""

import os
import re
import subprocess
import sys

import pytest

from tests.project.source import ROOT

pytestmark = pytest.mark.slow

EXAMPLE = """
import pytest

def test_quick(): ...

@pytest.mark.slow(portable=True)
def test_portable(): ...

@pytest.mark.needs("php")
@pytest.mark.slow(portable=True)
def test_php(): ...

@pytest.mark.slow
@pytest.mark.sample(2)
@pytest.mark.parametrize("number", [pytest.param(0, marks=pytest.mark.repeat), 1, 2, 3, 4])
def test_sampled(number): ...
"""
EVERY_TIER = ["--tier=default", "--tier=full", "--tier=repeats"]
SAVED_DATA = [
    *(ROOT / "tests/saved").glob("test_*.py"),
    ROOT / "tests/browser/test_backup.py",
    ROOT / "tests/browser/test_saved_data.py",
    ROOT / "tests/lockcourse/checklist/test_migration.py",
    ROOT / "tests/lockcourse/checklist/test_record.py",
]


@pytest.fixture
def collect(tmp_path):
    """Return the names of the tests in EXAMPLE that these options select."""
    (tmp_path / "test_example.py").write_text(EXAMPLE)
    environment = os.environ | {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", "--disable-warnings"]
    command += ["-p", "tests.tiers", "-p", "tests.groups"]

    def run(*options):
        output = subprocess.check_output(
            [*command, *options], cwd=tmp_path, env=environment, text=True
        )
        return re.findall(r"::test_(.*)", output)

    return run


def test_a_sample_is_evenly_spaced_and_the_rest_are_repeats(collect):
    assert collect("--tier=full") == ["portable", "php", "sampled[1]", "sampled[3]"]
    assert collect("--tier=repeats") == ["sampled[0]", "sampled[2]", "sampled[4]"]


def test_a_filter_does_not_change_the_sample(collect):
    assert collect("--tier=full", "-k", "sampled[2] or sampled[3]") == ["sampled[3]"]


@pytest.mark.repeat
def test_portable_adds_only_tests_that_need_no_program(collect):
    assert collect("--tier=default") == ["quick"]
    assert collect("--tier=default", "--portable") == ["quick", "portable"]


@pytest.mark.repeat
def test_every_test_is_in_exactly_one_shard(collect):
    first, second = (collect(*EVERY_TIER, f"--shard={number}/2") for number in (1, 2))
    assert first and second
    assert sorted(first + second) == sorted(collect(*EVERY_TIER))


def test_no_test_of_saved_data_or_released_names_is_a_repeat():
    """Only the old notebooks take so long that they are sampled."""
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", "--tier=repeats"]
    output = subprocess.check_output([*command, *SAVED_DATA], cwd=ROOT, text=True)
    assert set(re.findall(r"(?m)^(\S+)::", output)) == {"tests/saved/test_notebooks.py"}
