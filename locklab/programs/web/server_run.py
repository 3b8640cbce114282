"""One run of an application's server, and what the thread that handles a request is waiting for.

A server is never simply asleep or awake: uvicorn ticks ten times a second, runserver polls its
socket, and gunicorn's master watches its workers. So the place where each thread waits is recorded
while the server is idle, just before the request. A thread that waits anywhere else is working for
the request. An event loop always waits in the same place, so it is told apart by its timer.
"""

import contextlib
import math
import re
from collections.abc import Sequence

from locklab.engine.isolation.endpoints import Endpoint
from locklab.engine.model.formatting import strip_terminal_codes
from locklab.engine.model.log import SERVER_OUTPUT
from locklab.programs.determinism import clock
from locklab.programs.determinism.clock import Wait
from locklab.programs.determinism.seeding import RandomSource
from locklab.programs.printed_output import log_lines
from locklab.programs.produced import Produced
from locklab.programs.program_run import ProgramRun
from locklab.programs.web.exchange import Exchange
from locklab.programs.web.server_process import ServerProcess
from locklab.programs.web.session_files import SessionCopies
from locklab.programs.web.syntax import Request
from locklab.programs.web.threads import Thread

_ROUNDING_MS = 1.5  # event loops round their timeouts to whole milliseconds
#: The lines of an access log only repeat the response, and ports differ in every run.
_ABOUT_CONNECTION = re.compile(r'^\[[^]]*\] 127\.0\.0\.1:\d+ | HTTP/1\.[01]"')
#: A server prints this once, so only one of its runs would have it.
_PHP_BANNER = re.compile(r"\[[^]]*\] PHP \S+ Development Server \(.*\) started")


