"""Runs a worker function as a simulated process that is suspended before every command.

The search drives a `Process` through four members: `start` runs it to its first command,
`pending_actions` shows what each thread wants to do next, `send` delivers a reply, and `close`
discards the run. Each thread is a greenlet, so worker code is ordinary blocking Python.

Threads switch only at commands, sleeps and waits. A thread that becomes runnable, for example
because a lock was released, runs once the current thread is suspended, lowest number first. Data
races in Python code between two such points are therefore not explored. An asyncio task that sends
a command or sleeps also counts as a thread; see `tasks`.
"""

import asyncio
import contextlib
import gc
import inspect
import random
import sys
import threading
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from types import FrameType
from typing import TYPE_CHECKING, Any, NoReturn, Protocol

from greenlet import getcurrent, greenlet

from locklab.engine.model.commands import (
    AWAITS_REPLY,
    LOST,
    RAISED,
    RETURNED,
    Command,
    Ended,
    Lost,
    Pending,
    Reply,
    Waiting,
    to_ms,
)
from locklab.engine.model.errors import (
    Crashed,
    LabkitBug,
    LabkitError,
    NotModelled,
    WorkerStuckInPython,
)
from locklab.engine.model.events import Event
from locklab.engine.model.log import Log
from locklab.engine.model.schedule import thread_name
from locklab.engine.redis import private_apis
from locklab.engine.runtime import watchdog
from locklab.engine.runtime.patching import raise_if_internal

if TYPE_CHECKING:
    from locklab.engine.runtime.handles import Me

#: The number of clock reads and zero-length sleeps allowed between two commands. Virtual time does
#: not advance between them, so a loop that waits for the clock would never end.
MAX_CLOCK_READS = 10_000
#: CPU seconds that a worker may use without sending a command.
BUSY_LOOP_LIMIT_S = 5.0
#: A crashed worker that keeps catching `Crashed` is abandoned after this many further commands.
MAX_COMMANDS_AFTER_CRASH = 100
#: The pending action of a task that is neither sleeping nor awaiting a reply.
IDLE = Waiting(None, "waits for a task")
#: The thread through which a Jupyter kernel sends all output to the notebook.
_KERNEL_OUTPUT_THREAD = "IOPub"


class ClockComparison(Protocol):
    """A comparison that a worker made with a clock reading."""

    def has_same_outcome_at(self, now_ms: int) -> bool: ...


class Thread(greenlet):
    """A simulated thread, or an asyncio task that the scheduler treats as one.

    Attributes:
        ready: while it waits for another thread, a function that returns whether it can continue.
        python_thread: its `threading.Thread`; None for the main thread and for tasks.
        stack: the greenlet that it runs on: itself or, for a task, the thread of its event loop.
        on_reply: while a task awaits a reply, the callback that delivers it.
        alarm_ms: while its event loop is idle, when the next timer is due.
    """

    def __init__(
        self,
        process: Process,
        number: int,
        work: Callable[[], Ended] | None = None,
        python_thread: threading.Thread | None = None,
        stack: Thread | None = None,
    ) -> None:
        super().__init__()
        self.process = process
        self.number = number
        self.python_thread = python_thread
        self.stack = stack or self
        self.ready: Callable[[], bool] | None = None if stack else lambda: True
        self.on_reply: Callable[[Reply], None] | None = None
        self.alarm_ms: int | None = None
        self._work = work
        # The running loop, the current task and the two async generator hooks.
        self._asyncio_state: tuple[Any, Any, Any] = (None, None, (None, None))
        self.pending = IDLE

    @property
    def pending(self) -> Pending:
        """The command that the thread is about to send, its current wait, or its outcome."""
        return self._pending

    @pending.setter
    def pending(self, pending: Pending) -> None:
        self._pending = pending
        self.process.ran.add(self.number)

    @property
    def has_ended(self) -> bool:
        return isinstance(self.pending, Ended)

    @property
    def daemon(self) -> bool:
        """Whether its process ends without waiting for it."""
        return self.stack is not self or bool(self.python_thread and self.python_thread.daemon)

    @property
    def name(self) -> str:
        return thread_name(self.process.name, self.number)

    def run(self, _: Reply) -> None:
        assert self._work is not None
        self.pending = self._work()

    def resume_with(self, method: Callable[[Any], Any], argument: Any) -> Any:
        """Resume the greenlet with `switch(reply)` or `throw(exception)` until it is suspended.

        asyncio tracks the running loop per OS thread, so that state is swapped for each greenlet.
        """
        self.ready = self.alarm_ms = None
        self.parent = getcurrent()
        caller_state = _swap_asyncio_state(self._asyncio_state)
        try:
            return method(argument)
        finally:
            self._asyncio_state = _swap_asyncio_state(caller_state)
            if self.process.after_step is not None:
                self.process.after_step()


