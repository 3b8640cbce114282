"""The guide to checking a lock, and the example of `--output compare`, print what they show."""

import shlex
from pathlib import Path

import pytest

from tests.locklab.programs.test_page import blocks_of, starts_as_shown, typed  # noqa: F401

pytestmark = [pytest.mark.slow, pytest.mark.needs("php", "virtual-time")]

CONNECT = "<?php $r = new Redis(); $r->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));"


def blocks(page, language):
    return [text for name, text in blocks_of(f"docs/{page}") if name == language]


def test_the_guide_can_be_followed_from_the_top(typed):  # noqa: F811
    script, locked = blocks("check-a-lock.md", "php")
    failed, passed = blocks("check-a-lock.md", "text")
    lines = "".join(blocks("check-a-lock.md", "sh")).splitlines()
    (reply, _, stub), check, decide, accept = (shlex.split(line)[1:] for line in lines)
    Path(stub).write_text(reply)
    Path("report.php").write_text(script)
    output, code = typed(check)
    assert starts_as_shown(output.out, failed) and code == 1, output.out

    advice = typed(decide)[0].out
    Path("lock.php").write_text(advice[advice.index("<?php") :])
    Path("report.php").write_text(script[: script.index("if (")] + locked)
    output, code = typed([*check, "--pauses=0"])
    assert starts_as_shown(output.out, passed) and code == 0, output.out
    assert typed([*accept, "--dry-run"])[0].out.startswith("DRY RUN: no obstacle found.")


def test_a_wrong_total_fails_if_output_is_compared(typed):  # noqa: F811
    Path("move.php").write_text(CONNECT + "$r->decrBy('a', 10); $r->incrBy('b', 10);")
    Path("total.php").write_text(CONNECT + "echo 'total ', array_sum($r->mGet(['a', 'b']));")
    command = ["explore", "A=php move.php", "B=php total.php", "--set=a=100"]
    output, code = typed([*command, "--output=compare", "--pauses=0"])
    assert code == 1 and output.out.splitlines(True)[0] in blocks("excuses.md", "text"), output.out