class ServerRun(ProgramRun):
    """The requests of one run, and their effect on the server. See `ProgramRun` for the arguments.

    Attributes:
        exchange: the latest request, or None while the server is starting.
        max_suspended: see `Controller`.
        sessions: this run's copies of the session files.
    """

    process: ServerProcess
    _output_name = SERVER_OUTPUT
    max_suspended = 12  # servers are large, and more of them save hardly any starts

    def __init__(
        self, process: ServerProcess, now_ms: int = 0, randomness: RandomSource | None = None
    ) -> None:
        self.exchange: Exchange | None = None
        self.sessions = SessionCopies()
        self._printed: list[str] = []
        self._idle_sites: dict[tuple[int, str, str], float] = {}  # with their timeouts
        self._supervisors: set[int] = set()  # such as gunicorn's master, or npm
        self._idle_period_ms = self._idle_timer_ms = math.inf
        super().__init__(process, now_ms, randomness)
        self.command = process.app.text

    def send_request(self, request: Request, endpoint: Endpoint, idle: Sequence[Thread]) -> None:
        """Record the state of the idle server, and connect to it."""
        self._close_exchange()
        self.process.note_idle()
        self._supervisors = self.process.supervisors(endpoint)
        self._idle_sites = {
            site: thread.wait.ms if thread.wait.call else 0
            for thread in idle
            for site in thread.sites
        }
        if self.clock is not None:
            self._idle_period_ms = min(
                (loop.ms for loop in self.event_loops(idle)), default=math.inf
            )
            self._idle_timer_ms = self.clock.now_ms + self._idle_period_ms
        self.exchange = Exchange(request, endpoint)

    def settled_threads(self) -> list[Thread] | None:
        """Return the threads if nothing can happen until time passes or Lock Lab sends data."""
        return self.process.blocked_threads(self.has_pending_input)

    def working_waits(self, threads: Sequence[Thread]) -> list[Wait]:
        """Return the waits of the threads that are not idle, other than those of event loops."""
        return [
            thread.wait
            for thread in threads
            if thread.wait.kind != clock.EVENT_LOOP and self._has_moved(thread)
        ]

    def event_loops(self, threads: Sequence[Thread]) -> list[Wait]:
        """Return the waits of the loops that may run the application, the earliest timer first."""
        loops = [
            thread.wait
            for thread in threads
            if thread.wait.kind == clock.EVENT_LOOP
            and thread.pid not in self._supervisors
            and (thread.is_main or self._has_moved(thread))
        ]
        return sorted(loops, key=lambda wait: wait.ms)

    def background_threads(self, threads: Sequence[Thread]) -> list[Thread]:
        """Return the threads that may run the application, but do not belong to a supervisor."""
        return [thread for thread in threads if thread.pid not in self._supervisors]

    def _has_moved(self, thread: Thread) -> bool:
        idle_timeouts = [
            self._idle_sites[site] for site in thread.sites if site in self._idle_sites
        ]
        has_new_timer = math.inf in idle_timeouts and thread.wait.ms < math.inf
        is_idle = thread.is_parked or (idle_timeouts and not has_new_timer)
        return not is_idle and thread.pid not in self._supervisors

    def has_only_idle_timer(self, loop: Wait) -> bool:
        """Whether the loop's next timer is the one that the server also has when it is idle."""
        assert self.clock is not None
        if abs(loop.ms - self._idle_period_ms) <= _ROUNDING_MS:  # it has just been set again
            self._idle_timer_ms = self.clock.now_ms + loop.ms
        remaining_ms = self._idle_timer_ms - self.clock.now_ms
        return math.isinf(loop.ms) or abs(loop.ms - remaining_ms) <= _ROUNDING_MS

    def current_wait(self) -> Wait | None:
        """Return the call in which the server waits for a reply, or None if it is running."""
        if self.clock is None or (threads := self.process.blocked_threads()) is None:
            return None
        waits = [wait for wait in self.working_waits(threads) if wait.kind != clock.SLEEP]
        polls = [wait for wait in waits if wait.kind == clock.POLL]
        loop = next(iter(self.event_loops(threads)), None)
        if polls or loop is None:
            return [*polls, *waits, threads[0].wait._replace(call=None, ms=math.inf)][0]
        return loop._replace(ms=math.inf) if self.has_only_idle_timer(loop) else loop

    def waiting_pid(self) -> int:
        """Return the process that waits for a reply, which a supervisor may have forked."""
        wait, threads = self.current_wait(), self.process.blocked_threads() or []
        pids = {thread.wait.pid: thread.pid for thread in threads}
        return pids.get(wait.pid, self.pid) if wait else self.pid

    def _record(self, batch: list[str]) -> None:
        batch = [line for line in batch if not _PHP_BANNER.fullmatch(line)]
        super()._record(batch)
        self._printed += (line for line in batch if not _ABOUT_CONNECTION.search(line))

    def take_produced(self) -> Produced:
        """A server's result is its response, so what it prints is a log too."""
        printed, self._printed = map(strip_terminal_codes, self._printed), []
        produced, lines = super().take_produced(), log_lines(SERVER_OUTPUT, printed, self._own_pids)
        return produced._replace(logged=(*produced.logged, *lines))

    def _is_internal(self, path: str) -> bool:
        return path in self.sessions.paths or super()._is_internal(path)

    @property
    def _own_pids(self) -> list[int]:
        return self.process.pids

    def has_data_in_flight(self) -> bool:
        """Ignore our own data if the server is a lone PHP process.

        Lock Lab acts on such a server only when it sleeps or is idle, and a reply changes neither.
        The kernel may delay that reply's acknowledgement by 40 ms, which each sleep would cost.
        """
        if self.process.app.is_php and self.process.is_alone:
            return self._is_sending()
        return super().has_data_in_flight()

    @property
    def awaits_response(self) -> bool:
        """Whether the connection of the latest request is still open."""
        return self.exchange is not None and not self.exchange.is_closed

    def _wake_fds(self) -> list[int]:
        """The response, and the end of its connection, need not be found by polling."""
        return [self.exchange.fileno()] if self.exchange and self.awaits_response else []

    def _close_exchange(self) -> None:
        if self.exchange is not None:
            self.exchange.close()

    def terminate(self) -> None:
        if self._terminated:
            return
        with contextlib.ExitStack() as cleanup:
            cleanup.callback(self.sessions.close)
            cleanup.callback(self._close_exchange)
            super().terminate()
