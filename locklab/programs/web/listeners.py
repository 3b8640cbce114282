"""Choose a port for a server, and find out whether it is the server that listens there.

Another process may take the port before the server binds it, so a successful connection proves
nothing. A request is sent only to a socket that one of the server's processes has open.
"""

import contextlib
import os
import random
import socket
from collections.abc import Iterable

#: Below the ports of the proxies, which could otherwise take one while the server is starting.
_PORTS, _PORT_ATTEMPTS = range(10_000, 20_000), 100
_port_random = random.Random()  # the caller may have seeded the global generator


def reserve_port() -> tuple[int, socket.socket]:
    """Return an unused port, and a socket that keeps other runs from choosing it while it is open.

    Binding the port itself would keep the server out too, so this binds an abstract Unix address.
    """
    for port in _port_random.sample(_PORTS, _PORT_ATTEMPTS):
        reservation = socket.socket(socket.AF_UNIX)
        with contextlib.suppress(OSError), socket.socket() as probe:
            reservation.bind(f"\0locklab-port-{port}")
            probe.bind(("127.0.0.1", port))
            return port, reservation
        reservation.close()
    raise OSError(f"no free port was found from {_PORTS[0]} to {_PORTS[-1]}")


def socket_owners(pids: Iterable[int]) -> dict[int, set[int]]:
    """Map the inode of each socket that these processes have open to those that have it."""
    owners: dict[int, set[int]] = {}
    for pid in pids:
        with contextlib.suppress(OSError):  # it has just ended
            for descriptor in os.listdir(f"/proc/{pid}/fd"):
                with contextlib.suppress(OSError):
                    kind, _, inode = os.readlink(f"/proc/{pid}/fd/{descriptor}").partition(":")
                    if kind == "socket":
                        owners.setdefault(int(inode.strip("[]")), set()).add(pid)
    return owners
