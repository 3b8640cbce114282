"""Compares Lock Lab with frontrun on the same redis-py functions, in the same run.

    python benchmarks/applications/redis_counter.py [--keep FOLDER]

Two workers each increment a counter twice. Both tools stop at the first violation and have no bound
on preemptions. frontrun uses a private real server, whose CPU time is not counted, and also looks
for races on Python objects. Lock Lab simulates its server. The output is the table for
docs/benchmarks.md, with the median CPU time of three searches, or of one that reaches its limit.
"""

import statistics
import sys
from pathlib import Path

import measure

from locklab.programs.child_process import loopback_server
from locklab.servers.launcher import STARTED, running_in

REPEATS = 3
FRONTRUN = "0.8.0"
#: Each variant's title, and whether it is correct.
VARIANTS = {
    "get_then_set": ("`GET`, then `SET`", False),
    "incr": ("`INCR`", True),
    "watch": ("`WATCH` and `MULTI`", True),
}


def search_time(command: list[str], folder: Path, holds: bool) -> str:
    """Return one cell of the table."""
    times = []
    for _ in range(REPEATS):
        result = measure.measure(command, folder).result
        if result["timed_out"]:
            return f"Reached the time limit, after {result['search_s']:.1f} s of CPU time"
        if result["holds"] != holds:
            sys.exit(f"{command} gave the wrong verdict: {result}")
        times.append(result["search_s"])
    return f"{statistics.median(times):.2f} s"


def main() -> None:
    with loopback_server() as probe:
        port = str(probe.getsockname()[1])
    with (
        measure.workspace("redis_counter") as folder,
        running_in(STARTED, folder, "--bind", "127.0.0.1", "--port", port),
    ):
        python = measure.virtual_environment(folder, f"frontrun=={FRONTRUN}", "redis")
        tools = {"locklab": [sys.executable], "frontrun": [f"{folder}/venv/bin/frontrun", python]}
        print(f"| Increment | Result | Lock Lab | frontrun {FRONTRUN} |\n|---|---|---|---|")
        for variant, (title, holds) in VARIANTS.items():
            cells = [title, "Passes" if holds else "Fails"]
            for tool, launcher in tools.items():
                command = [*launcher, "workload.py", tool, variant, port]
                cells.append(search_time(command, folder, holds))
            print(f"| {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main()
