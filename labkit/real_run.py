"""Run a cell's workers as real processes, or show a recording where Valkey is missing."""

import re
from collections.abc import Mapping
from typing import Any

from labkit.recorded import LabelledOutput, run_or_replay
from locklab.engine.search.reply_tree import Worker
from locklab.servers.real_run.runner import run_processes


def run_for_real(
    worker: Worker | Mapping[str, Worker], schedule: str = "", **options: Any
) -> LabelledOutput:
    """Like `replay`, but each worker is a real process, and Redis is a real Valkey server.

    Args:
        schedule: the order of the workers' commands. `t` freezes the running workers with SIGSTOP
            until the leases expire, `f` kills the primary and promotes a replica, and `e` fills
            the server's memory. When the schedule ends, the remaining workers take turns.
        options: `workers`, `setup` and `check`, as for `replay`. With `fast_forward=False`, `t`
            waits for the whole TTL. `maxmemory_policy` applies to `e`.
    """
    return run_or_replay(
        lambda: run_processes(worker, schedule, **options),
        needs="valkey",
        name=_recording_name(worker, schedule, options),
        inputs=[worker, schedule, sorted(options.items())],
        notebook=getattr(worker, "__module__", "__main__"),
    )


def _recording_name(worker: object, schedule: str, options: Mapping[str, Any]) -> str:
    """Build a name such as real_buy_AAeBBBBAA_noeviction."""
    settings = [value for value in options.values() if isinstance(value, str)]
    parts = ["real", getattr(worker, "__name__", "workers"), str(schedule), *settings]
    return "_".join(re.sub(r"\W", "", part) for part in parts if part)[:100]
