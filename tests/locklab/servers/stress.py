"""Run workers as real threads against a real server, with no control over their interleaving.

This shows that worker functions run unchanged outside the simulation, and how rarely a stress test
hits a race that the checker finds in a few steps. A run cannot be replayed.
"""

import contextlib
import ctypes
import functools
import queue
import threading
import time
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass
from types import FrameType
from typing import Any, cast

from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff

from locklab.engine.model.commands import RAISED, RETURNED, STUCK, TIMED_OUT, Command, Ended, Lost
from locklab.engine.model.errors import Crashed
from locklab.engine.model.events import Event
from locklab.engine.program import Program, Setup, functions_of
from locklab.engine.runtime.handles import Lab, Me
from locklab.engine.runtime.process import Process, call
from locklab.engine.search.reply_tree import Worker
from locklab.servers.real_resources import RealResources
from locklab.servers.server import CLIENT_OPTIONS, RawConnection, Server

#: For each session, the replies to statements that were blocked and have now completed.
ReplyQueues = defaultdict[str, "queue.SimpleQueue[bytes]"]


@dataclass(frozen=True)
class Race:
    """The result of `race`: each worker's outcome (returned, raised or stuck), and the events."""

    ended: Mapping[str, Ended]
    events: tuple[tuple[float, str, Event], ...]  # (time in seconds, worker, event)

    def __str__(self) -> str:
        return "\n".join(f"{name} {ended}" for name, ended in self.ended.items())

    __repr__ = __str__


def race(
    server: Server,
    worker: Worker | Mapping[str, Worker],
    workers: str | None = None,
    *,
    setup: Setup | None = None,
    seconds_max: float = 10,
) -> Race:
    """Run the workers concurrently, one thread each.

    Args:
        server: a temporary server is flushed first, and your own must already be empty. The keys
            that the workers write are left in place.
        workers: one letter per worker, if `worker` is a single function. Defaults to "AB".
        seconds_max: a worker that takes longer is stopped and reported as stuck.
    """
    program = Program(worker, workers, setup, None)
    with contextlib.closing(RawConnection(server)) as connection:
        connection.clear()
        reply_queues: ReplyQueues = defaultdict(queue.SimpleQueue)
        resources = RealResources(
            lambda command: b"".join(connection.exchange(command.argvs, command.db)),
            lambda session, reply: reply_queues[session].put(reply),
        )
        set_dialect = connection.require_dialect
        if setup is not None:
            setup(
                Lab(
                    resources.execute_nonblocking,
                    0,
                    resources.declared,
                    resources.declare,
                    set_dialect,
                )
            )
    barrier = threading.Barrier(len(program.workers))
    threads = [
        _WorkerThread(name, function, barrier, server, resources, reply_queues)
        for name, function in program.workers.items()
    ]
    deadline = time.monotonic() + seconds_max
    try:
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join(max(0, deadline - time.monotonic()))
        ended = {thread.name: thread.ended for thread in threads}
    finally:
        for thread in threads:
            thread.stop()
        resources.close()
    if server.process is not None and server.process.poll() is not None:
        raise server.unavailable_error("it stopped during the race")
    events = [event for thread in threads for event in thread.events]
    return Race(ended, tuple(sorted(events, key=lambda event: event[0])))


class _WorkerThread(threading.Thread):
    """Runs one worker, and implements the `Process` methods that `Me` needs in real time."""

    def __init__(
        self,
        name: str,
        function: Worker,
        barrier: threading.Barrier,
        server: Server,
        resources: RealResources,
        reply_queues: ReplyQueues,
    ) -> None:
        super().__init__(name=name, daemon=True)
        self.ended = Ended(STUCK, reason="(it was still running when time was up)")
        self.events: list[tuple[float, str, Event]] = []
        self._function, *self._background_functions = functions_of(function)
        self._barrier = barrier
        self._resources = resources
        self._reply_queues = reply_queues
        self._me = RealMe(self, server, resources)

    def run(self) -> None:
        self._barrier.wait()
        try:
            for function in self._background_functions:
                threading.Thread(target=call, args=(function, self._me), daemon=True).start()
            self.ended = Ended(RETURNED, call(self._function, self._me))
        except BaseException as error:
            self.ended = Ended(RAISED, error=error, reason=f"{type(error).__name__}: {error}")
        self._resources.end(self.name, int(self.read_clock()))

    def ask(self, command: Command) -> bytes | Lost:
        """Execute a command for `me.shared`, blocking if needed. `me.redis` bypasses this."""
        reply = self._resources.execute(command, int(self.read_clock()))
        if isinstance(reply, bytes):
            return reply
        replies, seconds = self._reply_queues[command.session], reply.ms and reply.ms / 1000
        try:
            return replies.get(timeout=seconds)
        except queue.Empty:
            self._resources.expire(int(self.read_clock()) + 1)
            return (reply.timeout_reply or TIMED_OUT) if replies.empty() else replies.get()

    def stop(self) -> None:
        """Raise `Crashed` in the thread. This ends a busy loop at once, but not a sleep."""
        if self.is_alive():
            ctypes.pythonapi.PyThreadState_SetAsyncExc(
                ctypes.c_ulong(self.ident or 0), ctypes.py_object(Crashed)
            )

    def sleep(self, seconds: float, why: str = "sleeps") -> None:
        time.sleep(seconds)

    def read_clock(self) -> float:
        return time.monotonic() * 1000

    def read_clock_seconds(self, epoch_s: int, caller: FrameType) -> float:
        return epoch_s + time.monotonic()

    def event(self, name: str, **details: Any) -> None:
        self.events.append((time.monotonic(), self.name, Event(name, tuple(details.items()))))


class RealMe(Me):
    """The worker's `me` handle, with clients that connect to the real server."""

    def __init__(self, thread: _WorkerThread, server: Server, resources: RealResources) -> None:
        super().__init__(cast(Process, thread), resources.declared)
        self._server = server

    @functools.cached_property
    def redis(self) -> Any:
        return self._server.client(**CLIENT_OPTIONS)

    @functools.cached_property
    def aredis(self) -> Any:
        return self._server.client(asyncio=True, driver_info=None, retry=Retry(NoBackoff(), 0))

    def client(self, *, asyncio: bool = False, **settings: Any) -> Any:
        return self._server.client(asyncio=asyncio, **{"decode_responses": False, **settings})
