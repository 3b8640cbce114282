"""Differential testing: run each command on a real server and on the simulated Redis (the model).

After every command, both must have the same reply, the same keys and values, and the same set of
keys with a TTL. Remaining TTLs, error text after the error code and the order of unordered
collections cannot be expected to match and are ignored. Workers receive the model's reply.

Only virtual time may expire a key, however slow the machine is. Each command is therefore pipelined
with PEXPIREAT commands that postpone every expiry on the server by a day. Their GT option, which
requires Redis 7, leaves already postponed keys untouched, so WATCH is not triggered.

Likewise, a blocking command is sent without a timeout. It returns when another client pushes a
value, or through CLIENT UNBLOCK when its timeout is reached in virtual time.

Streams follow virtual time too: XADD is sent with the ID that the model generated, and XCLAIM sets
the idle time of each pending entry before every command.
"""

import contextlib
import functools
import re
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from locklab.engine.model import resp
from locklab.engine.model.commands import DOWN, Argv, Command, Lost, Waiting, describe
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.store import Key, Stream
from locklab.engine.redis.store import NULL_ARRAY, FakeRedis, Snapshot
from locklab.engine.redis.streams import StreamRead
from locklab.servers.failover import FailoverPair
from locklab.servers.server import RawConnection, Server, array_elements, split, wait_until
from locklab.stores.server_process import ServerGone

_DAY_MS = 24 * 60 * 60 * 1000
_TIME_COMMANDS = {b"TTL", b"PTTL", b"EXPIRETIME", b"PEXPIRETIME", b"TIME"}
_UNORDERED_COMMANDS = {
    b"KEYS",
    b"SMEMBERS",
    b"SINTER",
    b"SUNION",
    b"SDIFF",
    b"HKEYS",
    b"HVALS",
    b"HGETALL",
}
_READ_COMMANDS = {  # for each key type, the command and extra arguments that read the value
    b"string": (b"GET",),
    b"list": (b"LRANGE", b"0", b"-1"),
    b"hash": (b"HGETALL",),
    b"set": (b"SMEMBERS",),
    b"zset": (b"ZRANGE", b"0", b"-1", b"WITHSCORES"),
    b"stream": (b"XRANGE", b"-", b"+"),
}


class Disagreement(LabkitError):
    """A real server behaved differently from the simulation.

    Attributes:
        where: the step or phase in which they differed.
        simulated, real: the two results.
    """

    def __init__(self, where: str, what: str, simulated: Any, real: Any, server: str) -> None:
        super().__init__(
            f"{where}: {what} differs.\n  simulation: {simulated}\n  {server}: {real}\n"
            f"This is a bug in Lock Lab or the server, not in your code. Please report it."
        )
        self.where, self.simulated, self.real = where, simulated, real


class KeysDiffer(Disagreement):
    """The key sets differ. If the machine stalled, a key may have expired in real time."""