def _swap_asyncio_state(state: tuple[Any, Any, Any]) -> tuple[Any, Any, Any]:
    """Replace asyncio's per-thread state, and return the previous state."""
    loop, task, hooks = state
    before = private_apis.running_loop(), private_apis.suspend_task(), sys.get_asyncgen_hooks()
    private_apis.set_running_loop(loop)
    private_apis.resume_task(task)
    sys.set_asyncgen_hooks(*hooks)
    return before


class Process:
    """One run of a worker: a function, or several functions that run as threads.

    Args:
        me: creates the handle that is passed to the worker function.

    Attributes:
        threads: the main thread, followed by the threads and tasks started since.
        ran: the numbers of the threads that ran during the last `send`.
        events: the events that they reported.
        outputs: the notes about what an external program produced meanwhile; see `Output`.
        clock_was_read: whether they read the clock.
        output, printed, log: the values for these fields of `Ended`.
        clock_tracker: the hook of the `clock_reads` reduction, if that is enabled for this run. It
            returns a reading that records its comparisons, or None if the exact time matters.
        comparisons: the comparisons of clock readings that the reduction recorded.
        pending_comparisons: how many readings still lack the comparison that it expects.
        used_exact_time: whether a reading may have been used for anything but a comparison.
        dropped: the connections that a client abandoned while awaiting a reply.
        loop: the worker's current event loop, as in `asyncio.set_event_loop`.
        interrupted: whether Ctrl-C was pressed, even if the worker caught the exception.
        stopped_by: a checker error raised during the run, even if the worker caught it.
        after_step: called outside the worker whenever one of its threads is suspended or ends.
        random: the worker's random generator, seeded from its name.
        me: the handle that is passed to the worker function.
        function: the function of the main thread.
    """

    def __init__(
        self,
        name: str,
        worker: Callable[[Any], Any] | Sequence[Callable[[Any], Any]],
        me: Callable[[Process], Any],
    ) -> None:
        self.name = name
        self.events: list[Event] = []
        self.outputs: list[Event] = []
        self.output: tuple[str, ...] = ()
        self.printed: tuple[str, ...] = ()
        self.log: Log | None = None
        self.ran: set[int] = set()
        self.dropped: tuple[str, ...] = ()
        self.loop: asyncio.AbstractEventLoop | None = None
        self.clock_was_read = self.used_exact_time = False
        self.comparisons: list[ClockComparison] = []
        self.pending_comparisons = 0
        self.clock_tracker: Callable[[Process, int, FrameType], float | None] | None = None
        self.interrupted = False
        self.stopped_by: Exception | None = None
        self.after_step: Callable[[], None] | None = None
        self.now_ms = 0
        self.random = random.Random(f"labkit {name}")
        self.function, *self._thread_functions = (
            worker if isinstance(worker, Sequence) else (worker,)
        )
        self._clock_reads = 0
        self._closed = False
        self._commands_after_crash = 0
        self.me = me(self)
        self.threads = [Thread(self, 1, self._run)]

    # -- Called by the scheduler -------------------------------------------------------------------

    @property
    def pending_actions(self) -> tuple[Pending, ...]:
        """What each thread is about to do."""
        return tuple(thread.pending for thread in self.threads)

    @property
    def clock_comparisons(self) -> tuple[ClockComparison, ...] | None:
        """The clock comparisons that the last step depended on; None if it used the exact time."""
        exact = self.used_exact_time or self.pending_comparisons or self.alarm_ms is not None
        return None if exact else tuple(self.comparisons)

    @property
    def alarm_ms(self) -> int | None:
        """When the next timer of an event loop is due."""
        alarms = (thread.alarm_ms for thread in self.threads if thread.alarm_ms is not None)
        return min(alarms, default=None)

    def start(self, now_ms: int) -> None:
        """Run to the first command."""
        self.send(None, now_ms)

    def send(self, reply: Reply, now_ms: int, thread: int = 1) -> None:
        """Deliver a reply to a thread, or end its wait, and run until all threads are suspended.

        Thread 0 means that an asyncio timer is due. A `Waiting` reply means that the command has
        blocked or its reply is delayed, so the thread stays suspended.
        """
        self.now_ms = now_ms
        self.events, self.outputs, self.ran = [], [], set()
        self.clock_was_read = self.used_exact_time = False
        self.comparisons, self.pending_comparisons = [], 0
        self._clock_reads = 0
        # A collection would run unrelated destructors inside the worker.
        with watchdog.guard(self.name, BUSY_LOOP_LIMIT_S), gc_disabled():
            if isinstance(reply, Waiting):
                self.threads[thread - 1].pending = reply
            elif thread:
                self._deliver(self.threads[thread - 1], reply)
            while runnable := [
                candidate for candidate in self.threads if candidate.ready and candidate.ready()
            ]:
                self._resume(runnable[0], True)
        if all(candidate.has_ended or candidate.daemon for candidate in self.threads):
            self._end_daemons()

    def close(self) -> None:
        """Discard the run. Its `finally` blocks execute, but their commands reach no server."""
        self._closed = True
        for thread in self.threads:
            if thread.stack is thread and not thread.dead:
                with contextlib.suppress(Crashed), watchdog.guard(self.name, BUSY_LOOP_LIMIT_S):
                    thread.resume_with(thread.throw, Crashed())

    def _deliver(self, thread: Thread, reply: Reply) -> None:
        if thread.on_reply is None:
            self._resume(thread, reply)
        else:
            thread.on_reply(reply)

    def _resume(self, thread: Thread, reply: Reply) -> None:
        error = thread.stack.resume_with(thread.stack.switch, reply) or self.stopped_by
        if self.interrupted:
            error = KeyboardInterrupt()
        if error is not None:
            self.close()
            raise error

    def _end_daemons(self) -> None:
        """Terminate the daemon threads and tasks that remain when the process exits."""
        if any(not thread.has_ended for thread in self.threads):
            self.close()
            for thread in self.threads:
                if not thread.has_ended:
                    thread.pending, thread.ready = Ended(RETURNED), None

    def _run(self) -> Ended:
        def work() -> Any:
            for function in self._thread_functions:
                threading.Thread(target=call, args=(function, self.me)).start()
            return call(self.function, self.me)

        ended = _run_to_outcome(work)
        return replace(ended, output=self.output, printed=self.printed, log=self.log)

    # -- Called by worker code, through `me`, its clients and the patched functions ----------------

    def ask(self, command: Command) -> bytes | Lost:
        """Suspend the calling thread until the scheduler delivers the reply to `command`."""
        reply = self._suspend(command)
        if reply is LOST and command.read_timeout_ms:
            self._suspend(Waiting(command.read_timeout_ms, AWAITS_REPLY))
        assert isinstance(reply, bytes | Lost), "a command is answered with a reply"
        return reply

    def sleep(self, seconds: float, why: str = "sleeps") -> None:
        if seconds < 0:
            raise ValueError("sleep length must be non-negative")
        ms = to_ms(seconds)
        if ms == 0:
            self._count_clock_read()
        else:
            self._suspend(Waiting(ms, why))

    def wait(self, ready: Callable[[], bool], seconds: float | None) -> bool:
        """Suspend until another thread makes `ready` true. Return False on timeout."""
        ms = None if seconds is None else to_ms(seconds)
        if ms is not None and ms <= 0:
            self._count_clock_read()
            return ready()
        thread = getcurrent()
        if isinstance(thread, Thread) and thread.process is self:
            thread.ready = ready
        suffix = " forever" if ms is None else ""
        return self._suspend(Waiting(ms, f"waits for a thread{suffix}")) is True

    def idle(self, ready: Callable[[], bool], seconds: float | None) -> None:
        """Suspend an event loop until it has work, leaving its tasks' pending actions unchanged."""
        self.ensure_running()
        thread = getcurrent()
        assert isinstance(thread, Thread)
        thread.alarm_ms = at_ms = None if seconds is None else self.now_ms + to_ms(seconds)
        thread.ready = lambda: ready() or (at_ms is not None and self.now_ms >= at_ms)
        self._yield_to_scheduler()

    def start_thread(self, python_thread: threading.Thread) -> None:
        """Register a new thread, which first runs when the calling thread is suspended."""
        if self._closed:
            raise Crashed
        self.add_thread(
            "starts", work=partial(self._run_thread, python_thread), python_thread=python_thread
        )

    def add_thread(self, description: str, **options: Any) -> Thread:
        self.threads.append(Thread(self, len(self.threads) + 1, **options))
        self.note(f"{self.threads[-1].name} {description}")
        return self.threads[-1]

    def _run_thread(self, python_thread: threading.Thread) -> Ended:
        outcome = _run_to_outcome(python_thread.run)
        if isinstance(outcome.error, SystemExit):
            outcome = Ended(RETURNED)
        name = self.thread_of(python_thread).name
        self.note(f"{name} has ended" if outcome.how == RETURNED else f"{name} {outcome}")
        return outcome

    def thread_of(self, python_thread: threading.Thread) -> Thread:
        """Return the simulated thread for a `threading.Thread`."""
        for thread in self.threads:
            if thread.python_thread is python_thread:
                return thread
        if python_thread.name == _KERNEL_OUTPUT_THREAD:
            self.refuse(
                "uses the notebook's input or output, as display(), input() and the debugger do. "
                "They are not available in a worker, because the checker runs it many times. "
                "Use print() instead: its output is shown with the steps"
            )
        self.refuse(f'uses the thread "{python_thread.name}", which it did not start')

    def read_clock(self) -> int:
        """Return the virtual time in ms, and record that this step depends on its exact value."""
        self.clock_was_read = self.used_exact_time = True
        self._count_clock_read()
        return self.now_ms

    def read_clock_seconds(self, zero_s: int, caller: FrameType) -> float:
        """Return the virtual time in seconds, applying the `clock_reads` reduction if enabled.

        Args:
            zero_s: this clock's value at virtual time 0.
            caller: the frame of the worker code that reads the clock.
        """
        reading = self.clock_tracker(self, zero_s, caller) if self.clock_tracker else None
        if reading is None:
            return zero_s + self.read_clock() / 1000
        self.clock_was_read = True
        self._count_clock_read()
        return reading

    def note(self, text: str, *, printed: bool = False) -> None:
        """Add a message to the trace, without identifying the calling thread."""
        if not self._closed:
            self.events.append(Event("note", (("text", text),), printed=printed))

    def event(self, name: str, **details: Any) -> None:
        if self._closed:
            return
        event = Event(name, tuple(details.items()), self._current_thread().number)
        try:
            hash(event)
        except TypeError:
            self._abort(
                LabkitError(
                    f"Worker {self.name} reported the event {name} with {details}, which contains "
                    "a value that cannot be hashed. Use numbers, strings or tuples of them."
                )
            )
        self.events.append(event)

    def refuse(self, action: str) -> NoReturn:
        """Abort the run because the worker attempted an action that is not simulated."""
        self._abort(NotModelled(f"Worker {self.name} {action}."))

    def _count_clock_read(self) -> None:
        self._clock_reads += 1
        if self._clock_reads > MAX_CLOCK_READS:
            self._abort(
                WorkerStuckInPython(
                    f"Worker {self.name} read the clock {MAX_CLOCK_READS:,} times without sending "
                    "a command. Virtual time does not advance while Python code runs, so a "
                    "busy-wait loop never ends. Call me.sleep(seconds) in the loop."
                )
            )

    def _abort(self, error: LabkitError) -> NoReturn:
        """Pass an error directly to the scheduler, so that worker code cannot catch it."""
        parent = getcurrent().parent
        assert parent is not None
        parent.switch(error)
        raise Crashed

    def _current_thread(self) -> Thread:
        """Return the thread or task that is running."""
        loop = private_apis.running_loop()
        if isinstance(loop, private_apis.EventLoop):
            task: Thread = loop.thread()
            return task
        thread = getcurrent()
        return thread if isinstance(thread, Thread) else self.threads[0]

    def _suspend(self, pending: Pending) -> Reply:
        self.ensure_running()
        thread = self._current_thread()
        thread.pending = pending
        reply = self._yield_to_scheduler()
        thread.pending = IDLE
        return reply

    def _yield_to_scheduler(self) -> Reply:
        """Switch to the scheduler, and return the reply with which it resumes this greenlet."""
        parent = getcurrent().parent
        assert parent is not None
        reply: Reply = parent.switch(None)
        return reply

    def ensure_running(self) -> None:
        """Raise an error if this process has been closed or the caller does not belong to it."""
        current = getattr(getcurrent(), "process", None)
        if current is not self and not self._closed:
            self._reject_foreign_caller(current)
        if self._closed:
            if current is not self:  # a destructor, such as that of redis-py's pipeline
                raise ConnectionError(f"this client is from an earlier run of worker {self.name}")
            self._commands_after_crash += 1
            if self._commands_after_crash > MAX_COMMANDS_AFTER_CRASH:
                self._abort(LabkitError(f"Worker {self.name} kept running after it crashed."))
            raise Crashed

    def _reject_foreign_caller(self, current: Process | None) -> NoReturn:
        """Report that code outside this worker has used one of its connections."""
        action = (
            f"uses a client (or a lock made with one) that belongs to worker {self.name}. Workers "
            "cannot share a client, so create the client and the lock inside the worker function"
        )
        if current is not None:
            current.refuse(action)
        raise LabkitError(f"Code outside the workers {action}.")


