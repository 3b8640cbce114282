"""The server side of the Redis protocol (RESP), for one connection of an external program.

A command that accesses data becomes a step of the schedule. Housekeeping commands such as HELLO,
PING and INFO cannot affect other workers, so they are answered immediately. So is SUBSCRIBE,
because `locklab.engine.redis.channels` verifies that the subscription stays idle.

Known gaps:

* The statistics in INFO are not simulated. For example, `connected_clients` is always 1.
* A simulated outage breaks commands, but accepts new connections, so the handling of a failed
  `connect()` is not checked.
"""

import hashlib

import hiredis

from locklab.engine.model import resp
from locklab.engine.model.commands import Argv, SendCommand
from locklab.engine.model.errors import NotModelled
from locklab.engine.redis.versions import REDIS_7, Dialect, dialect
from locklab.engine.runtime.connection import WorkerSocket
from locklab.programs.proxies.subscriptions import Subscriptions

#: The INFO fields that client libraries check on connecting, by section.
_INFO = {
    b"Server": b"redis_mode:standalone os:Linux arch_bits:64 tcp_port:6379",
    b"Clients": b"connected_clients:1 blocked_clients:0 maxclients:10000",
    b"Memory": b"used_memory:1000000 maxmemory:0 maxmemory_policy:noeviction",
    b"Persistence": b"loading:0 async_loading:0 rdb_bgsave_in_progress:0 aof_enabled:0",
    b"Replication": b"role:master connected_slaves:0 master_failover_state:no-failover",
    b"Cluster": b"cluster_enabled:0",
}
_ALL_SECTIONS = {b"ALL", b"DEFAULT", b"EVERYTHING"}
_HELLO_REPLY = {
    b"id": 1,
    b"mode": b"standalone",
    b"role": b"master",
    b"modules": [],
}
_CLIENT_REPLIES = {
    b"SETINFO": resp.OK,
    b"NO-EVICT": resp.OK,
    b"NO-TOUCH": resp.OK,
    b"ID": resp.encode(1),
}
_UNMODELLED_CLIENT_SUBCOMMANDS = {
    b"CACHING",
    b"KILL",
    b"PAUSE",
    b"REPLY",
    b"TRACKING",
    b"UNBLOCK",
}


