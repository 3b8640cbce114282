"""A deterministic asyncio event loop that runs inside a worker on virtual time.

Tasks, futures, timeouts, queues and locks are asyncio's own. Where a real loop would wait for I/O,
this one suspends the process. Each task that is about to send a command or is sleeping then appears
to the scheduler as a thread. As in real asyncio, a task that computes or makes a blocking call
holds up the whole loop. Real network and subprocess operations are rejected.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from functools import partial
from types import SimpleNamespace
from typing import Any

from greenlet import getcurrent

from locklab.engine.model.commands import (
    AWAITS_REPLY,
    LOST,
    RETURNED,
    Command,
    Ended,
    Lost,
    Pending,
    Reply,
    Waiting,
    to_ms,
)
from locklab.engine.model.errors import Crashed
from locklab.engine.redis import private_apis
from locklab.engine.runtime.patching import as_internal_error
from locklab.engine.runtime.process import IDLE, Process, Thread

#: The unpatched functions. `virtual_time` would patch them if they were module variables.
_ORIGINAL = SimpleNamespace(
    run_forever=asyncio.BaseEventLoop.run_forever,
    sleep=asyncio.sleep,
    as_completed=asyncio.as_completed,
)
#: Event loop methods with these prefixes are not simulated, apart from the exceptions below.
_IO_METHOD_PREFIXES = (
    "add_",
    "connect_",
    "create_",
    "get",
    "sendfile",
    "sock_",
    "start_tls",
    "subprocess_",
)
_NON_IO_METHODS = (
    "create_future",
    "create_task",
    "get_debug",
    "get_exception_handler",
    "get_task_factory",
)


class Task(asyncio.Task[Any]):
    """A task hashed by its creation number, so that sets of tasks iterate deterministically."""

    def __init__(self, number: int, coro: Any, **options: Any) -> None:
        self.number = number
        super().__init__(coro, **options)

    def __hash__(self) -> int:
        return self.number


class Loop(private_apis.EventLoop):
    """The event loop of a worker."""

    def __init__(self, process: Process) -> None:
        super().__init__()
        self.process = process
        self.tasks: list[Task] = []
        self._threads: dict[Any, Thread] = {}
        self.set_task_factory(self._new_task)

    def create_task(  # type: ignore[override]
        self, coro: Any, *, name: str | None = None, **options: Any
    ) -> Any:
        """Create a task with a reproducible name. asyncio's default uses a global counter."""
        return super().create_task(coro, name=name or f"Task-{len(self.tasks) + 1}", **options)

    def _new_task(self, _: Any, coro: Any, **options: Any) -> Task:
        self.tasks.append(Task(len(self.tasks) + 1, coro, loop=self, **options))
        return self.tasks[-1]

    def time(self) -> float:
        """Return the virtual time. The loop's own poll of an empty timer queue is not recorded."""
        if self.is_checking_empty_timer_queue():
            return self.process.now_ms / 1000
        return self.process.read_clock() / 1000

    def run_until_complete(self, future: Any) -> Any:
        """Run a main task, which the scheduler identifies with the calling thread."""
        future = asyncio.ensure_future(future, loop=self)
        self._threads[future] = getcurrent()
        return super().run_until_complete(future)

    def wait(self, seconds: float | None) -> None:
        """Suspend the loop until a task is runnable or a timer is due, in place of polling I/O."""
        if seconds == 0:
            self.process.sleep(0)
        else:
            self.process.idle(self.has_ready_callbacks, seconds)

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        """Add the error to the trace. asyncio's own log message would contain a memory address."""
        error = context.get("exception")
        self.process.note(context["message"] + (f": {error!r}" if error else ""))

    def thread(self) -> Thread:
        """Return the simulated thread for the running task or callback, creating it if needed."""
        task = asyncio.current_task(self)
        if task not in self._threads:
            self._threads[task] = self.process.add_thread(_describe_task(task), stack=getcurrent())
            if task is not None:
                task.add_done_callback(self._on_task_done)
        return self._threads[task]

    def _on_task_done(self, task: asyncio.Task[Any]) -> None:
        thread = self._threads[task]
        thread.pending = Ended(RETURNED)
        outcome = "was cancelled" if task.cancelled() else "has ended"
        if not task.cancelled() and (error := task.exception()):
            as_internal_error(error)  # fails the run if the error is a checker bug
            outcome = f"raised {type(error).__name__}: {error}"
        self.process.note(f"{thread.name} {outcome}")

    async def suspend(self, pending: Pending) -> Reply:
        """Suspend the running task on a command or a wait, while the other tasks continue."""
        self.process.ensure_running()
        thread, reply = self.thread(), self.create_future()
        thread.pending, thread.on_reply = pending, partial(self._deliver, thread, reply)
        try:
            return await reply
        except asyncio.CancelledError:
            if isinstance(pending, Command):  # its client drops the connection
                self.process.dropped = (*self.process.dropped, pending.session)
            raise
        finally:
            thread.pending, thread.on_reply = IDLE, None

    def _deliver(self, thread: Thread, future: asyncio.Future[Reply], reply: Reply) -> None:
        """Queue a reply for a task, which resumes when its event loop next runs."""
        thread.pending = Waiting(None, "waits for its event loop")
        if not self.is_closed():
            self.call_soon_threadsafe(_set_unless_done, future, reply)
        if self.is_running() and thread.stack.ready is None:
            self.process.note(f"{thread.name} cannot run: its loop is busy")

    async def shutdown_default_executor(self, timeout: float | None = None) -> None:
        """Shut the executor down synchronously, which is safe because all tasks have ended."""
        self.stop_executor()


