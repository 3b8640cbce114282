"""`python3 lab.py test`: run pytest, in parallel if the run is a whole tier."""

import os
import subprocess
import sys
from contextlib import suppress

from tests.requirements import ROOT

CORES = os.cpu_count() or 1
PYTEST = ["-m", "pytest"]
#: `loadfile` keeps the cells of a notebook, and the tests that share a server, in one process.
#: By default, it runs the files with the fewest tests last, and those are the slowest ones.
PARALLEL = [*PYTEST, "-q", "--dist=loadfile", "--no-loadscope-reorder", "--maxprocesses=8"]
QUICK = [*PARALLEL, "--nbval", f"--numprocesses={CORES}"]
#: More processes than cores, because many of these tests wait for a real server or a browser.
SLOW = [*PARALLEL, "--nbval", f"--numprocesses={CORES + 1}"]
#: The stacks that apply to a whole process, and the tests that `--all` runs again on each of them.
OTHER_STACKS = {
    "Laravel 10 and Symfony 6.4, with the chapters' code": [
        *(*SLOW, "--all", "--php=trixie"),
        *("tests/notebooks", "tests/facts", "tests/lock_contract"),
    ],
    "Laravel 10 and Symfony 6.4, with the checklist's code on MySQL": [
        *(*SLOW, "--all", "--php=trixie", "tests/lockcourse/checklist/patterns", "-k"),
        "(laravel or symfony and not recommended) and not (postgresql or sqlite or mariadb)",
    ],
    "Laravel 10, with the sweeps under MariaDB's snapshot isolation": [
        *(*SLOW, "--all", "--php=trixie", "tests/lockcourse/checklist/patterns/test_scenarios.py"),
        *("-k", "no_work_is_lost and laravel and mariadb"),
    ],
    "MySQL instead of MariaDB": [*SLOW, "--all", "--on-mysql", "tests/locklab/stores"],
    "PGlite beside PostgreSQL": [
        *(*PYTEST, "-q", "--all", "-p", "tests.lockcourse.publish.browser.sql_plugin"),
        "tests/lockcourse/exercises",
    ],
    "a simulation of macOS": ["-m", "tests.project.as_on_macos", "-m", "tests"],
}


def main(arguments: list[str]) -> int:
    """Pass the arguments to pytest, where `tiers.py` defines `--full` and `--all`."""
    if not arguments:
        return run(QUICK)
    is_slow = "--full" in arguments or "--all" in arguments
    status = run([*(SLOW if is_slow else PYTEST), *arguments])
    if arguments == ["--all"]:
        for name, command in OTHER_STACKS.items():
            print(f"\nAgain, on {name}:", flush=True)
            status = run(command) or status
    return status


def run(arguments: list[str]) -> int:
    # Many container images turn the bytecode cache off. The tests start hundreds of interpreters,
    # and each would then compile the same libraries again.
    environment = os.environ | {"PYTHONDONTWRITEBYTECODE": ""}
    return subprocess.call([sys.executable, *arguments], cwd=ROOT, env=environment)


if __name__ == "__main__":
    # The checker and its programs wake each other for every command. Linux's batch policy, which
    # child processes inherit, saves context switches.
    with suppress(AttributeError, OSError):
        os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    sys.exit(main(sys.argv[1:]))