class RedisProxy(WorkerSocket):
    """Serves one Redis connection. Extends the socket of Python workers for other clients.

    Args:
        ask: suspends the program until the search executes a command, and returns the reply.
        session: the connection's name, such as "A1".
        scripts: the Lua script cache, keyed by SHA-1 digest.
        server: the version to report in HELLO and INFO.

    Attributes:
        closed: whether the client has sent QUIT. The caller closes the socket after the reply.
        listed_clients: whether it has asked for a list that would include other connections.
    """

    closed = listed_clients = False

    def __init__(
        self, ask: SendCommand, session: str, scripts: dict[bytes, bytes], server: str = REDIS_7
    ) -> None:
        super().__init__(ask, session, scripts)
        self.subscriptions = Subscriptions()
        self._dialect = dialect(server)
        self._client_name = b""
        self._multi_queue: list[Argv] = []  # commands since a MULTI that was not pipelined

    def respond(self, data: bytes) -> bytes:
        """Execute every complete command, and return all the replies together.

        A pipelining client therefore cannot continue before its last command has run.

        Raises:
            TimeoutError: if the schedule loses a request or its reply.
            ConnectionError: if the simulated server is down.
        """
        self.feed(data)
        replies = []
        while self._sent:
            replies.append(self._next_reply())
        return b"".join(replies)

    def feed(self, data: bytes) -> None:
        """Parse data from the client and queue its commands without executing them."""
        try:
            self._sent.extend(self._commands.feed(data))
        except hiredis.ProtocolError as error:
            raise NotModelled(f"The program sent invalid RESP: {data[:40]!r}.") from error

    def _next_reply(self) -> bytes:
        argv = self._sent[0]
        name = argv[0].upper()
        if not self._multi_queue and (reply := self.subscriptions.reply(argv, self._protocol)):
            self._sent.popleft()
            return reply
        if name == b"EVAL" and len(argv) > 1:  # EVAL also caches the script for EVALSHA
            self._scripts[hashlib.sha1(argv[1]).hexdigest().encode()] = argv[1]
        if self._multi_queue or (name == b"MULTI" and not self._has_exec()):
            return self._queue_in_multi(name)
        reply = self._housekeeping_reply(name, argv[1:])
        if reply is not None:
            self._sent.popleft()
            return reply
        return super()._next_reply()

    def _has_exec(self) -> bool:
        return any(argv[0].upper() == b"EXEC" for argv in self._sent)

    def _queue_in_multi(self, name: bytes) -> bytes:
        """Queue one command of a transaction. The whole transaction runs as one step at its end."""
        self._multi_queue.append(self._next_argv())
        if name not in (b"EXEC", b"DISCARD"):
            return resp.OK if name == b"MULTI" else resp.QUEUED
        transaction, self._multi_queue = tuple(self._multi_queue), []
        # Drop the +OK and +QUEUED lines, which the client has already received.
        return self._exchange(transaction).split(b"\r\n", len(transaction) - 1)[-1]

    def _housekeeping_reply(self, name: bytes, arguments: Argv) -> bytes | None:
        """Return the reply to a housekeeping command, or None for any other command."""
        if name == b"HELLO":
            return self._hello(arguments)
        if name == b"PING" and not arguments:
            return b"+PONG\r\n"
        if name in (b"PING", b"ECHO") and arguments:
            return resp.encode(arguments[0])
        if name == b"INFO":
            return resp.encode(_info(arguments, self._dialect))
        if name == b"COMMAND":
            return resp.encode([])
        if (
            name == b"CLIENT"
            and arguments
            and arguments[0].upper() not in _UNMODELLED_CLIENT_SUBCOMMANDS
        ):
            return self._client(arguments[0], arguments[1:])
        self.closed = self.closed or name == b"QUIT"
        return resp.OK if name == b"QUIT" else None

    def _client(self, subcommand: bytes, arguments: Argv) -> bytes:
        """Answer CLIENT. Connecting is not a step, so LIST shows only this connection."""
        name = subcommand.upper()
        if name == b"SETNAME" and arguments:
            self._client_name = arguments[0]
            return resp.OK
        if name == b"GETNAME":
            return resp.encode(self._client_name or None, self._protocol)
        if name in (b"LIST", b"INFO"):
            if tuple(map(bytes.upper, arguments)) not in ((), (b"TYPE", b"NORMAL"), (b"ID", b"1")):
                raise NotModelled("CLIENT LIST is modelled only for the caller's own connection.")
            self.listed_clients |= name == b"LIST" and arguments[1:] != (b"1",)
            return resp.encode(
                b"id=1 addr=127.0.0.1:50000 laddr=127.0.0.1:6379 fd=8 name=%s age=0 idle=0 flags=N "
                b"db=%d sub=0 psub=0 multi=-1 cmd=client|%s user=default resp=%d\n"
                % (self._client_name, self._db, name.lower(), self._protocol)
            )
        unknown = b"-ERR unknown subcommand '%s'. Try CLIENT HELP.\r\n" % subcommand
        return _CLIENT_REPLIES.get(name, unknown)

    def _hello(self, arguments: Argv) -> bytes:
        if arguments:
            if arguments[0] not in (b"2", b"3"):
                return b"-NOPROTO unsupported protocol version\r\n"
            self._protocol = int(arguments[0])
        fields = {
            b"server": self._dialect.kind.encode(),
            b"version": self._dialect.full_version,
            b"proto": self._protocol,
            **_HELLO_REPLY,
        }
        flat = [item for pair in fields.items() for item in pair]
        return resp.encode(fields if self._protocol == 3 else flat, self._protocol)


def _info(sections: Argv, server: Dialect) -> bytes:
    """Return the requested INFO sections in the order that Redis uses."""
    version = b"redis_version:%s " % server.redis_version
    if server.kind == "valkey":
        version += b"server_name:valkey valkey_version:%s " % server.full_version
    info = _INFO | {b"Server": version + _INFO[b"Server"]}
    requested = set(map(bytes.upper, sections))
    chosen = (
        name for name in _INFO if not requested or requested & (_ALL_SECTIONS | {name.upper()})
    )
    return b"\r\n".join(
        b"# %s\r\n%s\r\n" % (name, info[name].replace(b" ", b"\r\n")) for name in chosen
    )
