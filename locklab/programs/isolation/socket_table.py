"""List the TCP sockets of all processes, on Linux.

A query with sock_diag(7) takes 0.2 ms. Reading /proc/net/tcp takes many times as long, because it
prints every connection that was closed in the last minute, so it serves only as a fallback.
"""

import contextlib
import os
import socket
import struct
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import NamedTuple

TCP_SYN_SENT, TCP_TIME_WAIT, TCP_LISTEN = 2, 6, 10
CONNECTION_STATES = set(range(1, 12)) - {TCP_TIME_WAIT, TCP_LISTEN}
NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST, NLM_F_DUMP = 4, 20, 0x1, 0x300
_NLMSGHDR = struct.Struct("IHH8x")  # the length, type and flags
_INET_DIAG_REQ_V2 = struct.Struct("BB2xI48x")  # the family, protocol and states
_INET_DIAG_MSG = struct.Struct("xB2x2s2s16s36xI4xI")


class TcpSocket(NamedTuple):
    """A socket. `address` is its packed address, and `unacknowledged` is void for a listener."""

    state: int
    address: bytes
    port: int
    remote_port: int
    unacknowledged: int
    inode: int


def tcp_sockets(family: int, states: Collection[int]) -> list[TcpSocket]:
    """Return the sockets of an address family that are in one of these states."""
    try:
        return list(_from_sock_diag(family, states))
    except OSError:  # the kernel lacks that module, or a container forbids it
        return [each for each in _from_proc(family) if each.state in states]


def sending_sockets() -> Iterator[TcpSocket]:
    """Yield the IPv4 sockets that are connecting, or have sent unacknowledged data."""
    for each in tcp_sockets(socket.AF_INET, CONNECTION_STATES):
        if each.unacknowledged or each.state == TCP_SYN_SENT:
            yield each


def _from_sock_diag(family: int, states: Collection[int]) -> Iterator[TcpSocket]:
    query = _INET_DIAG_REQ_V2.pack(family, socket.IPPROTO_TCP, sum(1 << state for state in states))
    size = _NLMSGHDR.size + len(query)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_SOCK_DIAG) as kernel:
        kernel.send(_NLMSGHDR.pack(size, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST | NLM_F_DUMP) + query)
        messages = b""
        while messages := messages or kernel.recv(65_536):
            size, kind, _ = _NLMSGHDR.unpack_from(messages)
            body, messages = messages[_NLMSGHDR.size : size], messages[size:]
            if kind != SOCK_DIAG_BY_FAMILY:  # the last message holds a negated errno, or 0
                if error := -struct.unpack_from("i", body)[0]:
                    raise OSError(error, os.strerror(error))
                return
            state, port, remote, address, queued, inode = _INET_DIAG_MSG.unpack_from(body)
            address = address[:4] if family == socket.AF_INET else address
            yield TcpSocket(
                state, address, int.from_bytes(port), int.from_bytes(remote), queued, inode
            )


def _from_proc(family: int) -> Iterator[TcpSocket]:
    for row in proc_rows("tcp" if family == socket.AF_INET else "tcp6"):
        fields = row.replace(":", " ").split()
        _, words, port, _, remote, state, queued = fields[:7]
        count = len(words) // 8  # each 32-bit word is printed in the machine's byte order
        address = struct.pack(f"={count}I", *struct.unpack(f">{count}I", bytes.fromhex(words)))
        yield TcpSocket(
            int(state, 16),
            address,
            int(port, 16),
            int(remote, 16),
            int(queued, 16),
            int(fields[13]),
        )


def proc_rows(table: str) -> list[str]:
    """Return the lines of a table in /proc/net, without its heading."""
    with contextlib.suppress(FileNotFoundError):  # IPv6 is disabled
        return os.fsdecode(Path("/proc/net", table).read_bytes()).splitlines()[1:]
    return []
