"""`python3 lab.py test`: translate its flags into one parallel pytest run."""

import os
import subprocess
import sys

from tests.requirements import ROOT

#: One more process than cores, because many tests wait for a real server or a browser.
PROCESSES = min((os.cpu_count() or 1) + 1, 8)
#: `loadfile` keeps the cells of a notebook, and the tests that share a server, in one process.
#: By default, it runs the files with the fewest tests last, and those are the slowest ones.
PARALLEL = ["-q", f"--numprocesses={PROCESSES}", "--dist=loadfile", "--no-loadscope-reorder"]
EVERYTHING = [*PARALLEL, "--nbval", "notebooks", "tests"]
SUITES = {
    "--fast": [*PARALLEL, "--tier=default", "-m", "not server"],
    "--default": [*EVERYTHING, "--tier=default"],
    "--full": [*EVERYTHING, "--tier=default", "--tier=full"],
    "--all": [*EVERYTHING, "--tier=default", "--tier=full", "--tier=all"],
    "--full-only": [*PARALLEL, "--tier=full"],
}


def main(arguments: list[str]) -> int:
    """Expand the name of a suite, and pass all other arguments to pytest unchanged."""
    expanded = [word for given in arguments or ["--default"] for word in SUITES.get(given, [given])]
    # Many container images turn the bytecode cache off. The tests start hundreds of interpreters,
    # and each would then compile the same libraries again.
    environment = os.environ | {"PYTHONDONTWRITEBYTECODE": ""}
    return subprocess.call([sys.executable, "-m", "pytest", *expanded], cwd=ROOT, env=environment)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
