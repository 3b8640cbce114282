"""Supervise one run: apply the connection policy, record file changes and supply random bytes.

Each call is inspected before it executes, so even the shortest connection is seen. Only
non-blocking file locks are recorded, such as those of SQLite or a single-instance job. A blocking
lock, as on a log file, only delays a worker.
"""

from __future__ import annotations

import contextlib
import errno
import gc
import os
import re
import select
import socket
import struct
import subprocess
import sys
import threading
from collections.abc import Callable, Container, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor

from locklab.programs.determinism.seeding import RandomSource
from locklab.programs.isolation import file_calls, seccomp
from locklab.programs.isolation.endpoints import Endpoint, canonical_ip
from locklab.programs.isolation.own_listeners import OwnListeners
from locklab.programs.isolation.policy import DNS_PORT, Destination, Policy, is_local
from locklab.programs.isolation.seccomp import Notification
from locklab.programs.isolation.shared_files import RUNTIME_FILE, Run
from locklab.programs.isolation.socket_table import TCP_SYN_SENT
from locklab.programs.php.php_sessions import SessionIds
from locklab.programs.php.symfony_cache import is_stampede_lock

_TCP_INFO = struct.Struct("B119xQ")  # tcpi_state and tcpi_bytes_acked
_POLL_INTERVAL_MS = 2
_EXIT_WAIT_S = 0.02
_MAX_RANDOM_BYTES = 1 << 25  # getrandom(2) may return fewer bytes than requested
#: Unix sockets of the system's name resolution and logging services.
_SYSTEM_SOCKET = re.compile(r"nscd|dbus|systemd|/dev/log|/sss/|avahi|resolve")
#: To sort a name's addresses, resolvers connect a UDP socket to each one without sending anything.
#: These are the placeholder ports of glibc, older versions of Go, and musl.
_ROUTE_PROBE_PORTS = 0, 9, 65535


