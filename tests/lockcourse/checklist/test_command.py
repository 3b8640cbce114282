"""`locklab decide`, run as a subprocess."""

import subprocess
import sys

from tests.project.source import ROOT


def labkit(*arguments, typed=""):
    return subprocess.run(
        [sys.executable, "-m", "labkit", *arguments],
        cwd=ROOT,
        input=typed,
        text=True,
        capture_output=True,
        timeout=60,
    )


def test_end_of_input_exits_without_a_traceback():
    done = labkit("decide")
    assert done.returncode == 1
    assert "Traceback" not in done.stderr
    assert "?" in done.stdout


def test_a_missing_record_gives_a_clear_error(tmp_path):
    done = labkit("decide", "--check", str(tmp_path / "none.json"))
    assert done.returncode == 2
    assert "none.json" in done.stdout + done.stderr
    assert "Traceback" not in done.stderr
