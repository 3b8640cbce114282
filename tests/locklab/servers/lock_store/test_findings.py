"""The findings that the lock store check derives from a server's configuration."""

import pytest

from locklab.servers.lock_store.findings import ServerConfig, assess
from locklab.servers.lock_store.texts import ASSESSMENTS

QUIET = {
    "redis_version": "7.0.15",
    "role": "master",
    "maxmemory": 0,
    "evicted_keys": 0,
    "connected_slaves": 0,
    "aof_enabled": 0,
}
SETTINGS = {
    "maxmemory-policy": "noeviction",
    "maxmemory": "0",
    "appendonly": "no",
    "appendfsync": "everysec",
    "no-appendfsync-on-rewrite": "no",
    "save": "",
    "min-replicas-to-write": "0",
}
FORBIDDEN = dict.fromkeys(SETTINGS)


def found(about, *, info=None, settings=None, releases=(), sections=("keyspace",)):
    """Assess a quiet server with these changes. None removes a field from INFO."""
    info = {name: value for name, value in (QUIET | (info or {})).items() if value is not None}
    settings = SETTINGS | (settings or {})
    return assess(ServerConfig("here", info, settings, releases, frozenset(sections)))[about]


CASES = [
    ("role", {"info": {"role": "slave"}}, "role: replica", "this server is a replica"),
    (
        "cluster",
        {"info": {"cluster_enabled": 1}},
        "cluster: one node",
        "only this node was checked",
    ),
    (
        "eviction",
        {"settings": FORBIDDEN, "info": {"maxmemory_policy": "volatile-lru", "maxmemory": None}},
        "eviction: with a TTL",
        "maxmemory-policy volatile-lru, maxmemory unknown",
    ),
    (
        "eviction",
        {"settings": {"maxmemory-policy": "allkeys-lru"}, "info": {"evicted_keys": 5}},
        "eviction: any key",
        "maxmemory-policy allkeys-lru, no maxmemory, 5 keys evicted since it started",
    ),
    (
        "eviction",
        {"settings": FORBIDDEN, "info": {"maxmemory": "1gb", "evicted_keys": 5}},
        "eviction: observed",
        "maxmemory-policy unknown, maxmemory unknown, 5 keys evicted since it started",
    ),
    ("eviction", {}, "eviction: never", "maxmemory-policy noeviction, no maxmemory"),
    (
        "eviction",
        {"settings": {"maxmemory": "3000000"}},
        "eviction: never, with a limit",
        "maxmemory-policy noeviction, maxmemory 3,000,000 bytes",
    ),
    (
        "eviction",
        {
            "settings": {"maxmemory": "9", "maxmemory-policy": "allkeys-lru"},
            "info": {"evicted_keys": 1200},
        },
        "eviction: any key",
        "maxmemory-policy allkeys-lru, maxmemory 9 bytes, 1,200 keys evicted since it started",
    ),
    (
        "eviction",
        {"settings": {"maxmemory": "9", "maxmemory-policy": "volatile-ttl"}},
        "eviction: with a TTL",
        "maxmemory-policy volatile-ttl, maxmemory 9 bytes",
    ),
    (
        "eviction",
        {"settings": {"maxmemory-policy": "volatile-lru"}},
        "eviction: no memory limit",
        "maxmemory-policy volatile-lru, no maxmemory",
    ),
    (
        "eviction",
        {"settings": FORBIDDEN},
        "eviction: unknown",
        "maxmemory-policy unknown, no maxmemory",
    ),
    (
        "eviction",
        {"settings": FORBIDDEN, "info": {"maxmemory_policy": "allkeys-lfu", "maxmemory": 7}},
        "eviction: any key",
        "maxmemory-policy allkeys-lfu, maxmemory 7 bytes",
    ),
    *[
        (
            "persistence",
            {"settings": {"appendonly": "yes", "appendfsync": sync}},
            f"persistence: {sync}",
            f"appendonly yes, appendfsync {sync}",
        )
        for sync in ("always", "everysec", "no")
    ],
    *[
        (
            "persistence",
            {
                "settings": {
                    "appendonly": "yes",
                    "appendfsync": "always",
                    "no-appendfsync-on-rewrite": pauses,
                }
            },
            state,
            f"appendonly yes, appendfsync always, no-appendfsync-on-rewrite {pauses or 'unknown'}",
        )
        for pauses, state in [
            ("yes", "persistence: always, except during rewrites"),
            (None, "persistence: unknown"),
        ]
    ],
    (
        "persistence",
        {"settings": {"save": "3600 1"}},
        "persistence: snapshots",
        'appendonly no, save "3600 1"',
    ),
    ("persistence", {}, "persistence: none", 'appendonly no, save ""'),
    (
        "persistence",
        {"settings": FORBIDDEN},
        "persistence: no append-only file",
        "appendonly no, save unknown",
    ),
    (
        "persistence",
        {"settings": {"appendonly": None}, "info": {"aof_enabled": None}},
        "persistence: unknown",
        'appendonly unknown, save ""',
    ),
    (
        "persistence",
        {"settings": {"appendonly": "yes", "appendfsync": "managed"}},
        "persistence: unknown",
        "appendonly yes, appendfsync managed",
    ),
    (
        "persistence",
        {"settings": FORBIDDEN, "info": {"aof_enabled": 1}},
        "persistence: unknown",
        "appendonly yes, appendfsync unknown",
    ),
    ("replicas", {}, "replicas: none", "0 connected, min-replicas-to-write 0"),
    (
        "replicas",
        {"info": {"connected_slaves": 2}},
        "replicas: some",
        "2 connected, min-replicas-to-write 0",
    ),
    (
        "replicas",
        {"info": {"connected_slaves": 2}, "settings": {"min-replicas-to-write": "1"}},
        "replicas: minimum required",
        "2 connected, min-replicas-to-write 1",
    ),
    ("replicas", {"info": {"role": "slave"}}, "replicas: some", "this server replicates a primary"),
    (
        "replicas",
        {"settings": {"min-replicas-to-write": "1"}},
        "replicas: minimum required",
        "0 connected, min-replicas-to-write 1",
    ),
    (
        "replicas",
        {"info": {"repl_backlog_active": 1}},
        "replicas: disconnected",
        "0 connected, min-replicas-to-write 0, replication backlog active",
    ),
    (
        "replicas",
        {"info": {"connected_slaves": None}},
        "replicas: unknown",
        "number unknown, min-replicas-to-write 0",
    ),
    *[
        ("other keys", output, "other keys: unknown", "the server does not report its key counts")
        for output in ({"sections": ()}, {"info": {"db0": {"keys": 3}}}, {"info": {"db0": "3"}})
    ],
    ("other keys", {}, "other keys: none", "0 in total, 0 without a TTL"),
    (
        "other keys",
        {"info": {"db0": {"keys": 3, "expires": 3}}},
        "other keys: with a TTL",
        "3 in total, 0 without a TTL",
    ),
    (
        "other keys",
        {
            "info": {
                "db0": {"keys": 3, "expires": 3},
                "db12": {"keys": 2000, "expires": 1},
                "dbsize": 1,
            }
        },
        "other keys: without a TTL",
        "2,003 in total in 2 databases, 1,999 without a TTL",
    ),
    (
        "release",
        {"releases": ("DELEX",)},
        "release: known",
        "DELEX or a script that compares and deletes",
    ),
    ("release", {"releases": None}, "release: unknown", "COMMAND INFO is not available"),
]


@pytest.mark.parametrize(("about", "output", "state", "seen"), CASES)
def test_each_state_has_its_finding(about, output, state, seen):
    finding = found(about, **output)
    assert finding.observed == seen
    assert (finding.level, finding.explanation, finding.advice) == ASSESSMENTS[state]


def test_every_assessment_has_a_test_case():
    assert {state for _, _, state, _ in CASES} == set(ASSESSMENTS)


def test_every_risk_has_advice():
    assert all(do for level, _, do in ASSESSMENTS.values() if level == "risk")


def test_the_report_counts_risks_and_unknowns():
    store = assess(
        ServerConfig("db.example:6379", QUIET | {"valkey_version": "9.1.2"}, FORBIDDEN, None)
    )
    text = str(store)
    assert text.startswith(
        "Valkey 9.1.2 at db.example:6379: suitability for locks\n\nunknown  evic"
    )
    assert text.endswith("1 risk, 3 unknown. This check is read-only.")
    assert max(map(len, text.splitlines())) <= 96
    with pytest.raises(KeyError, match="there are findings about eviction, persistence"):
        store["evictions"]
