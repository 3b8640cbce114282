"""Check whether a Redis server's configuration is suitable for locks, without changing it.

Call `check_lock_store("redis://localhost:6379")`, or use the `lock-store` command.

    urls      parses the URLs of Laravel, Symfony, Predis and redis-py
    reading   queries the server, using only INFO, CONFIG GET and COMMAND INFO
    failures  explains why a server could not be checked
    findings  classifies the settings and formats the report
    texts     the explanation and advice for each classification
"""

from typing import TYPE_CHECKING

from locklab.engine.model.lazy import lazy

if TYPE_CHECKING:
    from locklab.servers.lock_store.findings import Finding, LockStore
    from locklab.servers.lock_store.reading import check_lock_store

#: The module that defines each public name, imported on first use.
_EXPORTS = {"check_lock_store": ".reading", "LockStore": ".findings", "Finding": ".findings"}

__all__ = ["Finding", "LockStore", "check_lock_store"]
__getattr__ = lazy(__name__, _EXPORTS)
