"""A PHP worker that dies in its exception handler has failed, and otherwise runs as usual."""

import pytest

from locklab import replay

pytestmark = pytest.mark.needs("php")
START = "#!/usr/bin/env php\n<?php declare(strict_types=1);\n" + (
    "$redis = new Redis(); $redis->connect(getenv('REDIS_SOCKET')); $redis->incr('n');\n"
)
HANDLED = "set_exception_handler(function ($error) { %s }); throw new DomainException('no');"
UNCAUGHT = "raised ExitCode: 0, but its exception handler received an uncaught DomainException"


@pytest.mark.parametrize(
    ("code", "ending"),
    [
        (HANDLED % "echo 500;", UNCAUGHT),
        (HANDLED % "exit;", UNCAUGHT),
        (HANDLED % "echo 'sorry'; exit(3);", "raised ExitCode: 3, sorry"),
        (HANDLED % "echo 'labkit: returned ', $error->getMessage();", "returned 'no'"),
        ('$x = 7; (function () { global $x; echo "labkit: returned $x"; })();', "returned 7"),
        ("echo 'labkit: returned ', count(get_included_files());", "returned 1"),
    ],
)
def test_how_the_worker_ends(php, code, ending):
    trace = replay(php(code, prelude=START), "A", workers="A")
    assert str(trace.pending["A"]) == ending


def test_a_handler_in_a_subprocess_is_not_the_workers(php, tmp_path):
    (tmp_path / "child.php").write_text("<?php " + HANDLED % "")
    trace = replay(php(f"passthru('php {tmp_path}/child.php');", prelude=START), "A", workers="A")
    assert str(trace.pending["A"]) == "returned"
