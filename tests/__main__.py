"""`python3 lab.py test`: translate its flags into one parallel pytest run."""

import argparse
import os
import subprocess
import sys
from contextlib import suppress

from pytest import ExitCode

from tests import changes
from tests.requirements import ROOT

CORES = os.cpu_count() or 1
#: `loadfile` keeps the cells of a notebook, and the tests that share a server, in one process.
#: By default, it runs the files with the fewest tests last, and those are the slowest ones.
PARALLEL = ["-q", "--dist=loadfile", "--no-loadscope-reorder", "--maxprocesses=8"]
QUICK = [*PARALLEL, f"--numprocesses={CORES}", "--tier=default"]
#: More processes than cores, because many of these tests wait for a real server or a browser.
SLOW = [*PARALLEL, f"--numprocesses={CORES + 1}", "--tier=full"]
EVERYTHING = ["--nbval", "notebooks", "tests"]
FULL = [*SLOW, "--tier=default", *EVERYTHING]
SUITES = {
    "--fast": [*QUICK, "-m", "not server"],
    "--default": [*QUICK, *EVERYTHING],
    "--full": FULL,
    "--repeats": [*FULL, "--tier=repeats"],
    "--all": [*FULL, "--tier=repeats", "--tier=all"],
    "--full-only": SLOW,
}


def main(arguments: list[str]) -> int:
    """Expand `--changed` or the name of a suite, and pass all other arguments to pytest."""
    parser = argparse.ArgumentParser("lab.py test", add_help=False, allow_abbrev=False)
    parser.add_argument("--changed", metavar="REF")
    options, others = parser.parse_known_args(arguments or ["--default"])
    expanded = [word for given in others for word in SUITES.get(given, [given])]
    if options.changed is None:
        return run_pytest(expanded)
    try:
        selection = changes.select(changes.changed_paths(options.changed))
    except changes.GitError as error:
        parser.error(str(error))
    return run_selection(selection, expanded)


def run_selection(selection: changes.Selection, arguments: list[str]) -> int:
    """Run the default tier and, unless it fails, the selected groups' other tests."""
    print(selection, flush=True)
    first = run_pytest([*SUITES["--default"], *arguments])
    if first not in (ExitCode.OK, ExitCode.NO_TESTS_COLLECTED):  # `-k` may match in one run only
        return first
    others = [*SUITES["--full-only"], "--tier=repeats", *selection.arguments(), *arguments]
    second = run_pytest(others, LOCKLAB_PATTERNS=",".join(selection.patterns))
    return first if second == ExitCode.NO_TESTS_COLLECTED else second


def run_pytest(arguments: list[str], **variables: str) -> int:
    # Many container images turn the bytecode cache off. The tests start hundreds of interpreters,
    # and each would then compile the same libraries again.
    environment = os.environ | {"PYTHONDONTWRITEBYTECODE": ""} | variables
    return subprocess.call([sys.executable, "-m", "pytest", *arguments], cwd=ROOT, env=environment)


if __name__ == "__main__":
    # The checker and its programs wake each other for every command. Linux's batch policy, which
    # child processes inherit, saves context switches.
    with suppress(AttributeError, OSError):
        os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    sys.exit(main(sys.argv[1:]))
