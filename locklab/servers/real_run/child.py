"""The program that runs one worker. Its argument is the file descriptor of a socket to the runner.

`me.redis` is an ordinary redis-py client with its own connection to the server. The only addition
is that the connection waits for the worker's turn before it sends a command.
"""

import contextlib
import functools
import io
import pickle
import sys
import time
import traceback
from multiprocessing.connection import Connection
from types import FrameType
from typing import Any, cast

import redis
from redis.connection import parse_url

from locklab.engine.model import resp
from locklab.engine.model.commands import Command, describe
from locklab.engine.model.formatting import OWN_PACKAGES, format_value
from locklab.engine.runtime.handles import Me
from locklab.engine.runtime.process import Process, call
from locklab.servers.real_run.messages import Finished, Job, Printed, Ready, Replied
from locklab.servers.server import CLIENT_OPTIONS


class _RealProcess:
    """Implements the `Process` methods that `Me` needs, in real time."""

    def __init__(self, name: str, runner: Connection) -> None:
        self.name = name
        self.runner = runner

    def wait_for_turn(self, command: str) -> str:
        """Announce a command. When it may be sent, return the URL of the current primary."""
        self.runner.send(Ready(command))
        return str(self.runner.recv())

    def ask(self, command: Command) -> bytes:
        """Execute a command for `me.shared`."""
        self.wait_for_turn(str(command))
        self.runner.send(command)
        reply: bytes = self.runner.recv()  # pickled, so that it keeps its insert ID
        return reply

    def sleep(self, seconds: float, why: str = "sleeps") -> None:
        time.sleep(seconds)

    def read_clock_seconds(self, epoch_s: int, caller: FrameType) -> float:
        return epoch_s + time.monotonic()

    def event(self, name: str, **details: Any) -> None:
        if name == "note":
            print(details["text"])


class _RealMe(Me):
    def __init__(self, process: _RealProcess, job: Job) -> None:
        super().__init__(cast(Process, process), job.resources)
        self._url = job.url
        self._connection_class = _turn_taking_connection(process, job.url)

    @functools.cached_property
    def redis(self) -> Any:
        return self.client(decode_responses=True)

    def client(self, *, asyncio: bool = False, **settings: Any) -> Any:
        if asyncio:
            return super().client(asyncio=True, **settings)
        # With RESP2 and no driver information there is no handshake, which would count as steps.
        options = {**CLIENT_OPTIONS, **settings, **parse_url(self._url), "protocol": 2}
        options["connection_class"] = self._connection_class
        return redis.Redis(connection_pool=redis.ConnectionPool(**options))


def _turn_taking_connection(process: _RealProcess, url: str) -> type:
    base: Any = parse_url(url).get("connection_class", redis.Connection)

    class TurnTakingConnection(base):
        def connect(self) -> None:
            """Connect only once it is our turn, because the primary may change until then."""

        def send_packed_command(self, command: Any, check_health: bool = True) -> None:
            data = b"".join(command)
            primary = process.wait_for_turn(describe(tuple(resp.CommandReader().feed(data))))
            _follow_primary(self, primary)
            super().connect()
            super().send_packed_command([data], check_health=False)

        def can_read(self, timeout: float = 0) -> bool:
            """Stop the pool from probing the connection, which may lead to a dead primary."""
            return False

        def read_response(self, *args: Any, **kwargs: Any) -> Any:
            try:
                reply = super().read_response(*args, **kwargs)
            except redis.ResponseError as error:
                process.runner.send(Replied(_format_reply(error)))
                raise
            process.runner.send(Replied(_format_reply(reply)))
            return reply

    return TurnTakingConnection


def _follow_primary(connection: Any, url: str) -> None:
    """Switch to the new primary after a failover, as a client of Redis Sentinel does."""
    address = parse_url(url)
    for name in address.keys() & {"path", "port"}:
        if getattr(connection, name) != address[name]:
            connection.disconnect()
            setattr(connection, name, address[name])


def _format_reply(reply: object) -> str:
    if isinstance(reply, list):
        return f"[{', '.join(map(_format_reply, reply))}]"
    if isinstance(reply, Exception):
        return f"(error) {reply}"
    if reply is None:
        return "(nil)"
    return format_value(reply if isinstance(reply, bytes) else str(reply).encode())


class _Output(io.TextIOBase):
    """Sends what the worker prints to the runner."""

    def __init__(self, runner: Connection) -> None:
        self._runner = runner

    def write(self, text: str) -> int:
        self._runner.send(Printed(text))
        return len(text)


def _failure(error: BaseException) -> Finished:
    """Describe an exception, with the last line that it passed outside the libraries."""
    file, line = "", 0
    for frame, number in traceback.walk_tb(error.__traceback__):
        package = frame.f_globals.get("__name__", "").partition(".")[0]
        is_library = package in (*OWN_PACKAGES, "redis", *sys.stdlib_module_names)
        if not is_library and frame.f_globals is not globals():
            file, line = frame.f_code.co_filename, number
    return Finished(error=f"{type(error).__name__}: {error}", file=file, line=line)


def main(descriptor: int) -> None:
    runner = Connection(descriptor)
    job: Job = pickle.loads(runner.recv_bytes())
    me = _RealMe(_RealProcess(job.name, runner), job)
    try:
        with contextlib.redirect_stdout(cast(Any, _Output(runner))):
            runner.send(Finished(call(job.function, me)))
    except (Exception, SystemExit) as error:
        runner.send(_failure(error))


if __name__ == "__main__":
    main(int(sys.argv[1]))
