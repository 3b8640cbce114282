"""Capture the call stack behind each command of a trace, for PHP and Python programs.

Each worker runs again with its recorded replies and a hook from `stack_hooks`.
The runs of the search itself are never instrumented. While a command awaits its reply, the hook
is triggered with SIGURG, which applications rarely use and all other processes ignore.
"""

import contextlib
import json
import os
import re
import shlex
import signal
import time
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import groupby, pairwise
from pathlib import Path
from typing import Any, NamedTuple

from locklab.engine.model import shapes
from locklab.engine.model.commands import READ_STEP_DONE, Command, Waiting
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.timestamps import starting_at
from locklab.engine.model.trace import Trace
from locklab.engine.runtime import time_limit
from locklab.programs.controller import Controller
from locklab.programs.isolation.reaper import run_folder
from locklab.programs.isolation.shared_files import STACK_LOG
from locklab.programs.php.uncaught import WRAPPER
from locklab.programs.recorded_path import RecordedPath, find_path
from locklab.programs.reply_tree import Node, repeat_step
from locklab.programs.web.application import ROUTER
from locklab.programs.web.server_run import ServerRun
from locklab.programs.worker import ExternalWorker

_HOOKS = Path(__file__).with_name("stack_hooks")
_PHP = re.compile(r"php[\d.]*")
_OWN_SCRIPTS = str(WRAPPER), str(ROUTER)
_HOOK_TIMEOUT_S = 2.0
#: Cached or optimized code would lack the instructions that `php -e` adds.
_PHP_INI = """\
locklab.auto_prepend_file = ${auto_prepend_file}
auto_prepend_file = ${LABKIT_STACK_HOOK}
opcache.enable = 0
"""
#: For each protocol, a reply that lets the client's call return without an exception.
_EMPTY_REPLIES = {
    "redis": b"$-1\r\n",
    "http": b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n",
    "mysql": b"\x07\0\0\x01\0\0\0\x02\0\0\0",  # OK_Packet
    "postgresql": b"C\0\0\0\x0dUPDATE 0\0Z\0\0\0\x05I",  # CommandComplete, ReadyForQuery
}


class Frame(NamedTuple):
    """A line of source code."""

    file: str
    line: int
    approximate: bool = False


Stack = tuple[Frame, ...]  #: innermost frame first


class LoggedException(NamedTuple):
    """An exception's class and message, and where it was raised."""

    text: str
    stack: Stack


def capture(
    worker: ExternalWorker, name: str, trace: Trace, important: Sequence[int]
) -> Iterator[tuple[int, Stack]]:
    """Yield step numbers and their stacks. An `important` step gets its own run if necessary.

    Identical retries share such a run, because a worker may fail to acquire a lock many times.
    """
    path = find_path(worker.reply_trees(name), name, trace)
    if path is None or not path.steps:
        return
    missing = {number: node for node, number in path.steps.items() if number in important}
    with _instrumented(worker, name, trace, path) as run:
        for node, stack in run.sample_each():
            missing.pop(path.steps[node], None)
            yield path.steps[node], stack
    for _, retries in groupby(missing.values() if run.hooks else (), partial(_attempt, path)):
        nodes = list(retries)
        with _instrumented(worker, name, trace, path) as run:
            stack = run.sample_and_halt(nodes[0], worker.sql_protocol)
            yield from ((path.steps[node], stack) for node in nodes)


def _attempt(path: RecordedPath, node: Node) -> object:
    """Return a key that is equal for the same step in each round of a loop that sleeps."""
    sent: list[str] = []
    for earlier in path.nodes[path.nodes.index(node) :: -1]:
        if not (earlier.action and isinstance(earlier.action.pending, Command)):
            return sent
        sent.append(shapes.poll(earlier.action.pending))
    return node


def capture_exception(worker: ExternalWorker, name: str, trace: Trace) -> LoggedException | None:
    """Return the last exception that a Python program logs as an error after its first command."""
    if path := find_path(worker.reply_trees(name), name, trace):
        with _instrumented(worker, name, trace, path, LABKIT_STACK_EXCEPTIONS="1") as run:
            return run.last_exception()
    return None


@contextlib.contextmanager
def _instrumented(
    worker: ExternalWorker, name: str, trace: Trace, path: RecordedPath, **variables: str
) -> Iterator[_Run]:
    """Start a run with the hooks. The block ends early if the run departs from the recording."""
    time_limit.check()
    with run_folder() as folder, starting_at(trace.start_time_s):
        log = folder / STACK_LOG
        log.touch()
        (folder / "locklab.ini").write_text(_PHP_INI, "utf-8")
        python_path = filter(None, [str(_HOOKS), worker.environment.get("PYTHONPATH")])
        environment = {
            "LABKIT_STACK_LOG": str(log),
            "LABKIT_STACK_HOOK": str(_HOOKS / "prepend.php"),
            # An empty entry stands for PHP's default directory.
            "PHP_INI_SCAN_DIR": f"{os.environ.get('PHP_INI_SCAN_DIR', '')}:{folder}",
            "PYTHONPATH": os.pathsep.join(python_path),
            **variables,
        }
        # PHP reports the line of the instruction after the call, which may start the next
        # statement. With -e, the compiler ends every call with an instruction of its own.
        options = ["-e"] if _PHP.fullmatch(Path(worker.executable).name) else []
        arguments = [*options, *_keeping_hook(worker.arguments)]
        with (
            worker.extra_run(name, path.nodes[0].now_ms, folder, arguments, environment) as process,
            contextlib.suppress(LabkitError),
        ):
            yield _Run(process, path, log, extended_info=bool(options))