class Sandbox:
    """Supervises a process and its descendants.

    Args:
        simulated: the addresses of its simulated servers, as "127.0.0.1:6379" or a socket path.
        environment: its environment variables, which may name proxies.
        files: identifies the run in the record of file changes.
        randomness: its random bytes, or None to use those of the system.

    Attributes:
        rejection: why its first blocked call was blocked, or "".
    """

    def __init__(
        self,
        policy: Policy,
        simulated: Container[str],
        environment: Mapping[str, str],
        files: Run,
        randomness: RandomSource | None,
    ) -> None:
        if reason := seccomp.unavailable():
            policy.warn_once(
                f"Lock Lab cannot block or detect a worker's connections here ({reason}). Any "
                "request to a real server or database is really sent, and repeated in every run, "
                "and the verdict does not take it into account."
            )
        self.rejection = ""
        self._filter = seccomp.Filter()
        self._policy = policy
        self._simulated = simulated
        self._own_listeners = OwnListeners()
        self._environment = environment
        self._files = files
        self._session_ids = SessionIds(policy.files.sessions, randomness)
        self._thread: threading.Thread | None = None
        self._connecting: list[tuple[socket.socket, Notification, Destination]] = []

    def spawn(self, popen: Callable[[], subprocess.Popen[bytes]]) -> subprocess.Popen[bytes]:
        """Call `popen`, and supervise the process that it starts.

        Running Python in the child rules out vfork, and a fork of a large checker takes as long as
        a short run. So the process inherits the filter from a thread that exists only to start it.
        Nothing answers that thread, so `popen` must make no filtered call, such as opening a file
        for writing.
        """
        try:
            with _without_garbage_collection(), ThreadPoolExecutor(max_workers=1) as thread:
                thread.submit(self._filter.install).result()
                process = thread.submit(popen).result()
            self._files.pid = process.pid
            return process
        finally:
            self._start_supervising()

    def _start_supervising(self) -> None:
        listener = self._filter.listener()
        if listener is not None:
            self._thread = threading.Thread(target=self._supervise, args=(listener,), daemon=True)
            self._thread.start()

    def has_processes(self) -> bool:
        """Return whether the process or one of its descendants is still running."""
        if self._thread is None:
            return False
        self._thread.join(_EXIT_WAIT_S)
        return self._thread.is_alive()

    def finish(self) -> None:
        """After the process has exited, wait until its connections have been recorded."""
        if self._thread is not None:
            self._thread.join(1)  # a detached descendant may still be running

    def _supervise(self, listener: int) -> None:
        poll = select.poll()
        poll.register(listener, select.POLLIN)
        exited = False
        while not exited:
            for _, event in poll.poll(_POLL_INTERVAL_MS if self._connecting else None):
                exited = bool(event & select.POLLHUP)
                if event & select.POLLIN:
                    with contextlib.suppress(OSError):  # the call was interrupted
                        call = seccomp.receive(listener)
                        self._handle(listener, call)
            self._connecting = [entry for entry in self._connecting if not self._settle(*entry)]
        for duplicate, *_ in self._connecting:
            duplicate.close()
        os.close(listener)

    def _handle(self, listener: int, call: Notification) -> None:
        if call.syscall in ("connect", "sendto", "sendmsg", "sendmmsg"):
            seccomp.respond(listener, call, self._decide(listener, call))
            return
        error = 0
        with contextlib.suppress(OSError, OverflowError):  # the kernel rejects invalid arguments
            if call.syscall in seccomp.FILE_SYSCALLS:
                error = self._decide_file_call(listener, call)
            elif call.syscall == "listen":
                self._own_listeners.add(call)
            elif call.syscall == "flock" and is_stampede_lock(os.readlink(call.fd_path)):
                error = errno.ENOLCK
            elif call.syscall != "getrandom":
                self._record(call)
            elif not seccomp.unavailable():
                size = min(call.args[1], _MAX_RANDOM_BYTES)
                if (data := self._session_ids.random_bytes(size, call.args[2])) is not None:
                    seccomp.respond_with_data(listener, call, data)
                    return
        seccomp.respond(listener, call, error)

    def _decide_file_call(self, listener: int, call: Notification) -> int:
        """Record the call's changes and return 0, or return the errno with which it must fail."""
        changes, first_step = file_calls.changes(call), self._files.first_step
        if not (first_step.is_set() or all(RUNTIME_FILE.search(each.path) for each in changes)):
            first_step.wait()  # This is a spare, which may never be used.
            changes = file_calls.changes(call)
        # After a signal or a kill, the memory that was read may no longer have held the path.
        seccomp.require_pending(listener, call)
        for change in changes:
            if rejection := self._policy.file_rejection(change.path):
                self.rejection = self.rejection or rejection
                return errno.EACCES
        for change in changes:
            if owner := self._session_ids.owner_of(change.path, self._files):
                self._files.collided |= owner is not self._files  # both found the ID unused
            self._policy.files.record(self._files, change)
        return 0

    def _record(self, call: Notification) -> None:
        """Record an IPC object or a file lock."""
        if call.syscall in file_calls.IPC_OBJECTS:
            if name := file_calls.ipc_object(call):
                self._policy.used.add(name)
        else:
            path = os.readlink(call.fd_path).removesuffix("-shm")  # SQLite locks that file too
            if not self._policy.files.is_harmless_lock(path):
                self._policy.used.add(path)

    def _decide(self, listener: int, call: Notification) -> int:
        """Return the errno with which the call must fail, or 0 to let it continue."""
        try:
            destinations = filter(None, map(_decode_sockaddr, call.destinations()))
            if all(self._admit(call, destination) for destination in destinations):
                return 0
        except (OSError, ValueError, OverflowError, struct.error) as error:
            if seccomp.unavailable():  # the user has been warned
                return 0
            seccomp.require_pending(listener, call)
            self._policy.blocked.add("an unknown address")
            self.rejection = self.rejection or (
                f"called {call.syscall}() with a destination that Lock Lab could not read "
                f"({error}), so the call was blocked. Replace it with a stub"
            )
        return errno.ECONNREFUSED

    def _admit(self, call: Notification, destination: Destination) -> bool:
        if str(destination) in self._simulated or _is_system_service(call, destination):
            return True
        if self._own_listeners.serve(destination) and not call.is_datagram():
            return True
        if rejection := self._policy.rejection(destination, self._environment):
            self._policy.blocked.add(str(destination))
            self.rejection = self.rejection or rejection
            return False
        if not is_local(destination):
            self._policy.record_connection(destination)
        elif not call.is_datagram():
            self._track(call, destination)
        return True

    def _track(self, call: Notification, destination: Destination) -> None:
        """Follow a local connection attempt, which counts only if a server is listening."""
        duplicate = call.duplicate_socket()
        if duplicate is None:  # we cannot see the outcome, so assume that it succeeds
            self._policy.record_connection(destination)
        elif duplicate.type == socket.SOCK_STREAM:
            self._connecting.append((duplicate, call, destination))
        else:
            duplicate.close()

    def _settle(
        self, duplicate: socket.socket, call: Notification, destination: Destination
    ) -> bool:
        """Record a connection attempt if it has succeeded. Return whether its outcome is known."""
        in_call = call.may_be_running()
        connecting, connected = _connection_state(duplicate)
        if connected:
            if not self._own_listeners.serve(destination):  # it may just have started to listen
                self._policy.record_connection(destination)
        elif in_call or connecting:
            return False
        duplicate.close()
        return True


@contextlib.contextmanager
def _without_garbage_collection() -> Iterator[None]:
    """Keep finalizers out of a filtered thread, where their calls would block forever."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()


def _connection_state(stream: socket.socket) -> tuple[bool, bool]:
    """Return whether a socket is still connecting, and whether it has ever been connected."""
    state = acknowledged = 0
    try:
        if stream.family != socket.AF_UNIX:
            info = stream.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _TCP_INFO.size)
            state, acknowledged = _TCP_INFO.unpack(info)
        stream.getpeername()
    except OSError:  # a connection that is already over has no peer, but its SYN was acknowledged
        return state == TCP_SYN_SENT, acknowledged > 0
    return False, True


def _is_system_service(call: Notification, destination: Destination) -> bool:
    """Return whether a call belongs to name resolution or system logging."""
    if isinstance(destination, str):
        return bool(_SYSTEM_SOCKET.search(destination))
    is_probe = call.syscall == "connect" and destination.port in _ROUTE_PROBE_PORTS
    return (is_probe or destination.port == DNS_PORT) and call.is_datagram()


def _decode_sockaddr(sockaddr: bytes) -> Destination | None:
    """Decode an IPv4, IPv6 or Unix address. Return None for other families, such as netlink."""
    family = int.from_bytes(sockaddr[:2], sys.byteorder)
    if family == socket.AF_UNIX:
        return os.fsdecode(sockaddr[2:].rstrip(b"\0").replace(b"\0", b"@"))
    if family in (socket.AF_INET, socket.AF_INET6):
        address = sockaddr[4:8] if family == socket.AF_INET else sockaddr[8:24]
        return Endpoint(canonical_ip(address), int.from_bytes(sockaddr[2:4], "big"))
    return None
