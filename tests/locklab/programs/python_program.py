"""A worker program that needs only Python and starts quickly."""

import sys

from locklab import explore, process

_PRELUDE = r"""
import os, socket, sys
redis = socket.socket(socket.AF_UNIX)
redis.connect(os.environ["REDIS_SOCKET"])
def incr():
    redis.sendall(b"*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n")
    redis.recv(100)
incr()
"""


def command(code):
    """Return a command that increments a key in Redis and then runs `code`."""
    return [sys.executable, "-I", "-S", "-c", _PRELUDE + code]


def search(code, **options):
    worker = process(command(code), real_time=True, **options)
    return explore(worker, check=lambda lab: None, workers="A", pauses=0)