def _set_unless_done(future: asyncio.Future[Reply], reply: Reply) -> None:
    if not future.done():
        future.set_result(reply)


def _unsupported_method(name: str) -> Callable[..., Any]:
    def refuse(self: Loop, *_: Any, **__: Any) -> Any:
        self.process.refuse(
            f"calls {name} of its event loop, which reaches outside of the simulation. Use the "
            "asynchronous Redis client me.aredis instead"
        )

    return refuse


for _name in vars(asyncio.AbstractEventLoop):
    if _name.startswith(_IO_METHOD_PREFIXES) and _name not in _NON_IO_METHODS:
        setattr(Loop, _name, _unsupported_method(_name))


def _describe_task(task: asyncio.Task[Any] | None) -> str:
    if task is None:
        return "is a callback"
    coro = task.get_coro()
    return f"is the task {getattr(coro, '__name__', type(coro).__name__)}"


async def ask(process: Process, command: Command) -> bytes | Lost:
    """Like `Process.ask`, for a task."""
    process.ensure_running()
    loop = _require_worker_loop(process, asyncio.get_running_loop())
    reply = await loop.suspend(command)
    if reply is LOST and command.read_timeout_ms:
        await loop.suspend(Waiting(command.read_timeout_ms, AWAITS_REPLY))
    assert isinstance(reply, bytes | Lost), "a command is answered with a reply"
    return reply


# -- Replacements for asyncio functions, installed by `virtual_time` -------------------------------


def run_forever(process: Process, loop: asyncio.AbstractEventLoop) -> None:
    worker_loop = _require_worker_loop(process, loop)
    try:
        _ORIGINAL.run_forever(worker_loop)
    except Crashed:
        for task in all_tasks(process, worker_loop):  # unwind the tasks while the loop still exists
            task.cancel()
        _ORIGINAL.run_forever(worker_loop)
        raise


def _require_worker_loop(process: Process, loop: asyncio.AbstractEventLoop) -> Loop:
    if not isinstance(loop, Loop):
        process.refuse(
            f"runs an event loop of another kind ({type(loop).__name__}), which waits in real "
            f"time. Use asyncio.run, or the loop of asyncio.new_event_loop()"
        )
    return loop


def new_event_loop(process: Process) -> Loop:
    return Loop(process)


def set_event_loop(process: Process, loop: Loop | None) -> None:
    process.loop = loop


def get_event_loop(process: Process) -> asyncio.AbstractEventLoop:
    if running := private_apis.running_loop():
        return running
    process.loop = process.loop or Loop(process)
    return process.loop


def all_tasks(process: Process, loop: Any = None) -> set[Task]:
    """Return the unfinished tasks, as a set whose iteration order is reproducible."""
    loop = loop or asyncio.get_running_loop()
    return {task for task in loop.tasks if not task.done()}


def as_completed(process: Process, awaitables: Iterable[Awaitable[Any]], **options: Any) -> Any:
    """Start the awaitables in the given order. asyncio uses set order, which varies by run."""
    tasks = [asyncio.ensure_future(awaitable) for awaitable in dict.fromkeys(awaitables)]
    return _ORIGINAL.as_completed(tasks, **options)


async def sleep(process: Process, delay: float, result: Any = None) -> Any:
    """Replace `asyncio.sleep` with a wait that appears in the trace and wakes only this task."""
    loop, ms = asyncio.get_running_loop(), to_ms(delay)
    if ms <= 0:
        return await _ORIGINAL.sleep(0, result)
    await loop.suspend(Waiting(ms, "sleeps"))  # type: ignore[attr-defined]
    return result
