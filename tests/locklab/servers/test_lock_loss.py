"""Demonstrations of lock loss, which print the same output on Redis and Valkey."""

import pytest

from locklab import NotModelled
from locklab.servers import NoServer, lose_by_crash, lose_by_eviction, lose_by_failover, running

FAILOVER = """\
The replica is in sync with the primary.
The replication link breaks.
A at the primary:      SET lock A NX PX 60000  ->  OK
                       {:24}->  {}
The replica takes over (REPLICAOF NO ONE).
B at the new primary:  SET lock B NX PX 60000  ->  OK
The lock is held by A on the old primary and B on the new one."""


@pytest.mark.slow(portable=True)
@pytest.mark.parametrize(
    ("acknowledged", "wait", "answer"), [(False, "WAIT 1 100", 0), (True, "WAIT 1 10000", 1)]
)
def test_two_primaries_grant_the_same_lock(kind, acknowledged, wait, answer):
    """Even a successful WAIT does not help if a different replica is promoted."""
    assert lose_by_failover(kind, acknowledged=acknowledged) == FAILOVER.format(wait, answer)


def test_a_restart_recovers_only_persisted_locks(kind):
    """A snapshot restores A's released lock instead of B's current one."""
    assert lose_by_crash(kind).splitlines()[1:] == [
        "nothing                           there is no lock",
        "periodic snapshots                A holds the lock",
        "every command (append-only file)  B holds the lock",
    ]


@pytest.mark.slow(portable=True)
def test_only_noeviction_keeps_the_lock_when_memory_is_full(kind):
    assert lose_by_eviction(kind).splitlines()[1:] == [
        "noeviction        kept      writes fail",
        "volatile-lru      evicted   writes fail",
        "allkeys-lru       evicted   writes succeed",
    ]


def test_the_kind_started_never_selects_a_users_server(server, monkeypatch):
    monkeypatch.setenv("LABKIT_REDIS_URL", server.url)
    with running("started") as ours:
        assert ours.process is not None
    monkeypatch.setattr("locklab.servers.launcher._executables", dict)
    with pytest.raises(NoServer, match="There is no real server here"), running("started"):
        pass


def test_the_failover_demo_rejects_a_users_server(server, monkeypatch):
    with server.client() as client:
        client.flushall()
    monkeypatch.setenv("LABKIT_REDIS_URL", server.url)
    with pytest.raises(NotModelled, match="A failover needs a second server"):
        lose_by_failover("url")
