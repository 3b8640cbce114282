"""Which real servers and files a Python function may use, and a record of what it has used.

The rules are those of programs: a worker reaches only our stores and the servers that it starts
itself, and changes no file of the user's. A child process would escape both, so it may start none.
`interception` asks before each call. Each decision returns why the call is blocked, or "".
"""

import contextlib
import glob
import os
import socket
import sys
import weakref
from collections.abc import Iterable, Sequence
from functools import cached_property, partial
from typing import Any

from locklab.engine.isolation.callers import Caller
from locklab.engine.isolation.changes import APPENDS, Change, Operation, takes_effect
from locklab.engine.isolation.endpoints import (
    SYSTEM_SOCKET,
    AllowList,
    Destination,
    Endpoint,
    addresses_of,
    is_local,
    parse_endpoints,
)
from locklab.engine.isolation.own_files import OWN_FILES
from locklab.engine.isolation.user_files import UserFiles
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.runtime.process import Process


class Guard:
    """The rules for the function workers of one program. See `explore` for the arguments.

    Attributes:
        options: the arguments that are not empty.
        rejection: the message of the first blocked call, or "".
    """

    def __init__(self, allow_connect: Sequence[str] = (), ignore_files: Sequence[str] = ()) -> None:
        self._entries = parse_endpoints(allow_connect)
        self._allowed = AllowList(self._entries)
        self._ignored = _parse_patterns(ignore_files)
        given = {"allow_connect": list(map(str, self._entries)), "ignore_files": self._ignored}
        self.options = {name: value for name, value in given.items() if value}
        self.rejection = ""
        self._used: set[str] = set()
        self._own_sockets = weakref.WeakSet[socket.socket]()
        self._own_addresses: set[Destination] = set()
        self._written = weakref.WeakKeyDictionary[Process, set[str]]()

    @cached_property
    def files(self) -> UserFiles:
        bytecode = [glob.escape(sys.pycache_prefix)] if sys.pycache_prefix else []
        return UserFiles([*self._ignored, *bytecode])

    @property
    def doubt(self) -> Doubt | None:
        """Why the search cannot pass, even if an experiment has swallowed a rejection."""
        if self.rejection:
            return Doubt(Reason.SIMULATION_ERROR, {"message": self.rejection})
        if self._used:
            return Doubt(Reason.UNSIMULATED_RESOURCE, {"resources": ", ".join(sorted(self._used))})
        return None

    def change(self, process: Process, caller: Caller, changes: Iterable[Change]) -> str:
        """Decide on one call's changes to files, and note the files that it creates."""
        changes = list(filter(takes_effect, changes))
        if caller.is_logging:  # A handler's file is a log, whatever its name.
            changes = [each for each in changes if each.operation not in APPENDS]
        if damaging := next(filter(self.files.is_damaged_by, changes), None):
            name = damaging.target.removeprefix(os.getcwd() + os.sep)
            verb = "remove" if damaging.operation is Operation.REMOVE else "change"
            return (
                f"to {verb} {name}, which no worker has created. Lock Lab blocked that to protect "
                "your data. Keep that data in me.redis or a resource from me.shared, or open the "
                "file read-only (in SQLite, with mode=ro). Only "
                "if you do not need the file, and it cannot affect a worker, pass "
                f"ignore_files={[glob.escape(name)]} to explore"
            )
        written = self._written.setdefault(process, set())
        for each in changes:
            self.files.record(each, written)
        process.after_step = partial(OWN_FILES.accept_changes, written)
        return ""

    def start_process(self, process: Process, caller: Caller) -> str:
        if caller.may_start_process:
            return ""
        return (
            "to start a process. Lock Lab blocked that because every run could change real data "
            "through it. Replace the call with a stub, or make the program a worker of its own "
            "with process([...])"
        )

    def bind(self, process: Process, caller: Caller, sock: socket.socket) -> str:
        self._own_sockets.add(sock)
        return ""

    def use_socket(self, process: Process, caller: Caller, sock: socket.socket, peer: Any) -> str:
        """Decide on connecting or sending to `peer`, which is an address as `socket` gives it."""
        destination = _destination(peer)
        if not destination:  # a pair of sockets
            return ""
        if sock not in self._own_sockets and _own_address(sock) in self._own_addresses:
            return ""  # A worker's server has accepted this connection.
        if sock.type == socket.SOCK_DGRAM and all(map(is_local, _resolved(destination))):
            return ""  # such as a metric for StatsD
        return self.reach(process, caller, destination)

    def reach(self, process: Process, caller: Caller, destination: Destination) -> str:
        """Decide on using a server."""
        is_system = isinstance(destination, str) and SYSTEM_SOCKET.match(destination)
        if is_system or self._is_own(destination):
            return ""
        if destination in self._entries or self._is_allowed_by_address(destination):
            self._used.add(str(destination))
            return ""
        return (
            f"to reach {destination}. Lock Lab blocked that because every run could change real "
            "data there. Give your code me.redis, me.client(...) or a resource from me.shared. To "
            "keep its own clients, run it as a program with process([...]). Only if the request "
            f"is safe to repeat, pass allow_connect={[str(destination)]} to explore"
        )

    def _is_allowed_by_address(self, destination: Destination) -> bool:
        return bool(self._entries) and any(map(self._allowed.allows, _resolved(destination)))

    def _is_own(self, destination: Destination) -> bool:
        """Whether a worker listens there. Its connections may outlast the listening socket."""
        streams = (each for each in self._own_sockets if each.type == socket.SOCK_STREAM)
        self._own_addresses.update(filter(None, map(_own_address, streams)))
        if isinstance(destination, str):
            return destination in self._own_addresses
        return _on_any_interface(destination) in self._own_addresses and all(
            map(is_local, _resolved(destination))
        )


def _parse_patterns(patterns: Any) -> list[str]:
    try:
        listed = [patterns] if isinstance(patterns, str | os.PathLike) else patterns
        return [os.fsdecode(each) for each in listed]
    except TypeError:
        raise LabkitError(
            f'ignore_files must be a list such as ["exports/*.pdf"], not {patterns!r}.'
        ) from None


def _destination(address: Any) -> Destination:
    """Convert the address of an IP or Unix socket. It is "" for any other, or an unnamed one."""
    match address:
        case (str() | bytes() as host, int(port), *_):
            return Endpoint(os.fsdecode(host).lower() or "0.0.0.0", port)
        case str() | bytes() | bytearray() if address:
            name = os.fsdecode(address if isinstance(address, str) else bytes(address))
            return name.replace("\0", "@") if name.startswith("\0") else os.path.abspath(name)
    return ""


def _resolved(destination: Destination) -> list[Destination]:
    if isinstance(destination, str):
        return [destination]
    return [Endpoint(address, destination.port) for address in addresses_of(destination.host)]


def _own_address(sock: socket.socket) -> Destination:
    with contextlib.suppress(OSError):  # It is closed, or has no address yet.
        address = _destination(sock.getsockname())
        return address if isinstance(address, str) else _on_any_interface(address)
    return ""


def _on_any_interface(endpoint: Endpoint) -> Endpoint:
    return Endpoint("*", endpoint.port)
