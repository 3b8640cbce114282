"""Run a failed PHP answer again, to learn what the runs that decided the mark do not reveal."""

import contextlib
import json
import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from lockcourse.exercises.php_worker import PhpWorker, RunLog
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.timestamps import EPOCH_S, starting_at
from locklab.engine.model.trace import Trace
from locklab.programs.call_stacks import capture
from locklab.programs.isolation.reaper import run_folder
from locklab.programs.recorded_path import find_path
from locklab.programs.reply_tree import Node, repeat_step

_CATCH = re.compile(rb"\bcatch\s*\((?P<types>[\w\\|\s]+)(?P<variable>\$\w+)?(?P<end>\s*\)\s*\{)")


def recorded_runs(log: RunLog, trace: Trace | None) -> Iterator[tuple[str, Sequence[Node]]]:
    """Yield what each worker did in the trace, or before its first command if there is none."""
    for name, worker in sorted(log.workers.items()):
        trees = list(worker.reply_trees(name))
        if trace is not None and trace.steps:
            if path := find_path(trees, name, trace):
                yield name, path.nodes
        elif trees and trees[0].first.action:
            yield name, [trees[0].first]
            return


def step_lines(log: RunLog, trace: Trace) -> dict[int, int]:
    """Return the answer's innermost line for each step. This needs PHP's pcntl."""
    lines = {}
    numbers = [step.number for step in trace.steps]
    for name in filter(log.workers.__contains__, trace.worker_names):
        worker = log.workers[name]
        with contextlib.suppress(LabkitError, OSError):  # the mark is valid without the lines
            for number, stack in capture(worker, name, trace, numbers):
                if own := [frame.line for frame in stack if frame.file == worker.call["file"]]:
                    lines[number] = own[0]
    return lines


def caught_slips(log: RunLog, trace: Trace | None) -> Iterator[dict[str, Any]]:
    """Yield the driver's report of each error, such as a TypeError, that a catch block hid."""
    for name, nodes in recorded_runs(log, trace):
        reports = []
        start_s = trace.start_time_s if trace else EPOCH_S
        with contextlib.suppress(LabkitError, OSError), starting_at(start_s):
            reports = _caught(log.workers[name], name, nodes)
        yield from (report for report in reports if report["is_slip"])


def _caught(worker: PhpWorker, name: str, nodes: Sequence[Node]) -> list[dict[str, Any]]:
    """PHP has no hook for exceptions, so repeat the run with a copy whose catch blocks log them."""
    source, count = _CATCH.subn(_logging_catch, Path(worker.call["file"]).read_bytes())
    if not count:
        return []
    with run_folder() as folder:
        copy, log = folder.resolve() / Path(worker.call["file"]).name, folder / "caught.log"
        copy.write_bytes(source)
        log.touch()
        call = json.dumps({**worker.call, "file": str(copy), "caught_log": str(log)})
        arguments, environment = list(worker.arguments[1:]), {"LABKIT_CALL": call}
        with (
            worker.extra_run(name, nodes[0].now_ms, folder, arguments, environment) as process,
            contextlib.suppress(LabkitError),  # the run may depart from the recording
        ):
            for node in nodes:
                repeat_step(process, node)
        entries = log.read_text("utf-8").replace(f"{copy.parent}/", "")
        return [json.loads(entry) for entry in entries.splitlines()]


def _logging_catch(catch: re.Match[bytes]) -> bytes:
    variable = catch["variable"] or b"$labkitCaught"
    parts = catch["types"], variable, catch["end"], variable
    return rb"catch (%s %s%s \LockLab\Driver::logCaught(%s);" % parts
