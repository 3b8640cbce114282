"""Run Node.js, and install the npm packages that `package-lock.json` pins."""

import platform
import shutil
import subprocess
from collections.abc import Sequence
from pathlib import Path

from lockcourse.publish.browser.cache import cached

LOCK_FILE = Path(__file__).with_name("package-lock.json")
_MIN_VERSION = 26


class Unavailable(Exception):
    """Node.js or the packages cannot be had. The message completes "..., because"."""


def run(arguments: Sequence[str | Path], cwd: Path | None = None) -> str:
    """Run Node.js and return its output.

    Raises:
        Unavailable: if it is not installed.
        RuntimeError: if the script fails, which is a bug.
    """
    finished = _run("node", arguments, cwd)
    if finished.returncode:
        raise RuntimeError(f"node {arguments[0]} failed:\n{finished.stderr[-4000:]}")
    return finished.stdout


def installed_packages() -> Path:
    """Return the folder `node_modules`, which is downloaded only once.

    Raises:
        Unavailable: without a recent Node.js, or if the download fails.
    """
    version = run(["--version"]).strip()
    if int(version.removeprefix("v").partition(".")[0]) < _MIN_VERSION:
        raise Unavailable(f"they need Node.js {_MIN_VERSION} or later, and this is {version}")
    system = f"{platform.system()} {platform.machine()}"  # esbuild is a native program
    try:
        return cached("npm", [LOCK_FILE.read_bytes(), system.encode()], _install) / "node_modules"
    except OSError as error:
        raise Unavailable(
            f"their packages cannot be stored ({error}). Set XDG_CACHE_HOME to a writable folder"
        ) from error


def _install(folder: Path) -> None:
    shutil.copy(LOCK_FILE, folder)
    shutil.copy(LOCK_FILE.with_name("package.json"), folder)
    options = ["--ignore-scripts", "--no-audit", "--no-fund", "--fetch-retries=1"]
    finished = _run("npm", ["ci", "--prefer-offline", "--loglevel=error", *options], folder)
    if finished.returncode:
        problem = finished.stderr.strip().partition("\n")[0]
        raise Unavailable(f"npm could not download their packages ({problem})")


def _run(
    program: str, arguments: Sequence[str | Path], cwd: Path | None
) -> subprocess.CompletedProcess[str]:
    path = shutil.which(program)
    if path is None:
        raise Unavailable(f"they need Node.js with npm, and `{program}` is not installed")
    command = [path, *map(str, arguments)]
    return subprocess.run(
        command, cwd=cwd, stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8"
    )
