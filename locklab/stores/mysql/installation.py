"""Find the MySQL and MariaDB server programs on this machine, and say how to install one."""

import functools
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

from locklab.engine.model.errors import NoServer
from locklab.stores.server_process import STARTUP_TIMEOUT_S

MARIADB, MYSQL = "MariaDB", "MySQL"
#: The environment variable that selects one mysqld or mariadbd program for every database.
PROGRAM = "LABKIT_MYSQLD"
#: The checker needs features such as SKIP LOCKED: MariaDB has it from 10.6, MySQL from 8.
MIN_VERSION = {MARIADB: (10, 6), MYSQL: (8, 0)}
#: Installs MySQL without root and without touching an existing server.
INSTALL_COMMAND = "micromamba create -p ~/.cache/locklab/mysql-8.4 -c conda-forge mysql-server=8.4"
#: Where Linux distributions, Homebrew and Oracle's installer put servers, often outside PATH.
_INSTALL_DIRS = (
    "/usr/sbin",
    "/usr/libexec",
    "/usr/local/sbin",
    "/usr/local/bin",
    "/usr/local/mysql/bin",
    "/usr/local/opt/mysql@8.4/bin",
    "/opt/homebrew/bin",
    "/opt/homebrew/opt/mysql@8.4/bin",
)


class Installation(NamedTuple):
    """A server program, with the product and version that it reports."""

    path: str
    product: str
    version: str


def product_and_version(version_string: str) -> tuple[str, str]:
    """Split the result of VERSION().

    >>> product_and_version("10.11.6-MariaDB-0+deb12u1")
    ('MariaDB', '10.11.6')
    """
    product = MARIADB if "mariadb" in version_string.lower() else MYSQL
    return product, version_string.partition("-")[0]


def is_supported(product: str, version: str) -> bool:
    return tuple(map(int, version.split(".")[:2])) >= MIN_VERSION[product]


def cache_directory() -> Path:
    return Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "locklab")


def find(product: str) -> Installation | None:
    """Return the first supported installation of a product."""
    if os.name != "posix":
        return None
    caches = (cache_directory(), Path(os.path.expanduser("~/.cache/locklab")))
    private = (Path(sys.prefix, "bin"), *(Path(cache, "mysql-8.4/bin") for cache in caches))
    for directory in (*os.get_exec_path(), *map(str, private), *_INSTALL_DIRS):
        path = shutil.which("mariadbd" if product == MARIADB else "mysqld", path=directory)
        # MariaDB also installs a program named mysqld. Asking for its version takes 40 ms.
        if not path or (product == MYSQL and Path(path).resolve().name == "mariadbd"):
            continue
        found = _identify(os.path.abspath(path))
        if found and found.product == product and is_supported(product, found.version):
            return found
    return None


def choose(product: str) -> Installation | None:
    """Return the program in LABKIT_MYSQLD, or else this product, or else the other one.

    Raises:
        NoServer: if LABKIT_MYSQLD does not name a server program.
    """
    if name := os.environ.get(PROGRAM):
        path = shutil.which(os.path.expanduser(name))
        if path and (chosen := _identify(os.path.abspath(path))):
            return chosen
        raise NoServer(
            f"{PROGRAM}={name} is not a working server program. "
            "Set it to the path of mysqld or mariadbd, or unset it."
        )
    return find(product) or find(MYSQL if product == MARIADB else MARIADB)


@functools.cache
def _identify(path: str) -> Installation | None:
    command = [path, "--no-defaults", "--version"]
    try:
        result = subprocess.run(
            command, stdin=subprocess.DEVNULL, capture_output=True, timeout=STARTUP_TIMEOUT_S
        )
    except OSError, subprocess.TimeoutExpired:
        return None
    match = re.search(r" Ver (\d+\.\d+\.\S+)", result.stdout.decode(errors="replace"))
    return Installation(path, *product_and_version(match[1])) if match else None
