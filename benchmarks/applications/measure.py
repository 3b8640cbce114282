"""Measures one `locklab explore` command against one plain run of its worker. Requires Linux.

The other scripts in this folder install an application and call `report` for each scenario.

runs: starts of the program, including those that find the source lines.
CPU: user and system time of the whole command, including the workers and the database server.
checker, programs: the parts of that time which the checker's own process used, and which the
    workers and setup commands used. The rest is the database server's.
ratio: CPU divided by the CPU time of one worker process on a real server, without OPcache.
memory: the peak of the summed proportional set size (PSS) of the same processes.
"""

import argparse
import compileall
import contextlib
import json
import os
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import psutil

ROOT = Path(__file__).resolve().parents[2]
PLAIN_RUNS = 5
SAMPLE_INTERVAL_S = 0.25
DATABASE_SERVERS = "mariadbd", "mysqld", "postgres"


@dataclass(frozen=True)
class Measurement:
    """The JSON result of a search, and what it cost."""

    result: dict[str, Any]
    cpu_s: float
    checker_s: float
    programs_s: float
    elapsed_s: float
    peak_mb: float


def children_cpu_s() -> float:
    """Return the CPU time of all descendants that have exited."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def plain_cpu_s(
    command: Sequence[str],
    folder: Path,
    environment: Mapping[str, str],
    reset: Callable[[], object],
) -> float:
    """Return a worker's median CPU time without the checker. `reset` restores its data."""
    if command[0] == "php":
        command = ["php", "-d", "opcache.enable_cli=0", *command[1:]]
    times, variables = [], {**os.environ, "PYTHONDONTWRITEBYTECODE": "", **environment}
    for _ in range(PLAIN_RUNS):
        reset()
        before = children_cpu_s()
        subprocess.check_output(command, cwd=folder, env=variables)
        times.append(children_cpu_s() - before)
    return statistics.median(times)


def explore(
    arguments: Sequence[str],
    folder: Path,
    seconds: int = 120,
    checkout: Path = ROOT,
    **variables: str,
) -> Measurement:
    """Run `locklab explore` in a folder, with the checker of this checkout or of another."""
    command = [sys.executable, "-m", "locklab", "explore", *arguments]
    return measure([*command, "--json", f"--seconds={seconds}"], folder, checkout, **variables)


def measure(
    command: Sequence[str], folder: Path, checkout: Path = ROOT, **variables: str
) -> Measurement:
    """Run a command that prints JSON. Python may write bytecode, unless `variables` forbid it."""
    compileall.compile_dir(checkout / "locklab", quiet=2)  # as pip does when it installs a package
    environment = os.environ | {"PYTHONPATH": str(checkout), "PYTHONDONTWRITEBYTECODE": ""}
    environment |= variables
    before, started, peak_mb = children_cpu_s(), time.monotonic(), 0.0
    with tempfile.TemporaryFile("w+") as output, tempfile.TemporaryFile("w+") as errors:
        process = psutil.Popen(command, cwd=folder, env=environment, stdout=output, stderr=errors)
        servers: dict[int, float] = {}
        while not os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT):
            servers |= _database_cpu_s(process)
            peak_mb = max(peak_mb, _memory_mb(process))
            time.sleep(SAMPLE_INTERVAL_S)
        own = process.cpu_times()  # still readable, because the process has not been reaped
        process.wait()
        output.seek(0)
        errors.seek(0)
        text = output.read()
        if process.returncode not in (0, 1, 2) or not text:
            sys.exit(f"{command} failed:\n{text}{errors.read()}")
    elapsed_s = time.monotonic() - started
    cpu_s, checker_s = children_cpu_s() - before, own.user + own.system
    programs_s = cpu_s - checker_s - sum(servers.values())
    return Measurement(json.loads(text), cpu_s, checker_s, programs_s, elapsed_s, peak_mb)


def _database_cpu_s(root: psutil.Process) -> dict[int, float]:
    """Return the CPU time that each database server has used so far, by process ID."""
    times = {}
    for process in root.children(recursive=True):
        with contextlib.suppress(psutil.Error):
            if process.name() in DATABASE_SERVERS:
                times[process.pid] = sum(process.cpu_times()[:2])
    return times


def _memory_mb(root: psutil.Process) -> float:
    total = 0
    for process in (root, *root.children(recursive=True)):
        with contextlib.suppress(psutil.Error):
            total += process.memory_full_info().pss
    return total / 2**20


def report(name: str, search: Measurement, plain_s: float) -> None:
    """Print a scenario's figures, and the source lines of its conflicting steps."""
    result = search.result
    print(
        f"{name}: {result['verdict']}, {result['program_runs']} runs, "
        f"CPU {search.cpu_s:.1f} s (checker {search.checker_s:.1f} s, "
        f"programs {search.programs_s:.1f} s), "
        f"plain {plain_s:.3f} s, ratio {search.cpu_s / plain_s:.0f}, "
        f"{search.peak_mb:.0f} MB, elapsed {search.elapsed_s:.0f} s"
    )
    if result["warning"]:
        print(f"    {result['warning']}")
    if failure := result["counterexample"]:
        steps = [failure["steps"][number - 1] for number in failure["conflicting_steps"]]
        sources = [source for step in steps for source in step["source"]]
        for line in dict.fromkeys("{file}:{line}  {code}".format(**each) for each in sources):
            print(f"    {line[:160]}")
    sys.stdout.flush()


def options() -> argparse.Namespace:
    """Parse the command line."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep and reuse the downloads")
    parser.add_argument(
        "--baseline", type=Path, metavar="CHECKOUT", help="wordpress.py: measure this checker too"
    )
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
