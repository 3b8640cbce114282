"""Advance one process of an external program from one command to the next.

The controller serves the program's sockets until the program sends a command, sleeps or exits. It
then suspends the program, by withholding the reply or leaving it asleep, until the search resumes
it.

Socket I/O takes real time, so it runs in a separate greenlet, outside the worker's virtual time.
Each proxy call has a greenlet too, which stops at a command. The other connections are then served
until they are idle or have a command of their own, so a handshake cannot hide that two commands
overlap. `parallel_reads` decides what an overlap means for the verdict.
"""

from __future__ import annotations

import contextlib
import math
import signal
import socket
import time
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Protocol

from greenlet import getcurrent, greenlet

from locklab.engine.model.commands import (
    RAISED,
    RETURNED,
    Argv,
    Command,
    Ended,
    Lost,
    Pending,
    Reply,
    SendCommand,
    Waiting,
)
from locklab.engine.model.errors import (
    LabkitError,
    NondeterminismError,
    NotModelled,
    WorkerStuckInPython,
)
from locklab.engine.model.log import LogLine
from locklab.engine.model.response import Response
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.redis.versions import REDIS_7
from locklab.engine.runtime import time_limit
from locklab.programs.capture import time_limited
from locklab.programs.child_process import ChildProcess
from locklab.programs.determinism import clock
from locklab.programs.determinism.random_values import ValueMap
from locklab.programs.determinism.seeding import NameCollision
from locklab.programs.isolation import seccomp
from locklab.programs.markers import MarkerEvent, parse_events
from locklab.programs.proxies.http_proxy import HttpProxy, TimedOutInPause
from locklab.programs.proxies.parallel_reads import are_unrelated, is_read
from locklab.programs.proxies.redis_proxy import RedisProxy
from locklab.programs.proxies.sql_proxy import SqlProxy
from locklab.programs.web.threads import blocked_threads
from locklab.stores.sql_commands import extract_values, without_types

#: Seconds that a program may take from a reply to its next command.
COMMAND_TIMEOUT_S = 30.0
_SLOW_COMMAND_S = 10.0  # after this long, a time-limit message names the worker
_POLL_INTERVALS_S = 0.002, 0.1  # initial and maximum time between checks for a sleep
_BLOCK_TIMEOUT_S = 5.0  # how long a process may take to block after sending a command
_STABLE_WAIT_S = 0.003  # how long an unrecognized wait must last to count as blocked
_REAL_CLOCK_GRACE_S = 0.05  # how long an answer may take if threads cannot be inspected
_RESIDUAL_TIMER_MS = 5.0  # see `Controller._skip_if_due`

TWO_THREADS_MESSAGE = (
    "sleeps in two threads, which is not simulated. Run background work, such as a renewal, as a "
    "task or timer of an event loop. In Python, a worker function may use threads: "
    "explore(function, ...)"
)
_BUSY_MESSAGE = (
    "neither sleeps nor exits. Check for an infinite loop, and replace any long computation with "
    "a sleep"
)
_BLOCKED_MESSAGE = (
    "waits for something that is not simulated: a file, a thread, or another connection. Give "
    "that wait a timeout, or remove it from the code under test"
)
_SUBSCRIBER_MESSAGE = (
    "appears to wait for a Pub/Sub message, but only idle subscriptions are modelled. Check the "
    "message handler as a separate worker"
)
_ORPHAN_MESSAGE = (
    "has exited, but a child process is still running and may use Redis outside the schedule. "
    "Make the program wait for its child processes"
)
_CONCURRENT_MESSAGE = (
    "concurrently with a command on another connection (from a thread, a fork or an asynchronous "
    "call). That is modelled only if both are reads, or if they use different tables or keys "
    "outside a transaction. Send one after the other"
)
_CANONICAL_STUB_PORT = 18_080  # as many digits as a real port, for length-prefixed strings
_REDIS_ADDRESS_HINT = (
    ". Its address is in the environment: REDIS_URL, REDIS_HOST and REDIS_PORT, or REDIS_SOCKET"
)
_WRONG_PROTOCOL_MESSAGE = "is waiting for a MySQL handshake, but its database is PostgreSQL"
_SQL_ADDRESS_HINT = "; that of its database in DATABASE_URL, or DB_HOST, DB_PORT and so on"


