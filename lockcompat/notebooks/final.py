"""The main lesson of each chapter, as a table."""

from __future__ import annotations

from locklab.drawing.tables import Records

ROWS = (
    ("00. Start here", "State the invariant before you choose a lock."),
    ("01. Break a naive lock", "Acquire the lock and set its TTL in one atomic command."),
    ("02. Acquire and release", "Use a unique owner token, and release with compare-and-delete."),
    ("03. Lease expiry", "A lease can expire while its holder is still working."),
    ("04. Fencing tokens", "The protected resource must reject stale writes."),
    ("05. Database alternatives", "Let the database enforce invariants about its own data."),
    ("05b. Transaction pitfalls", "Know which race conditions your isolation level allows."),
    ("06. Contention", "Limit the wait, and retry with backoff and jitter."),
    ("07. Timeouts and idempotency", "After a timeout, retry with the same idempotency key."),
    ("08. Redis failures", "A failover or an eviction can remove a lock that is still held."),
    ("09. Testing and monitoring", "Test with pauses and crashes, and monitor expired leases."),
    ("10. Choose a design", "Rely on a Redis lock alone only if a rare overlap is harmless."),
)


def final_table() -> Records:
    """Summarize the course in one row per chapter."""
    return Records(("chapter", "main lesson"), ROWS)
