"""The explanations and recommendations in the lock-store report. `findings` selects them."""

GOOD, RISK, NOTE, UNKNOWN = "good", "risk", "note", "unknown"

_USE_FENCING = "make the protected resource reject stale writes (notebook 04)"
_CRASH_ADVICE = (
    "after a crash, grant no locks until the longest TTL has passed; or set appendonly yes, "
    f"appendfsync always and no-appendfsync-on-rewrite no; or {_USE_FENCING}"
)
_DEDICATED_SERVER = "use a dedicated server for locks"
_LOOK_IT_UP = "check the server's configuration file or your provider's console"

#: Maps "topic: case" to (level, explanation, recommendation). The recommendation may be empty.
ASSESSMENTS = {
    "role: replica": (
        RISK,
        "A replica rejects writes, and its copy of a lock lags behind the primary.",
        "acquire locks on the primary, and run this check there too",
    ),
    "cluster: one node": (
        UNKNOWN,
        "This server is part of a Redis Cluster. A lock's key decides which primary stores it, "
        "and each node has its own settings and replicas.",
        "run this check on every primary that CLUSTER NODES lists",
    ),
    "eviction: never, with a limit": (
        GOOD,
        "Locks are never evicted. When memory is full, acquiring a lock fails with an error.",
        "",
    ),
    "eviction: never": (
        GOOD,
        "Locks are never evicted. The machine's memory is the only limit.",
        "",
    ),
    "eviction: any key": (
        RISK,
        "When memory is full, any key can be evicted, including a lock that is still held.",
        f"{_DEDICATED_SERVER}, with maxmemory-policy noeviction",
    ),
    "eviction: with a TTL": (
        RISK,
        "When memory is full, keys with a TTL can be evicted. Locks have a TTL, so a lock that "
        "is still held can be evicted while cache entries without a TTL are kept.",
        f"{_DEDICATED_SERVER}, with maxmemory-policy noeviction",
    ),
    "eviction: observed": (
        RISK,
        "The server has already evicted keys, so it may also evict a lock that is still held.",
        f"{_DEDICATED_SERVER}, with maxmemory-policy noeviction",
    ),
    "eviction: no memory limit": (
        NOTE,
        "Nothing is evicted while maxmemory is unset. If a limit is set later, this policy "
        "allows locks to be evicted.",
        "set maxmemory-policy noeviction",
    ),
    "eviction: unknown": (
        UNKNOWN,
        "Under any policy except noeviction, a lock can be evicted when memory is full.",
        _LOOK_IT_UP,
    ),
    "persistence: always": (
        GOOD,
        "Each lock is written to disk before it is acknowledged, so it survives a restart "
        "with the same disk.",
        "",
    ),
    "persistence: always, except during rewrites": (
        RISK,
        "While the server saves a snapshot or rewrites its append-only file, it acknowledges "
        "locks that are not yet on disk. They are lost if the machine crashes.",
        f"set no-appendfsync-on-rewrite no; or {_USE_FENCING}",
    ),
    "persistence: everysec": (
        RISK,
        "If the machine crashes, locks acquired in about the last second are lost.",
        _CRASH_ADVICE,
    ),
    "persistence: no": (  # appendfsync no
        RISK,
        "If the machine crashes, locks that are not yet on disk are lost, typically those "
        "acquired in the last 30 seconds.",
        _CRASH_ADVICE,
    ),
    "persistence: snapshots": (
        RISK,
        "After a crash, the server loads its last snapshot. Newer locks are lost, and locks "
        "released since the snapshot reappear until they expire.",
        _CRASH_ADVICE,
    ),
    "persistence: none": (  # neither an append-only file nor snapshots
        RISK,
        "The server is empty after a restart, so another worker can acquire a lock while its "
        "previous holder is still working.",
        _CRASH_ADVICE,
    ),
    "persistence: no append-only file": (
        RISK,
        "A crash loses every lock acquired since the last snapshot, or all locks if the server "
        "saves no snapshots.",
        _CRASH_ADVICE,
    ),
    "persistence: unknown": (
        UNKNOWN,
        "A restart may lose locks that are still held.",
        _LOOK_IT_UP,
    ),
    "replicas: none": (
        NOTE,
        "With no replica, a failover cannot lose locks. No lock can be acquired while this "
        "server is down.",
        "",
    ),
    "replicas: some": (
        RISK,
        "Replication is asynchronous, so a failover can lose a lock, which is then granted "
        "again. A primary isolated by a network partition keeps granting locks. WAIT reduces "
        "the risk but does not remove it.",
        _USE_FENCING,
    ),
    "replicas: minimum required": (
        RISK,
        "Replication is asynchronous, so a failover can lose a lock, which is then granted "
        "again. A primary isolated by a network partition keeps granting locks until "
        "min-replicas-max-lag has passed. WAIT reduces the risk but does not remove it.",
        _USE_FENCING,
    ),
    "replicas: disconnected": (
        UNKNOWN,
        "No replica is connected now, but the server has recently taken part in replication. A "
        "failover to a disconnected replica would lose locks.",
        "find out whether a replica is down, and run this check again when it is back",
    ),
    "replicas: unknown": (
        UNKNOWN,
        "The server does not report its replicas. A managed service may still replicate "
        "asynchronously, and then a failover can lose a lock.",
        f"check your provider's documentation, or {_USE_FENCING}",
    ),
    "other keys: unknown": (
        UNKNOWN,
        "If the server also holds a cache, flushing the cache can delete the locks too.",
        _DEDICATED_SERVER,
    ),
    "other keys: none": (GOOD, "The server holds no other data that might need to be flushed.", ""),
    "other keys: with a TTL": (
        NOTE,
        "All these keys could be locks. If some are cache entries, flushing the cache deletes "
        "the locks too.",
        "",
    ),
    "other keys: without a TTL": (
        RISK,
        "Keys without a TTL are either other data or locks that never expire. Clearing that "
        "data (FLUSHDB, FLUSHALL, cache:clear) can delete locks that are still held.",
        _DEDICATED_SERVER,
    ),
    "release: known": (  # the server has a command for an atomic release
        GOOD,
        "A client can check that it owns a lock and release it atomically.",
        "",
    ),
    "release: unknown": (
        UNKNOWN,
        "A compare-and-delete Lua script works on every version.",
        "",
    ),
}