class ComparedServer:
    """A store backed by both a real server and the model, with one connection per session."""

    def __init__(self, server: Server) -> None:
        self.where = "The setup"  # the current step or phase, for error messages
        self.now_ms = 0
        #: The sessions that the last step unblocked, each with its reply.
        self.unblocked_replies: tuple[tuple[str, bytes | Lost], ...] = ()
        self._pair = FailoverPair(server)
        self._replica_keys: Mapping[tuple[int, bytes], Key] = {}
        self._model = FakeRedis()
        self._connections: dict[str, RawConnection] = {}
        #: Sessions that were disconnected during a WATCH. Their clients will not send the EXEC.
        self._broken_watches: set[str] = set()
        self._admin = RawConnection(server)
        self._admin.clear()
        self._written: set[tuple[int, bytes]] = set()
        self._probe_cache: dict[Any, tuple[list[Argv], list[bytes]]] = {}
        self._postponed_expiry_ms = b"%d" % (time.time() * 1000 + _DAY_MS)

    @property
    def _server(self) -> Server:
        return self._pair.server

    @property
    def model(self) -> FakeRedis:
        return self._model

    def snapshot(self) -> Snapshot:
        return self._model.snapshot()

    def set_dialect(self, server: str) -> None:
        """Select the server version to simulate, and check that the real server supports it."""
        self._model.set_version(server)
        self._admin.require_dialect(server)

    def execute(self, command: Command) -> bytes | Waiting | Lost:
        """Run a command on both sides, compare replies and contents, and return the reply."""
        self.unblocked_replies = ()
        if self._pair.down:
            self._expect_unreachable()
            return DOWN
        self._set_idle_times()
        waiters = {waiter.command.session: waiter for waiter in self._model.waiters}
        simulated = self._model.execute(command, self.now_ms)
        if self._skips_exec(command):
            return simulated
        self.unblocked_replies = self._model.unblocked_replies
        if command.session not in self._connections:
            self._connections[command.session] = RawConnection(self._server)
        if isinstance(simulated, Waiting):
            self._send_blocking(command)
            return simulated
        sent = [*_with_generated_ids(command, simulated), *self._postpone_expiry(command.db)]
        replies = self._connections[command.session].exchange(sent, command.db)
        real = b"".join(replies[: len(command.argvs)])
        if _normalize_replies(command, simulated) != _normalize_replies(command, real):
            raise self._disagreement(f"the reply to {command}", simulated, real)
        for session, reply in self.unblocked_replies:
            self._compare_unblocked_reply(waiters[session].command, reply)
        self._compare_contents()
        if any(reply[:1] == b"-" for reply in replies[len(command.argvs) :]):
            raise LabkitError(
                f"{self._server.name} rejects PEXPIREAT with GT, which is needed to control "
                "when keys expire. Use Redis 7 or later, or Valkey."
            )
        return simulated

    def _set_idle_times(self) -> None:
        for (db, name), key in self._model.snapshot().keys.items():
            if isinstance(key.value, Stream):
                for group, consumer, entry_id, at_ms in key.value.deliveries:
                    claim = b"XCLAIM", name, group, consumer, b"0", entry_id, b"JUSTID"
                    self._admin.exchange([(*claim, b"IDLE", b"%d" % (self.now_ms - at_ms))], db)

    def expire(self, now_ms: int) -> None:
        """Advance virtual time, expiring keys and timing out blocked commands on both sides."""
        self.now_ms, before = now_ms, self._model.snapshot().keys.keys()
        waiters = self._model.waiters
        self._model.expire(now_ms)
        for waiter in waiters:
            if waiter not in self._model.waiters and waiter.client_times_out:
                self._disconnect(waiter.command.session)
            elif waiter not in self._model.waiters:
                session = waiter.command.session
                self._admin.exchange(
                    [(b"CLIENT", b"UNBLOCK", self._connections[session].id, b"TIMEOUT")]
                )
                self._compare_unblocked_reply(waiter.command, NULL_ARRAY)
        for db, key in before - self._model.snapshot().keys.keys():
            self._admin.exchange([(b"PEXPIRE", key, b"1")], db)
            wait_until(
                functools.partial(self._is_gone, db, key),
                f"{self.where}: {self._server.name} did not remove an expired key.",
            )
        self._compare_contents()

    def _is_gone(self, db: int, key: bytes) -> bool:
        return self._admin.exchange([(b"EXISTS", key)], db) == [b":0\r\n"]

    def crash(self, worker: str) -> None:
        """Close all of a worker's connections."""
        for session in [name for name in self._connections if name[0] == worker]:
            self.end(session)

    def end(self, session: str) -> None:
        """Close one session's connection."""
        self._model.end([session])
        if session in self._connections:
            self._disconnect(session)

    def evict(self, pattern: str | None) -> None:
        """Evict the keys that match `pattern`, or all keys with a TTL if it is None."""
        before = self._model.snapshot().keys.keys()
        self._model.evict(pattern)
        for db, key in before - self._model.snapshot().keys.keys():
            self._admin.exchange([(b"DEL", key)], db)
        self._compare_contents()

    # -- failovers and outages --------------------------------------------------------------------

    def sync_replica(self) -> None:
        """Bring the replica up to date and detach it, so that a failover loses later writes."""
        self._replica_keys = self._model.snapshot().keys
        self._pair.sync_replica()

    def fail_over(self) -> None:
        """Promote the replica, and expire any of its keys whose TTL has run out since the sync."""
        self._disconnect_all()
        self._admin.close()
        self._pair.take_over()
        self._admin = RawConnection(self._server)
        self._model.replace_keys(self._replica_keys)
        unblocked_replies = self.unblocked_replies
        self.expire(self.now_ms)
        self.unblocked_replies = unblocked_replies

    def begin_outage(self) -> None:
        self._pair.begin_outage()
        self._disconnect_all()

    def end_outage(self) -> None:
        """Make the server reachable again, with its data intact."""
        if self._pair.down:
            self._pair.end_outage()
            self._compare_contents()

    def _disconnect_all(self) -> None:
        """Make the server close every connection except the administrative one."""
        self._broken_watches |= {name for name, *_ in self._model.snapshot().watches}
        self.unblocked_replies = self._model.disconnect()
        self._admin.exchange([(b"CLIENT", b"KILL", b"TYPE", b"normal", b"SKIPME", b"yes")])
        for connection in self._connections.values():
            connection.expect_closed()
        self._connections.clear()

    def _expect_unreachable(self) -> None:
        try:
            # Without the process, the error does not wait a second to see whether it exits.
            RawConnection(replace(self._server, process=None)).close()
        except ServerGone:
            return
        raise LabkitError(f"{self.where}: {self._server.name} should be down but is reachable.")

    def _skips_exec(self, command: Command) -> bool:
        """Return whether this is an EXEC that a client would not send after losing its WATCH."""
        watched = command.session in self._broken_watches
        if command.name in ("EXEC", "UNWATCH"):
            self._broken_watches.discard(command.session)
        return watched and command.name == "EXEC"

    def _disconnect(self, session: str) -> None:
        """Close a connection and wait for the server to notice, so it cannot consume a push."""
        client_id = self._connections[session].id
        self._connections.pop(session).close()
        self._wait_for_client_state(client_id, rb"^\$0\r\n", "still lists a closed connection")

    def _send_blocking(self, command: Command) -> None:
        """Send a blocking command without a timeout, and wait until the client is blocked."""
        connection = self._connections[command.session]
        client_id = connection.id  # CLIENT ID cannot be sent once the connection is blocked
        connection.select_database(command.db)
        argv, read = list(command.argvs[0]), StreamRead.parse(command.argvs[0])
        argv[read.options[b"BLOCK"] + 1 if read else -1] = b"0"
        connection.send([tuple(argv)])
        self._wait_for_client_state(client_id, rb" flags=\w*b", f"did not block on {command}")

    def _wait_for_client_state(self, client_id: bytes, pattern: bytes, failure: str) -> None:
        """Wait until a connection's CLIENT LIST entry matches `pattern`."""
        probes: list[Argv] = [(b"CLIENT", b"LIST", b"ID", client_id)]
        wait_until(
            lambda: re.search(pattern, self._admin.exchange(probes)[0]),
            f"{self.where}: {self._server.name} {failure}.",
        )

    def _compare_unblocked_reply(self, command: Command, simulated: bytes) -> None:
        """Read the server's reply to a command that was blocked, and compare it to the model's."""
        real = self._connections[command.session].receive(1)[0]
        if _normalize_replies(command, simulated) != _normalize_replies(command, real):
            raise self._disagreement(f"the late reply to {command}", simulated, real)

    def close(self) -> None:
        """Close all connections. On the user's own server, delete the keys that this run wrote."""
        with contextlib.suppress(LabkitError):
            for db, key in self._written if self._server.process is None else ():
                self._admin.exchange([(b"DEL", key)], db)
        for connection in (self._admin, *self._connections.values()):
            connection.close()
        with contextlib.suppress(LabkitError):
            self._pair.close()

    def _postpone_expiry(self, db: int) -> list[Argv]:
        """Return the commands that prevent keys from expiring in real time."""
        snapshot = self._model.snapshot()
        self._model.restore(snapshot)  # the search also does this between commands
        self._written |= snapshot.keys.keys()
        return [
            (b"PEXPIREAT", name, self._postponed_expiry_ms, b"GT")
            for (key_db, name), key in snapshot.keys.items()
            if key_db == db and key.expires_at_ms is not None
        ]

    def _compare_contents(self) -> None:
        """Raise Disagreement unless the server and the model hold the same data."""
        fingerprint = self._model.snapshot().fingerprint
        for db in {0} | {key_db for key_db, _ in self._written}:
            if (db, fingerprint) not in self._probe_cache:
                probes = self._content_probes(db)
                self._probe_cache[db, fingerprint] = probes, self._query_model(probes, db)
            probes, simulated_replies = self._probe_cache[db, fingerprint]
            real_replies = self._admin.exchange(probes, db)
            for argv, simulated, real in zip(probes, simulated_replies, real_replies, strict=True):
                if _normalize_reply(argv, simulated) != _normalize_reply(argv, real):
                    raise self._disagreement(f"the reply to {describe((argv,))}", simulated, real)

    def _content_probes(self, db: int) -> list[Argv]:
        """Return commands that read every key's type, value and TTL in one database."""
        keys = [name for key_db, name in self._model.snapshot().keys if key_db == db]
        kinds = self._query_model([(b"TYPE", key) for key in keys], db)
        probes: list[Argv] = [(b"KEYS", b"*")]
        for key, kind in zip(keys, map(resp.decode, kinds), strict=True):
            if kind not in _READ_COMMANDS:
                raise LabkitError(f"A key of type {kind.decode()} cannot be compared yet.")
            command, *arguments = _READ_COMMANDS[kind]
            probes += [(b"TYPE", key), (command, key, *arguments), (b"PTTL", key)]
        return probes

    def _query_model(self, commands: Sequence[Argv], db: int) -> list[bytes]:
        reply = self._model.execute(Command(tuple(commands), "probe", db=db), self.now_ms)
        assert isinstance(reply, bytes)
        return split(reply)

    def _disagreement(self, what: str, simulated: bytes, real: bytes) -> Disagreement:
        error = KeysDiffer if what.endswith(" KEYS *") else Disagreement
        return error(self.where, what, resp.show(simulated), resp.show(real), self._server.name)


