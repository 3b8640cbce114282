"""The PHP graders need no option on macOS, which has neither the sandbox nor the virtual clock."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.project.source import ROOT
from tests.requirements import linux_only

GRADE = """
import sys
from tests.lockcourse.exercises.test_php import grade, source
from pathlib import Path

assert sys.platform == "darwin"
answer = Path(sys.argv[1])
answer.write_text(source("$n = (int) $redis->get($key);\\n$redis->set($key, $n + 1);"))
mark = grade(answer)
assert not mark.solved and "an increment was lost" in mark.sentence, mark
assert "answer.php:4" in mark.source, mark
assert grade(source("$redis->incr($key);")).solved
"""


@pytest.mark.needs("php")
@linux_only("the simulation of macOS")
def test_a_wrong_and_a_correct_answer_are_graded(tmp_path: Path) -> None:
    simulation = [sys.executable, "-m", "tests.project.as_on_macos"]
    command = [*simulation, "-c", GRADE, str(tmp_path / "answer.php")]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert result.returncode == 0, result.stdout + result.stderr
