"""Start, signal and end the process of one worker. This needs a POSIX system."""

import contextlib
import io
import marshal
import os
import pickle
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from multiprocessing.connection import Connection
from pathlib import Path
from tempfile import TemporaryDirectory
from types import CodeType, FunctionType
from typing import Any

from locklab.engine.model.errors import LabkitError
from locklab.servers.real_run.messages import Job
from locklab.stores.server_process import reap_server, spawn_server, wait_for_log

#: How long a worker may take to start, or to get from one command to the next.
STEP_TIMEOUT_S = 30
#: The watchdog's shell uses the low file descriptors itself.
FIRST_FREE_DESCRIPTOR = 20


class WorkerProcess:
    """A running worker, as the runner sees it.

    Attributes:
        next_command: the command that the worker is waiting to send, or None if it has finished.
        is_stopped: whether it has received SIGSTOP, and no SIGCONT since.
    """

    def __init__(
        self, name: str, process: subprocess.Popen[bytes], channel: Connection, log: Path
    ) -> None:
        self.name = name
        self.channel = channel
        self.next_command: str | None = None
        self.has_taken_step = False
        self.is_stopped = False
        self._process = process
        self._log = log

    def receive(self, deadline: float) -> Any:
        """Wait for the worker's next message, until `deadline` on the monotonic clock."""
        # The watchdog inherits the socket, so the worker's exit does not close it.
        while time.monotonic() < deadline:
            has_exited = self._process.poll() is not None
            if self.channel.poll(0.05):
                return self.channel.recv()
            if has_exited:
                wait_for_log(self._process)
                output = self._log.read_text("utf-8", "replace").strip()
                raise LabkitError(
                    f"The process of worker {self.name} exited with code "
                    f"{self._process.returncode} before its function returned.\n{output}".strip()
                )
        raise LabkitError(
            f"Worker {self.name} neither sent a command nor returned within {STEP_TIMEOUT_S} "
            "seconds. Look for an endless loop, a long sleep or a command that blocks."
        )

    def stop(self) -> None:
        """Send SIGSTOP, and wait until the process has stopped."""
        self._process.send_signal(signal.SIGSTOP)
        os.waitpid(self._process.pid, os.WUNTRACED)
        self.is_stopped = True

    def resume(self) -> None:
        self._process.send_signal(signal.SIGCONT)
        self.is_stopped = False


def pickled(job: Job) -> bytes:
    """Pickle a job with its code, which another process cannot import from a notebook.

    Forking would need no pickle, but it is unsafe in a process with threads, such as a Jupyter
    kernel, and crashes in the system libraries of macOS.
    """
    import cloudpickle  # not available in the browser, which imports this module

    class Pickler(cloudpickle.Pickler):
        def reducer_override(self, value: Any) -> Any:
            if isinstance(value, CodeType):  # cloudpickle drops the file name, which errors need
                return marshal.loads, (marshal.dumps(value),)
            module = sys.modules.get(value.__module__) if isinstance(value, FunctionType) else None
            # A module that was not imported has no spec. %reset even deletes the attribute.
            if module and getattr(module, "__spec__", None) is None:
                cloudpickle.register_pickle_by_value(module)
            return super().reducer_override(value)

    file = io.BytesIO()
    try:
        Pickler(file).dump(job)
    except (pickle.PicklingError, TypeError, AttributeError, ValueError) as error:
        raise LabkitError(
            f"Worker {job.name} uses something that cannot be sent to another process: {error}. "
            "Create or define it inside the worker's function."
        ) from None
    return file.getvalue()


@contextlib.contextmanager
def started(name: str) -> Iterator[WorkerProcess]:
    """Start a process that waits for its job, and kill it when the block ends.

    It runs under the same watchdog as a server, so it also ends if this process is killed.
    """
    import fcntl  # not available on Windows

    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(TemporaryDirectory(prefix="labkit-")))
        ours, theirs = socket.socketpair()
        channel = stack.enter_context(Connection(ours.detach()))
        with theirs:
            descriptor = fcntl.fcntl(theirs, fcntl.F_DUPFD_CLOEXEC, FIRST_FREE_DESCRIPTOR)
        stack.callback(os.close, descriptor)
        process = spawn_server(
            [sys.executable, "-m", "locklab.servers.real_run.child", str(descriptor)],
            folder,
            pass_fds=[descriptor],
            env=os.environ | {"PYTHONPATH": os.pathsep.join(map(os.path.abspath, sys.path))},
        )
        stack.callback(reap_server, process)
        stack.callback(process.kill)  # SIGKILL also ends a stopped process
        yield WorkerProcess(name, process, channel, folder / "log")
