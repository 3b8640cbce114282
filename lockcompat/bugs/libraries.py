"""A reference table of how frameworks and libraries implement their Redis locks.

Each row is based on the source or documentation of the stated version, read in December 2026.

The "rung" ranks an implementation by its safeguards, as in `locklab.locks`:
    1   GET, then SET
    2   SETNX, then EXPIRE
    3   atomic acquire, unconditional DEL
    4   owner check and DEL as separate commands
    5   atomic compare-and-delete
    5+  as 5, and a retried acquire recognizes its own token
    6   owner-checked renewal
"""

from __future__ import annotations

from typing import NamedTuple

from locklab.drawing.tables import Records
from locklab.engine.model.errors import LabkitError

FREES, RAISES, SILENT = "deletes the next holder's lock", "raises an error", "silent"


class LibraryLock(NamedTuple):
    """One row of the table.

    Attributes:
        lock: the library and its lock class or function.
        version: the version that was examined.
        rung: its safeguards, on the scale in the module docstring.
        expiry: the default TTL.
        late_release: what release does after the lease has expired.
        source: the repository and file.
    """

    lock: str
    version: str
    rung: str
    expiry: str
    late_release: str
    source: str


LOCKS = (
    LibraryLock(
        "Laravel Cache::lock on Redis",
        "13.x, June 2026",
        "5, and 6 by refresh() (2026)",
        "none (seconds = 0)",
        "returns false; lost if you pass a callback",
        "laravel/framework: src/Illuminate/Cache/RedisLock.php, Lock.php",
    ),
    LibraryLock(
        "Laravel WithoutOverlapping (jobs)",
        "13.x, July 2026",
        "5",
        "none (expireAfter = 0)",
        "silent",
        "laravel/framework: src/Illuminate/Queue/Middleware/WithoutOverlapping.php",
    ),
    LibraryLock(
        "Laravel ShouldBeUnique (jobs)",
        "13.24, August 2026",
        "5 (before 13.24: 3 to release)",
        "none (uniqueFor = 0)",
        f"{SILENT} (before 13.24, or without Queueable: {FREES})",
        "laravel/framework: src/Illuminate/Bus/UniqueLock.php",
    ),
    LibraryLock(
        "Laravel Horizon, internal Lock",
        "2026",
        "3 (2 until 2026)",
        "60 s",
        FREES,
        "laravel/horizon: src/Lock.php; issue 1738",
    ),
    LibraryLock(
        "Symfony Lock, RedisStore",
        "store 7.x, Lock 5.4.53",
        "5+, and 6 by refresh()",
        "300 s",
        SILENT,
        "symfony/lock: Store/RedisStore.php, Lock.php",
    ),
    LibraryLock(
        "Celery cookbook",
        "5.7.0",
        "3, with a local deadline check",
        "600 s",
        f"{FREES}, unless the local deadline has passed",
        "celery/celery: docs/tutorials/task-cookbook.rst",
    ),
    LibraryLock(
        "Django cache.add on Redis",
        "5.2.20",
        "3",
        "300 s",
        FREES,
        "django/django: django/core/cache/backends/redis.py",
    ),
    LibraryLock(
        "django-redis cache.lock",
        "7.0.0",
        "5, and 6 by extend()",
        "none",
        RAISES,
        "jazzband/django-redis: django_redis/client/default.py",
    ),
    LibraryLock(
        "Spring Integration RedisLockRegistry",
        "7.0.x",
        "5+, and 6 if enabled",
        "60 s",
        RAISES,
        "spring-projects/spring-integration: RedisLockRegistry.java",
    ),
    LibraryLock(
        "ShedLock, Redis providers",
        "7.x",
        "5 to acquire, 3 to release (5 with safeUpdate)",
        "must be given",
        f"{FREES} (silent with safeUpdate)",
        "lukas-krecan/ShedLock: InternalRedisLockProvider.java",
    ),
    LibraryLock(
        "Redisson RLock",
        "3.45.1",
        "5+, and 6 automatically",
        "30 s, renewed",
        RAISES,
        "redisson/redisson: RedissonLock.java",
    ),
    LibraryLock(
        "redis-py Lock",
        "8.2.1",
        "5, and 6 by extend(), reacquire()",
        "none",
        RAISES,
        "redis/redis-py: redis/lock.py",
    ),
    LibraryLock(
        "python-redis-lock",
        "4.0.1",
        "5, and 6 if enabled",
        "none",
        RAISES,
        "ionelmc/python-redis-lock: src/redis_lock/__init__.py",
    ),
    LibraryLock(
        "celery-once",
        "3.0.1",
        "5 to acquire, 3 to release",
        "3,600 s",
        FREES,
        "cameronmaske/celery-once: celery_once/backends/redis.py",
    ),
    LibraryLock(
        "huey lock_task", "3.5.5", "2", "none", FREES, "coleifer/huey: huey/api.py, huey/storage.py"
    ),
    LibraryLock(
        "node-redlock",
        "4.2.0",
        "5, and 6 by extend()",
        "must be given",
        RAISES,
        "mike-marcacci/node-redlock: redlock.js",
    ),
    LibraryLock(
        "go-redsync",
        "4.18",
        "5, and 6 by Extend()",
        "8 s",
        "returns an error",
        "go-redsync/redsync: mutex.go, scripts.go",
    ),
)

_TITLES = ("lock", "version read", "rung", "default TTL", "release after expiry", "source")


def known_locks(name: str = "") -> Records:
    """Return the locks whose name contains `name`, ignoring case; by default, all of them.

    Raises:
        LabkitError: if no lock matches.
    """
    matches = [entry for entry in LOCKS if name.lower() in entry.lock.lower()]
    if not matches:
        known = ", ".join(entry.lock for entry in LOCKS)
        raise LabkitError(f'No lock matches "{name}". Known locks: {known}.')
    return Records(_TITLES, matches)
