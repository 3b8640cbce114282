"""Run other tests again, in a pytest process with different settings."""

import subprocess
import sys

from tests.requirements import ROOT

#: For the test that calls `rerun`. Each test inside still has the usual timeout.
TIMEOUT_S = 3600


def rerun(*arguments: str) -> str:
    """Require that the tests pass and that none lacks a program. Return pytest's output."""
    tiers = ["--tier=default", "--tier=full", "--tier=repeats"]
    command = [sys.executable, "-m", "pytest", "-q", *tiers, *arguments]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout
