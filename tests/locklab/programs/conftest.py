"""Fixtures for workers that are external programs."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from locklab import process
from tests.php_stacks import caching_php
from tests.tiers import needs_of

PRELUDE = """<?php
$redis = new Redis();
$redis->connect(getenv("REDIS_HOST"), (int) getenv("REDIS_PORT"), 1.0, null, 0, 2.5);
$name = getenv("LABKIT_WORKER");
"""
#: Extensions that only the subfolders' tests and those on PostgreSQL use.
RARE_EXTENSIONS = "dom", "iconv", "mbstring", "mysqli", "pdo_pgsql", "sockets"


@pytest.fixture(scope="session")
def smallest_ini_folder(php_ini_folder, tmp_path_factory):
    rare = shutil.ignore_patterns(*(f"*-{name}.ini" for name in RARE_EXTENSIONS))
    return shutil.copytree(php_ini_folder, tmp_path_factory.mktemp("php") / "ini", ignore=rare)


@pytest.fixture(autouse=True)
def quickest_php_start(request, quick_php_start, monkeypatch):
    """Starting PHP is half the cost of a search."""
    needs = needs_of(request.node)
    is_plain = "php" in needs and needs <= {"php", "virtual-time", "mariadb", "mysql"}
    if is_plain and request.path.parent == Path(__file__).parent:
        monkeypatch.setenv("PHP_INI_SCAN_DIR", str(request.getfixturevalue("smallest_ini_folder")))


@pytest.fixture
def current_php_on_path(monkeypatch):
    """Make `php` mean the current PHP. The test must be marked as needing "current-php"."""
    monkeypatch.setenv("PATH", str(caching_php()), prepend=os.pathsep)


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
