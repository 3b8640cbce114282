"""Demonstrate how a real server loses a lock through a failover, a crash or eviction.

Each function returns a printable report. The demonstrations are destructive, so they are meant for
temporary servers that Lock Lab starts, not for the user's own.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from tempfile import TemporaryDirectory

import redis

from locklab.engine.model.formatting import table
from locklab.servers.failover import (
    CONFIGURE_FAST_SYNC,
    UNREACHABLE_PRIMARY,
    command_sender,
    temporary_tcp_port,
)
from locklab.servers.launcher import STARTED, running, running_in
from locklab.servers.server import Server, wait_until

LEASE_MS = 60_000


def lose_by_failover(kind: str = STARTED, *, acknowledged: bool = False) -> str:
    """Show two clients holding one lock after a replica that missed the lock is promoted.

    Args:
        acknowledged: add a second replica that acknowledges the lock, so that WAIT succeeds.
    """
    with ExitStack() as stack:
        primary = stack.enter_context(running(kind))
        successor, *others = (
            primary.extra_server(name, "A failover")
            for name in ("successor", "witness")[: 1 + acknowledged]
        )
        old_primary, new_primary = (
            stack.enter_context(server.client()) for server in (primary, successor)
        )
        with temporary_tcp_port(primary) as port:
            for replica in (successor, *others):
                _start_replication(replica, port)
            wait_until(
                lambda: (
                    old_primary.set("hello", 1)
                    and old_primary.wait(1 + acknowledged, 20) > acknowledged
                ),
                "The replicas did not sync with the primary.",
            )
            # WAIT returns at the first acknowledgement, so the long timeout causes no delay.
            return "\n".join(
                _failover(old_primary, new_primary, timeout_ms=10_000 if acknowledged else 100)
            )


def _failover(old_primary: redis.Redis, new_primary: redis.Redis, timeout_ms: int) -> Iterator[str]:
    yield "The replica is in sync with the primary."
    new_primary.execute_command("REPLICAOF", *UNREACHABLE_PRIMARY)
    yield "The replication link breaks."
    yield f"A at the primary:      SET lock A NX PX {LEASE_MS}  ->  {_acquire(old_primary, 'A')}"
    wait = f"WAIT 1 {timeout_ms}"
    yield f"                       {wait:24}->  {old_primary.wait(1, timeout_ms)}"
    new_primary.execute_command("REPLICAOF", "NO", "ONE")
    yield "The replica takes over (REPLICAOF NO ONE)."
    yield f"B at the new primary:  SET lock B NX PX {LEASE_MS}  ->  {_acquire(new_primary, 'B')}"
    holders = [str(client.get("lock")) for client in (old_primary, new_primary)]
    yield f"The lock is held by {holders[0]} on the old primary and {holders[1]} on the new one."


def _start_replication(replica: Server, port: bytes) -> None:
    with command_sender(replica) as send:
        send(CONFIGURE_FAST_SYNC)
        send((b"REPLICAOF", b"127.0.0.1", port))


def _acquire(client: redis.Redis, name: str) -> str:
    return "OK" if client.set("lock", name, nx=True, px=LEASE_MS) else "(nil)"


#: The server options for each persistence mode.
PERSISTENCE = {
    "nothing": (),
    "periodic snapshots": ("--save", "3600 1"),
    "every command (append-only file)": ("--appendonly", "yes", "--appendfsync", "always"),
}


def lose_by_crash(kind: str = STARTED) -> str:
    """Show who holds the lock after A releases it, B acquires it and the server crashes."""
    rows: list[tuple[str, ...]] = [("saved to disk", "after kill -9 and a restart")]
    for description, settings in PERSISTENCE.items():
        with TemporaryDirectory(prefix="labkit-") as folder:
            with running_in(kind, Path(folder), *settings) as server, server.client() as client:
                _acquire(client, "A")
                if "--save" in settings:
                    client.save()
                client.delete("lock")
                _acquire(client, "B")
            with running_in(kind, Path(folder), *settings) as server, server.client() as client:
                holder = client.get("lock")
                rows.append(
                    (description, f"{holder} holds the lock" if holder else "there is no lock")
                )
    return "\n".join(table(rows))


def lose_by_eviction(kind: str = STARTED, megabytes: int = 1) -> str:
    """Show which eviction policies keep a lock when cache entries fill the server's memory."""
    rows: list[tuple[str, ...]] = [("maxmemory-policy", "A's lock", "the cache")]
    with running(kind) as server, closing(server.client()) as client:
        for policy in ("noeviction", "volatile-lru", "allkeys-lru"):
            client.flushall()
            limit = int(client.info("memory")["used_memory"]) + megabytes * 1_000_000
            client.config_set("maxmemory", limit)
            client.config_set("maxmemory-policy", policy)
            _acquire(client, "A")
            full = _fill_cache(client, 20 * megabytes)
            rows.append(
                (
                    policy,
                    "kept" if client.get("lock") else "evicted",
                    "writes fail" if full else "writes succeed",
                )
            )
    return "\n".join(table(rows))


def _fill_cache(client: redis.Redis, megabytes: int) -> bool:
    """Write 10 kB cache entries without a TTL. Return whether the server rejected any."""
    full = False
    for start in range(0, megabytes * 100, 100):
        with client.pipeline(transaction=False) as pipe:
            for number in range(start, start + 100):
                pipe.set(f"page:{number}", "x" * 10_000)
            full |= any(
                isinstance(reply, Exception) for reply in pipe.execute(raise_on_error=False)
            )
    return full
