"""The query of the kernel and its fallback describe a socket alike."""

import socket
import sys

import pytest

from locklab.programs.isolation import socket_table
from locklab.programs.isolation.socket_table import CONNECTION_STATES, TCP_LISTEN, tcp_sockets


@pytest.mark.skipif(sys.platform != "linux", reason="it reads Linux's tables")
@pytest.mark.parametrize("query", [socket_table.SOCK_DIAG_BY_FAMILY, 99], ids=["query", "refused"])
def test_a_listener_and_unacknowledged_data_are_found(query, monkeypatch):
    monkeypatch.setattr(socket_table, "SOCK_DIAG_BY_FAMILY", query)
    with (
        socket.create_server(("127.0.0.1", 0)) as server,
        socket.create_connection(server.getsockname()) as client,
    ):
        port = server.getsockname()[1]
        client.setblocking(False)
        client.send(bytes(10_000_000))  # more than the server's buffer holds
        listeners = tcp_sockets(socket.AF_INET, [TCP_LISTEN])
        assert [each.address for each in listeners if each.port == port] == [b"\x7f\0\0\1"]
        ends = tcp_sockets(socket.AF_INET, CONNECTION_STATES)
        senders = {end.port for end in ends if end.remote_port == port and end.unacknowledged}
        assert senders == {client.getsockname()[1]}
