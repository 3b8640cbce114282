"""Make a real server lose its locks. Each function returns sentences that say what happened.

The sentences contain nothing that depends on timing, so they are the same in every run.
"""

import time
from contextlib import closing
from typing import cast

import redis

from locklab.engine.model.formatting import format_value
from locklab.servers.failover import FailoverPair
from locklab.servers.server import CLIENT_OPTIONS, Server

SHORT_LEASE_S = 1
#: The room for cached pages. About a hundred pages fill it.
CACHE_BYTES, PAGE = 1_000_000, "x" * 10_000
#: Eviction picks its victims from random samples, so a lock can survive many rounds.
MIN_PAGES, MAX_PAGES = 200, 10_000


def expire_leases(server: Server, *, fast_forward: bool) -> list[str]:
    """Wait until every key with a TTL has expired."""
    with _client(server) as client:
        leases = _leases(client)
        if not leases:
            return ["No key has a TTL, so nothing expires."]
        sentences = []
        if fast_forward:
            for key in leases:
                client.expire(key, SHORT_LEASE_S, lt=True)
            sentences.append(f"To save you the wait, we cut the TTL to {SHORT_LEASE_S} s.")
        while _leases(client):
            time.sleep(0.02)
    return sentences + [f"{format_value(key)} expires." for key in leases]


def fail_over(pair: FailoverPair) -> list[str]:
    """Kill the primary and promote its replica, which `pair.sync_replica` has cut off."""
    with _client(pair.server) as client:
        keys = _keys(client)
    assert pair.server.process is not None
    pair.server.process.kill()
    pair.server.process.wait()
    pair.take_over()
    with _client(pair.server) as client:
        lost = [key for key in keys if not client.exists(key)]
    return [
        "The primary is killed (SIGKILL), and the replica is promoted.",
        *(f"The new primary has never heard of {format_value(key)}." for key in lost),
    ]


def fill_memory(server: Server, policy: str) -> list[str]:
    """Cache pages until the server has evicted the leases or refuses to store more.

    The pages and the memory limit are then removed, so that later commands evict nothing.
    """
    with _client(server) as client:
        keys, leases = _keys(client), _leases(client)
        client.config_set("maxmemory-policy", policy)
        client.config_set("maxmemory", client.info("memory")["used_memory"] + CACHE_BYTES)
        sentences = [f"Cached pages fill the server's memory (maxmemory-policy {policy})."]
        try:
            for number in range(MAX_PAGES):
                client.set(f"cached-page:{number}", PAGE, ex=3600)
                if number >= MIN_PAGES and not (leases and client.exists(*leases)):
                    break
        except redis.OutOfMemoryError:
            sentences.append("The server rejects the next page with an out-of-memory error.")
        client.config_set("maxmemory", 0)
        if pages := client.keys("cached-page:*"):
            client.delete(*pages)
        for key in keys:
            if not client.exists(key):
                sentences.append(f"To make room, the server evicts {format_value(key)}.")
            elif key in leases:
                sentences.append(f"It keeps {format_value(key)}.")
    return sentences


def _client(server: Server) -> closing[redis.Redis]:
    return closing(server.client(decode_responses=False, **CLIENT_OPTIONS))


def _keys(client: redis.Redis) -> list[bytes]:
    return sorted(cast(list[bytes], client.keys()))


def _leases(client: redis.Redis) -> list[bytes]:
    return [key for key in _keys(client) if client.pttl(key) >= 0]
