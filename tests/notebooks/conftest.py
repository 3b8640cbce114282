"""Real servers and a PHP runner for the code blocks in the chapters."""

import json
import subprocess
from contextlib import ExitStack
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from tests.faulty_proxy import FaultyProxy
from tests.lockcourse.checklist.conftest import one_redis, real, redis_server
from tests.php_stacks import current_php

__all__ = ["one_redis", "real", "redis_server"]

# These imports are for the tests' own code. A listing does not see them; see listings.py.
HEADER = rf"""<?php
declare(strict_types=1);
namespace App;
use Exception, Fiber, InvalidArgumentException, LogicException, OutOfBoundsException, PDO,
    PDOException, PDOStatement, Redis, RedisException, RuntimeException;
use Illuminate\Support\Facades\{{Cache, DB}};
require '{Path(__file__).with_name("prelude.php")}';
"""


@pytest.fixture
def proxy(redis_server):
    """A proxy that can delay or drop the Redis server's replies."""
    url = urlsplit(redis_server.url)
    with FaultyProxy((url.hostname, url.port) if url.port else url.path) as proxy:
        yield proxy


@pytest.fixture
def php_command(redis_server, tmp_path):
    """Save PHP fragments as one script that has `$redis` and `$db`, and return its command."""
    url = urlsplit(redis_server.url)

    def command(*fragments, dsn="sqlite::memory:", program=None):
        script = tmp_path / "script.php"
        script.write_text(HEADER + "\n".join(fragments), "utf-8")
        return [program or current_php(), script, dsn, url.hostname or url.path, str(url.port or 0)]

    return command


@pytest.fixture
def php(php_command):
    """Run PHP fragments, and return the JSON that they print."""

    def run(*fragments, **options):
        command = php_command(*fragments, **options)
        result = subprocess.run(command, capture_output=True, text=True, timeout=120)
        assert result.returncode == 0, result.stdout + result.stderr
        return json.loads(result.stdout)

    return run


@pytest.fixture
def php_worker(php_command):
    """Start a PHP process that keeps its connections, like a queue worker.

    The fragments define closures. `call("name", 1)` returns the result of `$name(1)`.
    """
    loop = r"""
    while ($request = json_decode((string) fgets(STDIN))) {
        echo json_encode($GLOBALS[array_shift($request)](...$request)), "\n";
    }
    """

    def start(*fragments, **options):
        command = php_command(*fragments, loop, **options)
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        process = processes.enter_context(subprocess.Popen(command, text=True, **pipes))
        processes.callback(process.kill)

        def call(*request):
            print(json.dumps(request), file=process.stdin, flush=True)
            reply = process.stdout.readline()
            assert reply, "PHP has exited. Its error is in the captured stderr."
            return json.loads(reply)

        return call

    with ExitStack() as processes:
        yield start
