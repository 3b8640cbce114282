"""Measures one `locklab explore` command. Requires Linux.

CPU: user and system time of the whole command, including the workers and the database server.
memory: the peak of the summed proportional set size (PSS) of the same processes.
"""

import argparse
import compileall
import contextlib
import json
import os
import resource
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import psutil

ROOT = Path(__file__).resolve().parents[2]
SAMPLE_INTERVAL_S = 0.25


@dataclass(frozen=True)
class Measurement:
    """The JSON result of a search, and what it cost."""

    result: dict[str, Any]
    cpu_s: float
    elapsed_s: float
    peak_mb: float


def children_cpu_s() -> float:
    """Return the CPU time of all descendants that have exited."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def explore(
    arguments: Sequence[str],
    folder: Path,
    seconds: int = 120,
    checkout: Path = ROOT,
) -> Measurement:
    """Run `locklab explore` in a folder, with the checker of this checkout or of another."""
    command = [sys.executable, "-m", "locklab", "explore", *arguments]
    return measure([*command, "--json", f"--seconds={seconds}"], folder, checkout)


def measure(command: Sequence[str], folder: Path, checkout: Path = ROOT) -> Measurement:
    """Run a command that prints JSON. Python may write bytecode."""
    compileall.compile_dir(checkout / "locklab", quiet=2)  # as pip does when it installs a package
    environment = os.environ | {"PYTHONPATH": str(checkout), "PYTHONDONTWRITEBYTECODE": ""}
    before, started, peak_mb = children_cpu_s(), time.monotonic(), 0.0
    with tempfile.TemporaryFile("w+") as output, tempfile.TemporaryFile("w+") as errors:
        process = psutil.Popen(command, cwd=folder, env=environment, stdout=output, stderr=errors)
        while process.poll() is None:
            peak_mb = max(peak_mb, _memory_mb(process))
            time.sleep(SAMPLE_INTERVAL_S)
        output.seek(0)
        errors.seek(0)
        text = output.read()
        if process.returncode not in (0, 1, 2) or not text:
            sys.exit(f"{command} failed:\n{text}{errors.read()}")
    elapsed_s = time.monotonic() - started
    return Measurement(json.loads(text), children_cpu_s() - before, elapsed_s, peak_mb)


def _memory_mb(root: psutil.Process) -> float:
    total = 0
    for process in (root, *root.children(recursive=True)):
        with contextlib.suppress(psutil.Error):
            total += process.memory_full_info().pss
    return total / 2**20


def options() -> argparse.Namespace:
    """Parse the command line."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep and reuse the downloads")
    return parser.parse_args()


@contextlib.contextmanager
def workspace(name: str) -> Iterator[Path]:
    """Provide a copy of a benchmark's own files, in which to install the application."""
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(options().keep or temporary, name).resolve()
        shutil.copytree(Path(__file__).with_name(name), folder, dirs_exist_ok=True)
        yield folder


def virtual_environment(folder: Path, *requirements: str) -> str:
    """Install packages in an environment of their own, and return its interpreter."""
    python = folder / "venv" / "bin" / "python"
    if not python.exists():
        subprocess.run([sys.executable, "-m", "venv", folder / "venv"], check=True)
    subprocess.run([python, "-m", "pip", "install", "--quiet", *requirements], check=True)
    return str(python)