def _with_generated_ids(command: Command, simulated: bytes) -> list[Argv]:
    """Replace the `*` of each XADD with the ID in the model's reply."""
    argvs, result = list(command.argvs), resp.decode(simulated)
    results = [None, *result] if len(argvs) > 1 and isinstance(result, list) else [result]
    for index, (argv, entry_id) in enumerate(zip(command.argvs, results, strict=False)):
        if argv[0].upper() == b"XADD" and isinstance(entry_id, bytes) and b"*" in argv[2:]:
            star = argv.index(b"*", 2)
            if entry_id not in argv[2:star]:  # after an explicit ID, "*" is data
                argvs[index] = (*argv[:star], entry_id, *argv[star + 1 :])
    return argvs


def _normalize_replies(command: Command, raw: bytes) -> list[Any]:
    """Normalize a command's replies. The results inside an EXEC reply are treated separately."""
    *queued, last = split(raw)
    if len(command.argvs) > 1 and last[:1] == b"*" and last != NULL_ARRAY:
        return [*queued, *map(_normalize_reply, command.argvs[1:-1], array_elements(last))]
    return [*map(_normalize_reply, command.argvs, [*queued, last])]


def _normalize_reply(argv: Argv, raw: bytes) -> Any:
    """Reduce a reply to the part that must be equal on the server and in the model."""
    name = argv[0].upper()
    if raw in (NULL_ARRAY, resp.NIL):  # RESP2 has two nulls, but fakeredis has only one
        return resp.NIL
    if raw[:1] == b"-":
        return raw.split(b" ")[0]
    if name in _TIME_COMMANDS and raw[:2] != b":-":
        return "a time"
    if name == b"XPENDING" and len(argv) > 3:
        return [(entry_id, consumer, count) for entry_id, consumer, _, count in resp.decode(raw)]
    if name in (b"XPENDING", b"XREADGROUP"):  # these contain null arrays
        return resp.decode(raw)
    if name in _UNORDERED_COMMANDS and raw[:1] == b"*":
        items = array_elements(raw)
        return sorted(zip(items[::2], items[1::2], strict=True) if name == b"HGETALL" else items)
    return raw
