"""Run one search on a private two-host network, and print the outcome as JSON.

The checker's host has the addresses 192.0.2.1 and 2001:db8::1. The other host, `pay.test`, has
192.0.2.2 and 2001:db8::2. Both are new network namespaces with no route to anything else.
"""

import contextlib
import ctypes
import json
import os
import socket
import subprocess
import sys
from pathlib import Path

from locklab import explore, process

CLONE_NEWNS = 0x00020000
CLONE_NEWNET = 0x40000000


def enter_new_host():
    assert ctypes.CDLL(None).unshare(CLONE_NEWNET | CLONE_NEWNS) == 0


def configure(device, number):
    for command in (
        "link set lo up",
        f"address add 192.0.2.{number}/24 dev {device}",
        f"address add 2001:db8::{number}/64 dev {device} nodad",
        f"link set {device} up",
    ):
        subprocess.run(["ip", *command.split()], check=True)


def mock(kind, port):
    server = socket.socket(socket.AF_INET6, kind)
    server.bind(("::", port))
    if kind == socket.SOCK_STREAM:
        server.listen()
    server.setblocking(False)
    return server


def was_reached(server):
    with contextlib.suppress(BlockingIOError):
        return bool(server.accept() if server.type == socket.SOCK_STREAM else server.recv(1))
    return False


def main(folder, command, allowed):
    enter_new_host()
    checker_host = os.open("/proc/self/ns/net", os.O_RDONLY)
    enter_new_host()
    cable = f"ip link add name far type veth peer name near netns /proc/self/fd/{checker_host}"
    subprocess.run(cable.split(), check=True, pass_fds=[checker_host])
    configure("far", 2)
    mocks = {
        "tcp": mock(socket.SOCK_STREAM, 8080),
        "udp": mock(socket.SOCK_DGRAM, 8080),
        "dns": mock(socket.SOCK_DGRAM, 53),
    }
    assert ctypes.CDLL(None).setns(checker_host, CLONE_NEWNET) == 0
    configure("near", 1)
    mocks["local"] = mock(socket.SOCK_STREAM, 8080)
    hosts = Path(folder, "hosts")
    hosts.write_text("192.0.2.2 pay.test\n2001:db8::2 pay.test\n")
    subprocess.run(["mount", "--bind", hosts, "/etc/hosts"], check=True)

    worker = process(command, real_time=True, allow_connect=allowed)
    result = explore(worker, check=lambda lab: None, workers="A", pauses=0)
    reached = [name for name, server in mocks.items() if was_reached(server)]
    print(json.dumps({"verdict": result.verdict, "reason": result.undecided, "reached": reached}))


if __name__ == "__main__":
    main(*json.loads(sys.argv[1]))
