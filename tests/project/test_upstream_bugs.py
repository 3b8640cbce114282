"""A library's update may fix a bug that a test shows, but may not break any other test."""

import os
import subprocess
import sys

import pytest

from tests.project.source import ROOT
from tests.upstream_bugs import CONFIRMED

TESTS = """
import pytest

@pytest.mark.upstream_bug
def test_wrong_result():
    assert False

@pytest.mark.upstream_bug
def test_error():
    with pytest.raises(KeyError):
        pass

def test_workaround():
    assert False
"""


@pytest.mark.parametrize(
    ("update", "summary"), [({}, "3 failed in"), ({"php-redis": "99.0-1"}, "1 failed, 2 skipped")]
)
def test_a_missing_bug_fails_only_on_a_confirmed_version(update, summary, tmp_path):
    installed = CONFIRMED | update
    record = tmp_path / "locklab/php-testing/versions"
    record.parent.mkdir(parents=True)
    record.write_text("\n".join(map(" ".join, installed.items())))
    (tmp_path / "test_library.py").write_text(TESTS)
    options = ["-rs", "--disable-plugin-autoload", "-p", "tests.upstream_bugs"]
    result = subprocess.run(
        [sys.executable, "-m", "pytest", *options, tmp_path],
        cwd=ROOT,
        env=os.environ | {"XDG_CACHE_HOME": str(tmp_path)},
        capture_output=True,
        text=True,
    )
    assert summary in result.stdout, result.stdout + result.stderr
    assert ("php-redis 99.0-1 may have fixed" in result.stdout) == bool(update)
