"""Fixtures for workers that are external programs."""

import os
import subprocess

import pytest

from locklab import process
from tests.php_stacks import current_php

PRELUDE = """<?php
$redis = new Redis();
$redis->connect(getenv("REDIS_HOST"), (int) getenv("REDIS_PORT"), 1.0, null, 0, 2.5);
$name = getenv("LABKIT_WORKER");
"""


@pytest.fixture
def current_php_on_path(monkeypatch):
    """Make `php` mean the current PHP. The test must be marked as needing "current-php"."""
    monkeypatch.setenv("PATH", str(current_php().parent), prepend=os.pathsep)


@pytest.fixture
def php(tmp_path):
    """Return a factory for PHP workers, whose code has a phpredis client in $redis.

    After the test, check that no worker process is still running.
    """

    def worker(code, prelude=PRELUDE, **how):
        script = tmp_path / "worker.php"
        script.write_text(prelude + code)
        return process(["php", str(script)], **how)

    yield worker
    running = subprocess.run(["ps", "-ww", "-eo", "args"], capture_output=True, text=True).stdout
    assert [line for line in running.splitlines() if str(tmp_path) in line] == []