def call(function: Callable[[Me], Any], me: Me) -> Any:
    """Call a worker function and return its result, using an event loop if it is async."""
    try:
        value = function(me)
    except TypeError as error:
        # The call itself failed, so the worker has the wrong signature.
        if error.__traceback__ and error.__traceback__.tb_next is None:
            raise TypeError(str(error)) from None
        raise
    if not inspect.isawaitable(value) and inspect.isgenerator(value):
        if value.__name__ == "<genexpr>":
            return value
        raise LabkitError(
            f"{value.__name__} contains yield, which makes it a generator, so calling it does not "
            "run its body. Use return instead of yield."
        )
    return asyncio.run(value) if asyncio.iscoroutine(value) else value


def _run_to_outcome(work: Callable[[], Any]) -> Ended:
    """Run worker code and capture its return value or exception. Checker errors propagate."""
    try:
        return Ended(RETURNED, work())
    except LabkitError, LabkitBug, Crashed:
        raise
    except (Exception, SystemExit) as error:
        raise_if_internal(error)
        return Ended(RAISED, error=error, reason=f"{type(error).__name__}: {error}")


@contextlib.contextmanager
def gc_disabled() -> Iterator[None]:
    """Keep the garbage collector from running any finalizer inside the block."""
    enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if enabled:
            gc.enable()