def _keeping_hook(command: Sequence[str]) -> Iterator[str]:
    """Yield the arguments, with the hook added wherever `env` or `sh -c` sets PYTHONPATH."""
    for previous, argument in pairwise(command):
        is_script = re.fullmatch(r"-\w*c", previous)
        hooks = shlex.quote(str(_HOOKS)) if is_script else _HOOKS
        yield f"PYTHONPATH={hooks}{os.pathsep}".join(re.split(r"\bPYTHONPATH=", argument))


class _Run:
    """An instrumented process. `hooks` has an entry for each interpreter that loaded a hook."""

    def __init__(
        self, controller: Controller, path: RecordedPath, log: Path, extended_info: bool
    ) -> None:
        self._controller, self._path, self._log = controller, path, log
        self._extended_info = extended_info
        self._lines_read = self._server_pid = 0
        self._blocks_in_c = False  # such a Python driver delays the hook until the reply
        self._exception: LoggedException | None = None
        self.hooks: list[dict[str, Any]] = []

    def sample_each(self) -> Iterator[tuple[Node, Stack]]:
        """Follow the path, and yield the stacks that can be taken without disturbing the run."""
        nodes = self._path.nodes
        unreturned: list[tuple[Node, bool]] = []  # one call can span steps, as a pipeline does
        repeat_step(self._controller, nodes[0])
        for node, following in pairwise(nodes):
            self._read_stack()
            if not self.hooks:
                return
            reply = following.reply
            succeeds = isinstance(reply, bytes) and not reply.startswith(b"-")
            if not (node in self._path.steps and succeeds and self._controller.is_resumable):
                unreturned.clear()
                repeat_step(self._controller, following)
                continue
            stack = self._signal()
            self._controller.wait_until_blocked()
            repeat_step(self._controller, following)
            stack = self._read_stack() if stack is None else stack
            if stack is None:
                unreturned.append((node, reply == READ_STEP_DONE))
                continue
            for sender, is_certain in [*unreturned, (node, True)]:
                yield sender, stack if is_certain else _approximate(stack)
            unreturned.clear()

    def sample_and_halt(self, node: Node, sql_protocol: str) -> Stack:
        """Take the stack of a command that fails or never returns.

        PHP drops a signal if the call throws. So the call gets an empty reply instead, and the hook
        halts the program before it can act on that.
        """
        for step in self._path.nodes[: self._path.nodes.index(node) + 1]:
            repeat_step(self._controller, step)
        self._read_stack()
        if not self._controller.is_resumable:
            return ()
        Path(f"{self._log}.halt").touch()
        if (stack := self._signal()) is not None:
            return stack
        connection = self._controller.awaited_connection
        if connection is not None:
            run = self._controller.run
            protocol = sql_protocol if connection in run.sql_connections else "redis"
            is_http = connection in run.http_connections
            connection.sendall(_EMPTY_REPLIES["http" if is_http else protocol])
        return self._await_stack() or ()

    def last_exception(self) -> LoggedException | None:
        """Follow the path, including any sleeps after its last command."""
        node, *later = self._path.nodes
        action = repeat_step(self._controller, node)
        self._read_stack()
        if not self.hooks:
            return None
        self._exception = None  # it preceded every reply, so no race has caused it
        for node in later:
            action = repeat_step(self._controller, node)
        while isinstance(action.pending, Waiting) and (children := list(node.recorded_children)):
            node = children[0]
            action = repeat_step(self._controller, node)
        self._read_stack()
        return self._exception

    def _signal(self) -> Stack | None:
        """Trigger the hook. Python usually answers at once, and PHP only after the reply."""
        run = self._controller.run
        run.files.wake()  # the hook appends to its log, which a suspended run may not open
        if isinstance(run, ServerRun):
            self._server_pid = run.waiting_pid()
            os.kill(self._server_pid, signal.SIGURG)
        else:
            os.killpg(run.pid, signal.SIGURG)
        if self.hooks[-1]["language"] == "php" or self._blocks_in_c:
            return None
        stack = self._await_stack()
        self._blocks_in_c = stack is None
        return stack

    def _await_stack(self) -> Stack | None:
        deadline = time.monotonic() + min(_HOOK_TIMEOUT_S, time_limit.left_s())
        while (stack := self._read_stack()) is None and time.monotonic() < deadline:
            time.sleep(0.002)
        return stack

    def _read_stack(self) -> Stack | None:
        """Consume the new log entries, and return the latest stack among them."""
        lines = self._log.read_text("utf-8").split("\n")[self._lines_read : -1]
        self._lines_read += len(lines)
        stack = None
        for entry in map(json.loads, filter(None, lines)):
            if "language" in entry:
                self.hooks.append(entry)
            elif "exception" in entry:
                frames = tuple(Frame(*frame) for frame in entry["frames"])
                self._exception = LoggedException(entry["exception"], frames)
            elif entry["pid"] == (self._server_pid or self.hooks[-1]["pid"]):
                stack = tuple(
                    Frame(*frame) for frame in entry["frames"] if frame[0] not in _OWN_SCRIPTS
                )
        if not stack:
            return stack
        is_parallel = any(node.action and node.action.parallel_reads for node in self._path.nodes)
        if len(self.hooks) > 1 or is_parallel or self._path.mistimed:
            return _approximate(stack)
        if self.hooks[0]["language"] == "php" and not self._extended_info:
            return _approximate(stack[:1]) + stack[1:]
        return stack


def _approximate(stack: Stack) -> Stack:
    return tuple(frame._replace(approximate=True) for frame in stack)
