"""Recognize the servers that a run has started itself, such as `php -S` or supertest's.

Such a server ends with the run, and its own connections and files are supervised, so it cannot
carry state to another run. The sandbox sees every `listen` call of the run and of no other process.
"""

from __future__ import annotations

import ipaddress
import os
import socket
from collections.abc import Iterator
from typing import NamedTuple

from locklab.programs.isolation.endpoints import Endpoint
from locklab.programs.isolation.policy import Destination, is_local
from locklab.programs.isolation.seccomp import Notification
from locklab.programs.isolation.socket_table import TCP_LISTEN, proc_rows, tcp_sockets

_SS_UNCONNECTED = "01"  # as it appears in /proc/net/unix


class Listener(NamedTuple):
    """A listening TCP socket, with an address at which it can be reached."""

    endpoint: Endpoint
    inode: int


class OwnListeners:
    """The sockets on which one run has listened."""

    def __init__(self) -> None:
        self._inodes: set[int] = set()

    def add(self, listen: Notification) -> None:
        self._inodes.add(os.stat(listen.fd_path).st_ino)

    def serve(self, destination: Destination) -> bool:
        """Return whether the run listens at a destination, and no other process shares it."""
        if not self._inodes or not is_local(destination):
            return False
        if isinstance(destination, str):
            listeners = set(_unix_sockets(destination))
        else:
            port = destination.port  # at any address
            listeners = {each.inode for each in tcp_listeners() if each.endpoint.port == port}
        return bool(listeners) and listeners <= self._inodes


def tcp_listeners() -> Iterator[Listener]:
    """Yield the listening TCP sockets of all processes."""
    for family, loopback in (socket.AF_INET, "127.0.0.1"), (socket.AF_INET6, "::1"):
        for each in tcp_sockets(family, [TCP_LISTEN]):
            host = str(ipaddress.ip_address(each.address)) if any(each.address) else loopback
            yield Listener(Endpoint(host, each.port), each.inode)


def _unix_sockets(name: str) -> Iterator[int]:
    """Yield the inode of each socket with this name. A relative path identifies none."""
    for row in proc_rows("unix") if name.startswith(("/", "@")) else ():
        if row.endswith(f" {name}"):
            _, _, _, _, _, state, inode, *_ = row.split()
            if state == _SS_UNCONNECTED:  # accepted connections are listed under the name too
                yield int(inode)
