"""The external programs that tests need: how to detect each one, and which tier provides it.

A test declares what it needs with `@pytest.mark.needs("php", "mariadb")`. See `tiers.py`.
"""

import functools
import importlib.util
import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass
from enum import IntEnum
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parent.parent
NODE_MODULES = ROOT / "examples/node/node_modules"
AZURITE = ROOT / "tests/lockcourse/checklist/azurite/node_modules/.bin/azurite-blob"
ESLINT = ROOT / "tests/project/javascript/node_modules/.bin/eslint"
#: Debian's `rabbitmq-server` on PATH is a wrapper that only root and the service account may run.
RABBITMQ = Path("/usr/lib/rabbitmq/bin/rabbitmq-server")
#: Where .ci/install puts the programs that Debian 12 lacks.
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "locklab")
#: A Redis that has DELEX.
REDIS_8 = CACHE / "redis-8/bin"
#: The last file that .ci/install-wine writes.
WINE = CACHE / "wine-10/installed"
#: The libraries on PHP's include path that the Laravel code runs against.
LARAVEL = [f"Illuminate/{name}" for name in ("Database", "Cache", "Redis", "Console", "Events")]
LARAVEL += ["Cron"]
#: Makes Go use the libraries that Debian packages.
GO_ENVIRONMENT = {"GO111MODULE": "off", "GOPATH": "/usr/share/gocode"}


class Tier(IntEnum):
    """The smallest test run that includes a test."""

    DEFAULT = 0  # `lab.py test`
    FULL = 1  # `--full`, which is what .ci/run runs
    ALL = 2  # `--all`: tests that detect changes outside the project


@dataclass(frozen=True)
class Requirement:
    description: str
    tier: Tier
    probe: Callable[[], object]


def _succeeds(*command: str, **environment: str) -> Callable[[], bool]:
    """Build a probe that passes if the command exists and exits with status 0."""

    def probe() -> bool:
        if not shutil.which(command[0]):
            return False
        result = subprocess.run(command, env=os.environ | environment, capture_output=True)
        return result.returncode == 0

    return probe


def _redis() -> object:
    from locklab.servers import available

    return available()


def _postgresql() -> object:
    from locklab.servers import databases

    return databases()


def _installed(product: str) -> object:
    from locklab.stores.mysql.installation import find

    return find(product)


def _chromium() -> object:
    from lockcourse.command.checkup import chromium

    return chromium()


def _virtual_time() -> bool:
    if os.name != "posix":
        return False
    from locklab.programs.determinism import clock

    return not clock.unavailable_reason()


def _uv() -> object:
    return importlib.util.find_spec("uv")


def php_of(suite: str) -> Path:
    """The PHP that `.ci/install-php` unpacks from a Debian suite. See `php_stacks.py`."""
    return CACHE / f"php-{suite}/bin/php"


def firefox_path() -> str | None:
    return shutil.which("firefox-esr") or shutil.which("firefox")


REQUIREMENTS = {
    "redis": Requirement("Redis or Valkey", Tier.DEFAULT, _redis),
    "postgresql": Requirement("PostgreSQL", Tier.DEFAULT, _postgresql),
    "php": Requirement("PHP with phpredis", Tier.FULL, _succeeds("php", "--ri", "redis")),
    "current-php": Requirement("PHP from Debian testing", Tier.FULL, php_of("testing").exists),
    "laravel-10": Requirement("Laravel 10 from Debian 13", Tier.FULL, php_of("trixie").exists),
    "mariadb": Requirement("MariaDB", Tier.FULL, lambda: _installed("MariaDB")),
    "mysql": Requirement("MySQL 8.4", Tier.FULL, lambda: _installed("MySQL")),
    "laravel": Requirement(
        "Laravel's components",
        Tier.FULL,
        _succeeds("php", "-r", "".join(f"require_once '{name}/autoload.php';" for name in LARAVEL)),
    ),
    "laravel-framework": Requirement(
        "the Laravel framework",
        Tier.FULL,
        _succeeds("php", "-r", "require 'Illuminate/autoload.php';"),
    ),
    "phpunit": Requirement("PHPUnit", Tier.FULL, _succeeds("phpunit", "--version")),
    "curl": Requirement("curl", Tier.FULL, _succeeds("curl", "--version")),
    "chromium": Requirement("Chromium", Tier.FULL, _chromium),
    "redis-server": Requirement("redis-server", Tier.FULL, _succeeds("redis-server", "--version")),
    "redis-8": Requirement("Redis 8.4 or later", Tier.FULL, (REDIS_8 / "redis-server").exists),
    "virtual-time": Requirement("libfaketime", Tier.FULL, _virtual_time),
    "node": Requirement(
        "Node.js with node-redis",
        Tier.FULL,
        _succeeds("node", "-e", "require('redis')", NODE_PATH=str(NODE_MODULES)),
    ),
    "js-linter": Requirement("ESLint", Tier.FULL, ESLINT.exists),
    "django": Requirement(
        "Django and Celery",
        Tier.FULL,
        _succeeds("/usr/bin/python3", "-c", "import celery, django, MySQLdb, redis"),
    ),
    "netns": Requirement(
        "network namespaces",
        Tier.FULL,
        _succeeds("unshare", "--user", "--map-root-user", "--net", "ip", "link"),
    ),
    "downloads": Requirement("package downloads with uv", Tier.FULL, _uv),
    "rabbitmq": Requirement("RabbitMQ", Tier.FULL, RABBITMQ.exists),
    "azurite": Requirement("Azurite", Tier.FULL, AZURITE.exists),
    "prometheus": Requirement("Prometheus", Tier.FULL, _succeeds("promtool", "--version")),
    "python-servers": Requirement(
        "uvicorn and gunicorn",
        Tier.FULL,
        _succeeds("/usr/bin/python3", "-c", "import gunicorn, redis, uvicorn"),
    ),
    "ruby": Requirement(
        "Ruby with redis-rb", Tier.FULL, _succeeds("ruby", "-e", "require 'redis'")
    ),
    "go": Requirement(
        "Go with Redigo",
        Tier.FULL,
        _succeeds("go", "list", "github.com/gomodule/redigo/redis", **GO_ENVIRONMENT),
    ),
    "firefox": Requirement("Firefox", Tier.ALL, firefox_path),
    "wine": Requirement("Wine with a Windows Python", Tier.ALL, WINE.exists),
    "newest-packages": Requirement("the newest packages", Tier.ALL, _uv),
}


def linux_only(feature: str) -> pytest.MarkDecorator:
    """Skip a test on other systems, and name the feature in the list of tests that did not run."""
    return pytest.mark.skipif(sys.platform != "linux", reason=f"{feature} needs Linux")


@functools.cache
def is_available(name: str) -> bool:
    return bool(REQUIREMENTS[name].probe())