class ConnectionProxy(Protocol):
    """The server side of one connection. `closed` is set when the client quits."""

    closed: bool

    def respond(self, data: bytes) -> bytes:
        """Process data from the client and return the bytes to send back."""

    def feed(self, data: bytes) -> None:
        """Buffer data that the client sent while an earlier command was pending."""


@dataclass(frozen=True, slots=True)
class Action:
    """What a program does between receiving a reply and being suspended again.

    Attributes:
        pending: its next command, a sleep, or its exit.
        events: the events that it printed, such as "labkit: enter".
        clock_read: whether it read its clock.
        subscriptions: its Pub/Sub subscriptions so far.
        output: the last few lines that it printed.
        logged: the lines that it appended to files or, as a server, printed.
        parallel_reads: the pairs of commands that it has just had pending together.
        doubt: something that it has done which rules out "holds", such as sending CLIENT LIST.
        result: the response of a server that has finished its request.
    """

    pending: Pending
    events: tuple[MarkerEvent, ...]
    clock_read: bool
    subscriptions: tuple[Argv, ...] = ()
    output: tuple[str, ...] = ()
    parallel_reads: tuple[tuple[Command, Command], ...] = ()
    doubt: Doubt | None = None
    result: Response | None = None
    logged: tuple[LogLine, ...] = ()

    @property
    def signature(self) -> tuple[Argv, ...]:
        """What a repeated run must reproduce: all events except notes, and the command or exit."""
        lines = [
            (name.encode(), *(str(value).encode() for _, value in details))
            for name, details in time_limited(self.events)
            if name != "note"
        ]
        if isinstance(self.pending, Command):
            is_sql = self.pending.statement is not None
            lines += map(without_types, self.pending.argvs) if is_sql else self.pending.argvs
        elif isinstance(self.pending, Ended):
            lines.append((self.pending.how.encode(), self.pending.reason.encode()))
        return tuple(lines)

    @property
    def values(self) -> tuple[Argv, ...]:
        """The signature without table and column names, which are never random."""
        if not isinstance(self.pending, Command) or self.pending.statement is None:
            return self.signature
        command_count = len(self.pending.argvs)
        return (*self.signature[:-command_count], *map(extract_values, self.pending.argvs))

    def canonicalized(self, value_map: ValueMap) -> Action:
        """Return a copy in which run-specific values are replaced by their canonical values."""
        events = tuple(
            (name, tuple((key, _canonical_text(value, value_map)) for key, value in details))
            for name, details in time_limited(self.events)
        )
        pending = self.pending
        if isinstance(pending, Command):
            pending = value_map.canonical_command(pending)
        elif isinstance(pending, Ended):
            pending = replace(pending, reason=_canonical_text(pending.reason, value_map))
        subscriptions = self.subscriptions and value_map.canonicalize(self.subscriptions)
        return replace(self, pending=pending, events=events, subscriptions=subscriptions)


def _canonical_text(value: Any, value_map: ValueMap) -> Any:
    if not isinstance(value, str):
        return value
    text = value_map.canonicalize(((value.encode("utf-8", "surrogateescape"),),))[0][0]
    return text.decode("utf-8", "surrogateescape")


