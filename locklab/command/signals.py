"""Stop `locklab explore` cleanly on a termination signal or at its time limit.

Most code polls the time limit. Two fallbacks cover any phase that does not:

1. `strict_time_limit` interrupts it shortly after the limit, just as Ctrl-C would.
2. Python handles signals only between bytecodes, so one long call into C is deaf to all of them.
   `exit_if_unresponsive` lets the kernel end the process then.
"""

import contextlib
import faulthandler
import os
import signal
import threading
import time
from collections.abc import Callable, Iterator
from types import FrameType

from locklab.engine.runtime import interrupts, time_limit

#: `setitimer` rejects very large values, and treats zero as "cancel".
_TIMER_MIN_S, _TIMER_MAX_S = 1e-6, 1e8
#: How long the command may take to clean up and report after its limit. The shorter period is CPU
#: time, so that a busy machine does not cut a report short.
_GRACE_CPU_S, _GRACE_S = 3.0, 30.0
#: The CPU time that one call into C may use while it keeps all Python code from running.
_UNRESPONSIVE_CPU_S = 30.0
_POLL_INTERVAL_S = 0.25
_STDERR = 2


class _Alarm(KeyboardInterrupt):
    """Unwinds like Ctrl-C: `except Exception` lets it pass, and drivers cancel their query."""


@contextlib.contextmanager
def interrupt_on_termination() -> Iterator[None]:
    """Treat SIGTERM and SIGHUP like Ctrl-C, so that workers and servers are cleaned up."""
    signums = [signal.SIGTERM]
    if os.name == "posix" and signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:  # respect nohup
        signums.append(signal.SIGHUP)
    with contextlib.ExitStack() as stack:
        for signum in signums:
            stack.callback(signal.signal, signum, signal.signal(signum, _interrupt))
        yield


def _interrupt(signum: int, frame: FrameType | None) -> None:
    """Call the current SIGINT handler, which defers the signal while a worker starts or stops."""
    handler = signal.getsignal(signal.SIGINT)
    try:
        (handler if callable(handler) else signal.default_int_handler)(signum, frame)
    except KeyboardInterrupt:
        # When a terminal closes, the shell and the kernel each send SIGHUP. The second one must
        # not abort the cleanup.
        if os.name == "posix" and signum == signal.SIGHUP:
            signal.signal(signum, lambda *_: None)
        raise


@contextlib.contextmanager
def strict_time_limit(seconds: float | None) -> Iterator[threading.Event]:
    """Like `time_limit.within`, and interrupt the block after each grace period beyond the limit.

    Yields:
        An event that is set before the first such interrupt.

    Raises:
        OutOfTime: if the block does not handle that interrupt.
    """
    overdue = threading.Event()
    thread_id = threading.get_ident()

    def watch(finished: threading.Event) -> None:
        finished.wait(None if seconds is None else min(seconds, _TIMER_MAX_S))
        while not _finishes_in_grace_period(finished):
            overdue.set()
            signal.pthread_kill(thread_id, signal.SIGXCPU)

    try:
        with time_limit.within(seconds), contextlib.ExitStack() as stack:
            if threading.current_thread() is threading.main_thread():  # no other receives signals
                previous = signal.signal(signal.SIGXCPU, _interrupt)
                stack.callback(signal.signal, signal.SIGXCPU, previous)
                stack.enter_context(interrupts.sent_by_time_limit(overdue.is_set))
                stack.enter_context(_in_background(watch))
            yield overdue
    except KeyboardInterrupt:
        if overdue.is_set():
            raise time_limit.OutOfTime("Allow more time, or give the program less data.") from None
        raise


def _finishes_in_grace_period(finished: threading.Event) -> bool:
    cpu_deadline = time.process_time() + _GRACE_CPU_S
    deadline = time.monotonic() + _GRACE_S
    while not finished.wait(_POLL_INTERVAL_S):
        if time.process_time() > cpu_deadline or time.monotonic() > deadline:
            return False
    return True


@contextlib.contextmanager
def exit_if_unresponsive() -> Iterator[None]:
    """Print a traceback and die if no Python code can run, and so no signal can be handled.

    A thread keeps resetting a timer whose signal ends the process. Workers and servers have their
    own watchdogs, which then stop them.
    """
    if os.name != "posix" or signal.getsignal(signal.SIGPROF) != signal.SIG_DFL:  # as in a profiler
        yield
        return

    def postpone(finished: threading.Event) -> None:
        while not finished.wait(_POLL_INTERVAL_S):
            signal.setitimer(signal.ITIMER_PROF, _UNRESPONSIVE_CPU_S)

    faulthandler.register(signal.SIGPROF, _STDERR, chain=True)
    try:
        signal.setitimer(signal.ITIMER_PROF, _UNRESPONSIVE_CPU_S)
        with _in_background(postpone):
            yield
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
        faulthandler.unregister(signal.SIGPROF)


@contextlib.contextmanager
def _in_background(task: Callable[[threading.Event], None]) -> Iterator[None]:
    """Run a task in a thread. It must return once its event is set, at the end of the block."""
    finished = threading.Event()
    thread = threading.Thread(target=task, args=(finished,), daemon=True)
    try:
        thread.start()
        yield
    finally:
        finished.set()
        if thread.is_alive():
            thread.join()


@contextlib.contextmanager
def enforce_time_limit(unfinished: str) -> Iterator[None]:
    """Interrupt code that does not poll the time limit, such as a parser or a database driver.

    Raises:
        OutOfTime: with the message `unfinished`, when the current time limit is reached.
    """

    def expire(number: int, frame: FrameType | None) -> None:
        raise _Alarm

    time_limit.check(unfinished)
    if threading.current_thread() is not threading.main_thread():  # it cannot receive signals
        yield
        return
    seconds = min(max(time_limit.left_s(), _TIMER_MIN_S), _TIMER_MAX_S)
    try:
        with contextlib.ExitStack() as stack:
            stack.callback(
                signal.setitimer, signal.ITIMER_REAL, *signal.getitimer(signal.ITIMER_REAL)
            )
            stack.callback(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, expire))
            stack.callback(signal.setitimer, signal.ITIMER_REAL, 0)
            signal.setitimer(signal.ITIMER_REAL, seconds)
            yield
    except _Alarm:
        raise time_limit.OutOfTime(unfinished) from None
