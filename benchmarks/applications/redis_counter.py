"""Compares Lock Lab with frontrun on the same redis-py functions, in the same run.

    python benchmarks/applications/redis_counter.py [--keep FOLDER]

Two workers each increment a counter twice. Both tools stop at the first violation and have no bound
on preemptions. frontrun uses a private real server, whose CPU time is not counted, and also looks
for races on Python objects. Lock Lab simulates its server. Times are medians of three runs.
"""

from __future__ import annotations

import statistics
import sys

import measure

from locklab.programs.child_process import loopback_server
from locklab.servers.launcher import STARTED, running_in

REPEATS = 3


def main() -> None:
    with loopback_server() as probe:
        port = str(probe.getsockname()[1])
    with (
        measure.workspace("redis_counter") as folder,
        running_in(STARTED, folder, "--bind", "127.0.0.1", "--port", port),
    ):
        python = measure.virtual_environment(folder, "frontrun==0.7.0", "redis")
        tools = {"locklab": [sys.executable], "frontrun": [f"{folder}/venv/bin/frontrun", python]}
        for variant in ("get_then_set", "incr", "watch"):
            for tool, launcher in tools.items():
                command = [*launcher, "workload.py", tool, variant, port]
                runs = [measure.measure(command, folder) for _ in range(REPEATS)]
                search_s = statistics.median(run.result.pop("search_s") for run in runs)
                total_s = statistics.median(run.cpu_s for run in runs)
                print(
                    f"{variant:12}  {tool:8}  CPU: search {search_s:5.2f} s, "
                    f"process {total_s:5.2f} s  {runs[0].result}",
                    flush=True,
                )


if __name__ == "__main__":
    main()