class Controller:
    """Drives one run of a program.

    Args:
        name: the worker's name, such as "A".
        run: the process.
        value_map: translates this run's tokens, timestamps and process ID.
        reset_on_loss: whether a lost reply resets the connection instead of causing a timeout.
        make_sql_proxy: creates the proxy for a new SQL connection.
        http_timeouts: shared by all runs; see `_advance_clock_for_http`.
        may_stay_idle: whether the program may end without connecting, as a scheduler does that
            starts after its task was due.
        absolute_sleeps_ms: the lengths of the absolute sleeps in all runs; see `Clock.age_ms`.
    """

    def __init__(
        self,
        name: str,
        run: ChildProcess,
        value_map: ValueMap,
        reset_on_loss: bool,
        make_sql_proxy: Callable[[SendCommand, str], ConnectionProxy] | None = None,
        redis_version: str = REDIS_7,
        http_timeouts: set[tuple[str, int]] | None = None,
        may_stay_idle: bool = False,
        absolute_sleeps_ms: set[int] | None = None,
    ) -> None:
        self.name = name
        self._may_stay_idle = may_stay_idle
        self._http_timeouts = set() if http_timeouts is None else http_timeouts
        self._absolute_sleeps_ms = set() if absolute_sleeps_ms is None else absolute_sleeps_ms
        self.run = run
        self.value_map = value_map
        self._reset_on_loss = reset_on_loss
        self._now_ms = 0
        #: The time just before the event loop's next timer fires. A suspended command counts as
        #: sent after the pause, so its reply must be delivered before that timer.
        self._timer_ms: int | None = None
        self._timer_fired = False  # an event-loop timer may have just fired
        self._make_sql_proxy = make_sql_proxy
        self._proxies: dict[socket.socket, ConnectionProxy] = {}
        self._redis_version = redis_version
        self._scripts: dict[bytes, bytes] = {}
        self._connection_note = ""  # trace note about a second or later connection
        #: The commands that await their step, each with the proxy call that takes its reply.
        self._pending: dict[socket.socket, tuple[Command, greenlet]] = {}
        self._awaiting_handshake: set[socket.socket] = set()  # no data in either direction yet
        self._awaiting_reply: socket.socket | None = None
        self._unanswered: socket.socket | None = None  # the connection whose reply was dropped
        self._current_sleep: clock.Wait | None = None
        self._overtaken_by: dict[socket.socket, list[Command]] = {}
        self._parallel_reads: list[tuple[Command, Command]] = []
        for canonical, port in enumerate(run.http_ports.values(), _CANONICAL_STUB_PORT):
            value_map.bind(b"127.0.0.1:%d" % canonical, b"127.0.0.1:%d" % port)
        self._greenlet = greenlet(self._serve)

    def resume(self, reply: Reply, now_ms: int) -> Action:
        """Deliver a reply at virtual time `now_ms` and return the program's next action."""
        if self.run.clock is not None and now_ms < self._now_ms:
            # Steps that read no clock are shared with schedules in which they ran later.
            self.run.clock.now_ms = now_ms
        self._now_ms = now_ms
        self.run.unread_replies = 0
        self.run.files.logs.wake()
        awaits_http = self._awaiting_reply in self.run.http_connections and self._timer_ms is None
        if self.run.clock is not None and self._greenlet:
            self.run.clock.count_step()
        if self.run.clock is not None and awaits_http and isinstance(reply, bytes):
            self._advance_clock_for_http(self.run.clock)
        elif self.run.clock is not None and self._greenlet:  # the initial time was set at startup
            timer_ms = self._timer_ms if isinstance(reply, bytes) else None
            self._timer_fired = timer_ms is not None and timer_ms < now_ms
            self.run.clock.set(timer_ms if self._timer_fired and timer_ms is not None else now_ms)
        self._greenlet.parent = getcurrent()
        pending = self._greenlet.switch(reply)
        events = self._read_events()
        if self._connection_note:
            events.append(("note", (("text", f"{self.name} {self._connection_note}"),)))
            self._connection_note = ""
        clock_read = self.run.clock is not None and self.run.clock.was_read
        output = self.run.take_last_lines()
        action = Action(pending, tuple(events), clock_read, self._subscriptions, output)
        reads, self._parallel_reads = tuple(self._parallel_reads), []
        listed = any(proxy.listed_clients for proxy in self._redis_proxies)
        doubt = Doubt(Reason.CLIENT_LIST) if listed else None
        action = replace(action, parallel_reads=reads, doubt=doubt)
        return replace(action, logged=self.run.take_logged()).canonicalized(self.value_map)

    @property
    def title(self) -> str:
        return f"Worker {self.name}, {self.run.command}"

    @property
    def _redis_proxies(self) -> list[RedisProxy]:
        return [proxy for proxy in self._proxies.values() if isinstance(proxy, RedisProxy)]

    @property
    def _open_sql_proxies(self) -> list[SqlProxy]:
        return [
            proxy
            for connection, proxy in self._proxies.items()
            if isinstance(proxy, SqlProxy) and connection.fileno() >= 0
        ]

    @property
    def _subscriptions(self) -> tuple[Argv, ...]:
        return tuple(item for proxy in self._redis_proxies for item in proxy.subscriptions.history)

    @property
    def is_resumable(self) -> bool:
        """Whether the process is still suspended. Its sleep or timeout can end in real time."""
        if self._greenlet and self.run.policy.files.lost_private_file(self.run.files):
            return False
        if self._current_sleep is not None and self._current_sleep.has_elapsed():
            return False
        shortest_sleep_ms = min(self._absolute_sleeps_ms, default=math.inf)
        if self.run.clock is not None and self.run.clock.age_ms > shortest_sleep_ms / 2:
            return False  # it might skip its next sleep
        return self._awaiting_reply is None or self.run.awaits_reply(self._awaiting_reply)

    @property
    def may_have_timed_out(self) -> bool:
        """Whether the process runs on the real clock and left a reply unread in its last step.

        `is_resumable` cannot rule that out, because the timeout may fire right after the check.
        """
        return self.run.clock is None and self.run.unread_replies > 0

    @property
    def awaited_connection(self) -> socket.socket | None:
        """The connection on which the process is waiting for a reply."""
        return self._awaiting_reply

    def terminate(self) -> None:
        self.run.terminate()

    # -- serving connections ----------------------------------------------------------------------

    def _serve(self, _: Reply) -> Ended:
        """Pass incoming data to the proxies until the program exits. Runs in `_greenlet`."""
        while True:
            received = self._receive()
            if self._has_orphans(has_exited=isinstance(received, int)):
                raise NotModelled(self.report(_ORPHAN_MESSAGE))
            if isinstance(received, int):
                return self._exit_outcome(received)
            greenlet(self._respond).switch(*received)
            while self._pending:
                self._take_step()

    def _respond(self, connection: socket.socket, data: bytes) -> None:
        """Pass data to a proxy and send its response. Runs in a greenlet of its own."""
        self._unanswered = None
        proxy = self._proxy_for(connection)
        try:
            response = proxy.respond(data)
            if data or response:
                self._awaiting_handshake.discard(connection)
            else:
                self._awaiting_handshake.add(connection)
            self.run.send(connection, response)
            if proxy.closed:
                self.run.close(connection)
        except TimeoutError:
            self._drop_reply(connection)
        except ConnectionError:
            self.run.reset(connection)

    def _await_step(self, connection: socket.socket, command: Command) -> bytes | Lost:
        """Stop a proxy until `_take_step` has the reply to its command."""
        self._pending[connection] = command, getcurrent()
        reply: bytes | Lost = self._greenlet.switch()
        return reply

    def _serve_other_connections(self) -> bool:
        """Serve the connections that have no pending command. Return whether any needed it."""
        received = self.run.receive_now(self._pending)
        if received is None:
            return False
        deadline = time.monotonic() + COMMAND_TIMEOUT_S
        while received is not None:
            time_limit.check()
            if time.monotonic() > deadline:
                raise NotModelled(self.report(f"keeps sending data {_CONCURRENT_MESSAGE}"))
            greenlet(self._respond).switch(*received)
            received = self._await_more_input()
        return True

    def _await_more_input(self) -> tuple[socket.socket, bytes] | None:
        """Return the next input of another connection, or None once all threads are blocked."""
        run = self.run
        deadline = time.monotonic() + (_BLOCK_TIMEOUT_S if run.clock else _REAL_CLOCK_GRACE_S)
        while True:
            is_over = time.monotonic() > deadline or (
                run.clock is not None
                and blocked_threads(clock.session_members(run.pid), run.has_data_in_flight)
                is not None
            )
            if (received := run.receive_now(self._pending)) is not None or is_over:
                return received
            time.sleep(_POLL_INTERVALS_S[0])

    def _has_orphans(self, has_exited: bool) -> bool:
        return self.run.has_active_descendants() if has_exited else self.run.has_survivors()

    def _receive(self) -> tuple[socket.socket, bytes] | int:
        """Return the next input or the exit code, reporting any sleeps to the search."""
        interval_s, max_interval_s = _POLL_INTERVALS_S
        silent_s, previous_wait = 0.0, None
        while silent_s < COMMAND_TIMEOUT_S:
            time_limit.check(self._time_limit_message(silent_s))
            received = self.run.receive(interval_s, self.wait_until_blocked)
            self._check_limits()
            if received is not None:
                return received
            wait = self.run.current_wait()
            if self._unanswered is not None and wait == previous_wait and _is_endless(wait):
                break
            if wait is not None and self._is_sleep(wait, previous_wait):
                if clock.other_thread_sleeps(self.run.pid):
                    raise NotModelled(self.report(TWO_THREADS_MESSAGE))
                self._pass_time(wait)
                silent_s, interval_s, previous_wait = 0.0, _POLL_INTERVALS_S[0], None
            else:
                self._reject_known_hangs(silent_s if wait is not None else 0.0)
                silent_s, previous_wait = silent_s + interval_s, wait
                interval_s = min(2 * interval_s, max_interval_s)
        if self._unanswered is not None:  # the client has no timeout, so make its read fail
            self.run.reset(self._unanswered)
            self._unanswered = None
            return self._receive()
        diagnosis = _BUSY_MESSAGE if previous_wait is None else _BLOCKED_MESSAGE
        raise WorkerStuckInPython(
            self.report(
                f"has not sent a command to Redis for {COMMAND_TIMEOUT_S:g} s, and {diagnosis}"
            )
        )

    def _check_limits(self) -> None:
        """Raise an error after a name collision, a blocked connection or too much output."""
        if self.run.files.collided and self.run.randomness is not None:
            self.terminate()
            raise NameCollision
        if reason := self.run.stop_reason:
            raise NotModelled(self.report(reason))

    def _time_limit_message(self, silent_s: float) -> str:
        """Name the worker only if it may be stuck, since time mostly runs out during a start-up."""
        if silent_s <= _SLOW_COMMAND_S:
            return ""
        return f"{self.title}, had been running for {silent_s:.0f} s without sending a command"

    def _is_sleep(self, wait: clock.Wait, previous_wait: clock.Wait | None) -> bool:
        """Return whether only the passing of time can end this wait.

        An event loop must be completely idle: it could be waiting for its thread pool, or a command
        that it has sent could still be in flight.
        """
        if wait.kind == clock.EVENT_LOOP:
            return wait == previous_wait and not math.isinf(wait.ms) and self.run.is_idle()
        return wait.kind == clock.SLEEP and not wait.is_short

    def _pass_time(self, wait: clock.Wait) -> None:
        """Report a sleep to the search, and wake the program when the search resumes it."""
        if not self._skip_if_due(wait):
            self._current_sleep = wait
            self._sleep(wait)
            self._current_sleep = None
        clock.end_wait(wait)

    def _skip_if_due(self, wait: clock.Wait) -> bool:
        """Return whether a wait should end at once, and advance the clock past it if needed.

        After a sleep or a delayed reply, an event loop may wait a few more milliseconds, because of
        rounding or because the same timer is still set. That is not a new sleep.
        """
        timer_fired, self._timer_fired = self._timer_fired, False
        if (
            not timer_fired
            or wait.kind != clock.EVENT_LOOP
            or self.run.clock is None
            or wait.ms > _RESIDUAL_TIMER_MS
        ):
            return wait.ms < 1
        self.run.clock.set(self.run.clock.now_ms + math.ceil(wait.ms))
        return True

    def _reject_known_hangs(self, waited_s: float) -> None:
        """Fail early if the program hangs on a subscription, a wrong SQL protocol or jemalloc."""
        if waited_s > _BLOCK_TIMEOUT_S and self._subscriptions:
            raise NotModelled(self.report(_SUBSCRIBER_MESSAGE))
        if self._awaiting_handshake and waited_s > _BLOCK_TIMEOUT_S:
            raise NotModelled(self.report(_WRONG_PROTOCOL_MESSAGE))
        if any("libfaketime: Unexpected recursive calls" in line for line in self.run.last_lines):
            raise NotModelled(
                self.report(
                    "uses jemalloc, or starts a program that does, such as redis-cli. Its clock "
                    "cannot be simulated, so use the real clock: --real-time, or real_time=True"
                )
            )

    def _sleep(self, wait: clock.Wait) -> None:
        """Suspend for as much virtual time as the first run slept at this point.

        With a random duration, this run may have asked for more. An event loop would notice that
        and sleep again, so its clock is advanced by the full amount.
        """
        assert self.run.clock is not None
        ms = math.ceil(wait.ms - 1e-6)
        if wait.is_absolute:
            self._absolute_sleeps_ms.add(ms)
        until_ms = self._now_ms + ms
        self._suspend(Waiting(ms, "sleeps"))
        self._timer_fired = True
        if wait.kind == clock.EVENT_LOOP and self._now_ms < until_ms:
            self.run.clock.set(until_ms)

    def _proxy_for(self, connection: socket.socket) -> ConnectionProxy:
        if connection in self._proxies:
            return self._proxies[connection]
        session = f"{self.name}{len(self._proxies) + 1}"
        ask = partial(self._await_step, connection)
        if variable := self.run.http_connections.get(connection):
            stub = self.run.http[variable]
            self._proxies[connection] = HttpProxy(ask, session, variable, stub)
        else:
            is_sql = connection in self.run.sql_connections
            same_store = [
                other
                for other in self._proxies.keys() - self.run.http_connections
                if (other in self.run.sql_connections) == is_sql
            ]
            if same_store:
                any_open = any(other.fileno() >= 0 for other in same_store)
                self._connection_note = "opens another connection" if any_open else "connects again"
            if is_sql and self._make_sql_proxy is not None:
                self._proxies[connection] = self._make_sql_proxy(ask, session)
            else:
                self._proxies[connection] = RedisProxy(
                    ask, session, self._scripts, self._redis_version
                )
        return self._proxies[connection]

    def _take_step(self) -> None:
        """Suspend until the search executes one pending command, and pass on the reply.

        The oldest connection goes first, unless the client has quit another one. Even a sequential
        program does not wait for the rollback after a disconnect, so that is no overlap.
        """
        wait = self.wait_until_blocked()
        if self._serve_other_connections():
            wait = self.wait_until_blocked()
        waiting = [each for each in self._proxies if each in self._pending]
        connection = next((each for each in waiting if self._proxies[each].closed), waiting[0])
        command, proxy_call = self._pending[connection]
        if wait is not None and wait.kind == clock.EVENT_LOOP:
            # Include any commands that the event loop has pipelined behind this one.
            self._proxies[connection].feed(self.run.read_available(connection))
        to_redis = command.store == "redis"  # any other lost reply breaks the connection
        if wait is not None and not math.isinf(wait.ms) and not self._reset_on_loss and to_redis:
            command = replace(command, read_timeout_ms=math.ceil(wait.ms))
        self._timer_fired, self._timer_ms = False, None
        if self.run.clock is not None and wait is not None and wait.kind == clock.EVENT_LOOP:
            has_timer = not math.isinf(wait.ms)
            self._timer_ms = self.run.clock.now_ms + int(wait.ms) - 1 if has_timer else None
        self._check_overlap(command, connection)
        self._awaiting_reply = connection
        reply = self._suspend(command)
        self._awaiting_reply = None
        self._serve_other_connections()  # on the real clock, the program may have sent more since
        del self._pending[connection]
        for other in self._pending:
            if not (self._proxies[connection].closed or self._proxies[other].closed):
                self._overtaken_by.setdefault(other, []).append(command)
        proxy_call.switch(
            self.value_map.translate_reply(reply) if isinstance(reply, bytes) else reply
        )

    def _advance_clock_for_http(self, virtual: clock.Clock) -> None:
        """Let a pause end before an HTTP response, unless the client would time out.

        A suspended request counts as sent after the pause, but libcurl measures its timeout on
        the clock. Waking the client shows whether it gives up. If so, the run is repeated, and
        the program notices the pause only at its next step.
        """
        connection, pause_ms = self._awaiting_reply, self._now_ms - virtual.now_ms
        assert connection is not None
        proxy = self._proxies[connection]
        assert isinstance(proxy, HttpProxy)
        if (proxy.session, pause_ms) in self._http_timeouts:
            return
        virtual.set(self._now_ms)
        if pause_ms <= 0:
            return
        deadline = time.monotonic() + _BLOCK_TIMEOUT_S
        with contextlib.suppress(ConnectionError):
            connection.sendall(proxy.take_first_byte())
            while self.run.awaits_reply(connection):
                if (self.run.current_wait() and self.run.is_idle()) or time.monotonic() > deadline:
                    return
                time.sleep(_POLL_INTERVALS_S[0])
        self._http_timeouts.add((proxy.session, pause_ms))
        self.terminate()
        raise TimedOutInPause

    def _check_overlap(self, command: Command, connection: socket.socket) -> None:
        """Examine the commands that ran while this one was waiting.

        Writes may not overlap during a transaction. One could block on the program's own lock, and
        the connection that would release it is not served until then.
        """
        canonical = self.value_map.canonical_command
        in_transaction = any(proxy.in_transaction for proxy in self._open_sql_proxies)
        for earlier in self._overtaken_by.pop(connection, ()):
            only_reads = is_read(earlier) and is_read(command)
            if not only_reads and (in_transaction or not are_unrelated(earlier, command)):
                raise NotModelled(self.report(f'sends "{command}" {_CONCURRENT_MESSAGE}'))
            self._parallel_reads.append((canonical(earlier), canonical(command)))

    def wait_until_blocked(self) -> clock.Wait | None:
        """Wait for the process to block, and return the call, or None if it is unknown.

        An unrecognized call counts only if it persists, because threads often block on each other
        briefly. A call that only waits for the sandbox never counts, however long that takes.
        """
        since = time.monotonic()
        deadline, previous_wait = since + _BLOCK_TIMEOUT_S, None
        while (
            self.run.clock is not None
            and self.run.is_running
            and (now := time.monotonic()) < deadline
        ):
            wait = self.run.current_wait()
            if wait is not None and wait.other_syscall in seccomp.BRIEF_SYSCALLS:
                wait = None
            if wait != previous_wait:
                since, previous_wait = now, wait
            busy = wait is not None and wait.kind == clock.EVENT_LOOP and clock.is_busy(wait.pid)
            if wait is not None and not busy and (wait.call or now - since > _STABLE_WAIT_S):
                return wait
            time.sleep(0.0002)
        return None

    def _drop_reply(self, connection: socket.socket) -> None:
        """Simulate a lost reply: trigger the client's timeout, or else reset the connection."""
        if self.run.clock is None and not self._reset_on_loss:
            self._unanswered = connection
            if self._overtaken_by and not self.run.awaits_reply(connection):
                self._overtaken_by = {}  # it has already timed out, so its retry is not concurrent
            return
        wait = None if self._reset_on_loss else self.wait_until_blocked()
        if wait is None or wait.call is None or math.isinf(wait.ms):
            self.run.reset(connection)
        else:
            clock.end_wait(wait)
            self._unanswered = connection  # if that was an unrelated timer, it still waits

    def _suspend(self, pending: Pending) -> Reply:
        reply: Reply = self._greenlet.parent.switch(pending)
        return reply

    # -- exit status, events and error reports ----------------------------------------------------

    def _exit_outcome(self, code: int) -> Ended:
        exit_code = str(code) if code >= 0 else signal.Signals(-code).name
        error = self.run.error
        if not self._proxies and (code or not self._may_stay_idle):
            reason = f"{exit_code}, {error}" if error else exit_code
            outcome = f"has failed (exit code {reason})" if code else "has ended"
            suggest_address = not code or any(
                "refused" in line.lower() for line in self.run.last_lines
            )
            address = _REDIS_ADDRESS_HINT + _SQL_ADDRESS_HINT * (self._make_sql_proxy is not None)
            if not code and self.run.policy.files.shared():
                raise NondeterminismError(self.report("has ended without sending a command"))
            raise LabkitError(
                self.report(
                    f"{outcome} without sending a command to Redis"
                    f"{address if suggest_address else ''}"
                )
            )
        if not code:
            return Ended(RETURNED)
        return Ended(RAISED, reason=f"{exit_code}, {error or self.run.output_summary}")

    def report(self, problem: str) -> str:
        """Build an error message that names the worker and quotes the end of its output."""
        lines = "".join(f"\n    {line}" for line in self.run.last_lines)
        output = f" Its last lines:{lines}" if lines else " It has printed nothing."
        unsimulated = ", ".join(sorted(self.run.policy.used | self.run.policy.files.shared()))
        resources = (
            f" It uses {unsimulated}, which Lock Lab does not simulate." if unsimulated else ""
        )
        child = " It has started another process." if clock.find_child(self.run.pid) else ""
        summary = f"{self.title}, {problem.rstrip('.')}."
        return summary + resources + child + output

    def _read_events(self) -> list[MarkerEvent]:
        """Parse the "labkit:" markers printed since the previous call."""
        lines = self.run.take_event_lines()
        self._check_limits()
        try:
            return list(parse_events(time_limited(lines)))
        except time_limit.OutOfTime:
            raise
        except LabkitError as error:
            raise LabkitError(self.report(str(error))) from None


def _is_endless(wait: clock.Wait | None) -> bool:
    return wait is not None and wait.call is not None and math.isinf(wait.ms)
