"""Give the fix for a lock in the terms of the library that sends its commands.

Laravel's features are recognized by their keys, and other locks by the files on the call stack
between the user's code and Redis. The lock review has the same fixes in full.
"""

import re
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from locklab.command.report.locks import Misuse
from locklab.command.report.sources import called_files
from locklab.engine.invariants.locks.findings import Flaw
from locklab.engine.model.formatting import duration
from locklab.programs.call_stacks import Stack

_HOUR_MS = 3_600_000
_PACKAGE = re.compile(r".*/(?:(?:site|dist)-packages/(\w+)|vendor/([\w.-]+/[\w.-]+))")
#: The table below covers their locks. Otherwise, they only pass on the user's own commands.
_KNOWN_PACKAGE = re.compile(
    r"(laravel/framework|(illuminate|symfony|predis)/.*|(django_)?(redis|valkey)|django|asgiref)"
)


class Library(NamedTuple):
    """A way to lock.

    Attributes:
        sign: a regular expression for its key or its file.
        ttl: how to set the TTL.
        fixes: those that differ from `FIXES`. One that contains {ttl} applies only after an expiry.
        declaration: a regular expression for the user's line, if that is not on the call stack.
        renewal: how to renew the lock, if that is possible.
        late_ttl: the fix if the TTL is set, but by a second command that may be the library's.
    """

    sign: str
    ttl: str
    fixes: Mapping[Flaw, str] = {}
    declaration: str = ""
    renewal: str = ""
    late_ttl: str = ""


_OWN_RELEASE = (
    "This DEL is Laravel's own, so you cannot change it. It matters only if a run outlasts the TTL "
    "of {ttl}, so keep that well above your slowest run."
)
_FEATURES = (
    Library(
        "laravel-queue-overlap:",
        "Call ->expireAfter($seconds) on WithoutOverlapping, with more than the job's $timeout.",
        declaration=r"new\s+[\w\\]*WithoutOverlapping\b",
    ),
    Library(
        "laravel_unique_job:",
        "Set the job's public $uniqueFor, in seconds, above its wait in the queue plus all "
        "attempts.",
        {
            Flaw.FOREIGN_RELEASE: "This DEL is Laravel's own. It matters only if a job outlasts "
            "its $uniqueFor of {ttl}, so keep that above the wait in the queue plus all attempts."
        },
        declaration=r"\bimplements\b[^{;]*\bShouldBeUnique",
    ),
    Library(
        "illuminate:cache:flexible:lock:",
        "Give Cache::flexible() a fourth argument such as ['seconds' => 60], above your slowest "
        "refresh.",
        declaration=r"(::|->)flexible\(",
    ),
    Library(
        r"framework/schedule-[\da-f]{40}\b",  # onOneServer() appends the time
        "Pass a TTL well above your slowest run to withoutOverlapping($minutes).",
        {Flaw.FOREIGN_RELEASE: f"{_OWN_RELEASE} Set it with withoutOverlapping($minutes)."},
        declaration=r"->withoutOverlapping\(",
    ),
    Library(
        "framework/command-",
        "Return a TTL well above your slowest run from the command's isolationLockExpiresAt().",
        {Flaw.FOREIGN_RELEASE: f"{_OWN_RELEASE} The command's isolationLockExpiresAt() sets it."},
        declaration=r"\bimplements\b[^{;]*\bIsolatable\b",
    ),
)
#: The first match counts, so a wrapper precedes what it calls.
_CALLS = (
    Library(
        r"/illuminate/session/middleware/startsession\.php",
        "Pass a TTL above your slowest request to the route's block($lockSeconds).",
    ),
    Library(
        r"/illuminate/\w+/limiters/concurrencylimiter",
        "Pass a TTL above your slowest run to the funnel's releaseAfter($seconds).",
    ),
    Library(
        r"/illuminate/cache/\w*lock\.php",
        "Pass a TTL above your slowest run, as in Cache::lock($name, $seconds).",
        {
            Flaw.FOREIGN_RELEASE: "Call release(), not forceRelease(), on the object that acquired "
            "the lock, and let Laravel choose its owner.",
            Flaw.IGNORED_REFUSAL: "Do the work only if $lock->get() returns true, or pass it to "
            "get() as a callback.",
            Flaw.WORK_AFTER_WAIT: "When block() throws LockTimeoutException, or the last get() "
            "returns false, stop or retry later.",
            Flaw.WORK_AFTER_ERROR: "If get() or block() throws a Redis error, stop or retry later.",
            Flaw.RELEASED_EARLY: "Do the work, including any commit, inside the callback of get() "
            "or block(), or before you call release().",
        },
    ),
    Library(
        r"/illuminate/cache/repository\.php",
        "Acquire it with Cache::add($key, true, $seconds), with a TTL above your slowest run.",
        {
            Flaw.NOT_ATOMIC: "Acquire it with Cache::lock($name, $seconds)->get(), and act only on "
            "that result.",
            Flaw.FOREIGN_RELEASE: "Cache::forget() does not check the owner. Use "
            "Cache::lock($name, $seconds) and its release() instead, in all workers at once.",
            Flaw.IGNORED_REFUSAL: "Do the work only if Cache::add() returns true.",
        },
    ),
    Library(
        r"/symfony/(component/)?lock/",
        "Pass a TTL above your slowest run, as in createLock($name, ttl: $seconds).",
        {
            Flaw.FOREIGN_RELEASE: "Call createLock() for each job, and free the lock only with its "
            "release().",
            Flaw.IGNORED_REFUSAL: "Do the work only if $lock->acquire() returns true.",
            Flaw.WORK_AFTER_ERROR: "If acquire() throws LockAcquiringException, stop or retry "
            "later.",
            Flaw.RELEASED_EARLY: "Pass autoRelease: false to createLock(), or Symfony releases the "
            "lock when its object is destroyed. Call release() in a finally block, after the work "
            "and any commit, and only log its exceptions.",
        },
        renewal="Or call $lock->refresh() before each batch, and let its exception stop the job.",
    ),
    Library(
        r"/(redis|valkey)/(asyncio/)?lock\.py",
        "Pass a TTL above your slowest run, as in lock(name, timeout=seconds).",
        {
            Flaw.FOREIGN_RELEASE: "Free the lock only with its release(), and let it choose its "
            "token.",
            Flaw.FOREIGN_RENEWAL: "Renew it with lock.reacquire(), and stop if that raises.",
            Flaw.IGNORED_REFUSAL: "Do the work only if lock.acquire() returns True.",
            Flaw.WORK_AFTER_WAIT: "When acquire() returns False, or the with statement raises "
            "LockError, stop or retry later.",
            Flaw.WORK_AFTER_ERROR: "If acquiring the lock raises RedisError, stop or retry later.",
            Flaw.RELEASED_EARLY: "Do the work, including any commit, inside the with block, or "
            "before you call release().",
        },
        renewal="Or call lock.reacquire() before each batch, and let its exception stop the job.",
        late_ttl="The TTL is set only by a second command, as old versions of redis-py do. Upgrade "
        "it, so that lock(name, timeout=seconds) acquires the lock with its TTL in one command.",
    ),
    Library(
        r"/django(/core/cache|_redis)/",
        "Acquire it with cache.add(key, 1, timeout=seconds), with a TTL above your slowest run.",
        {
            Flaw.NOT_ATOMIC: "Acquire it with cache.add(key, 1, timeout=seconds), and act only on "
            "that result.",
            Flaw.FOREIGN_RELEASE: "cache.delete() does not check the owner. Use redis-py's lock, "
            "or django-redis's cache.lock(), with a timeout.",
            Flaw.FOREIGN_RENEWAL: "Django's cache does not check the owner. Use redis-py's lock, "
            "and renew it with reacquire().",
            Flaw.IGNORED_REFUSAL: "Do the work only if cache.add() returns True.",
        },
    ),
)
_OTHER = Library(
    "",
    "The library {name} acquires this lock. Set its TTL option above your slowest run.",
    {
        Flaw.NO_TTL: "The library {name} sends this command. Set its TTL option above your slowest "
        "run. If it has none, or sets the TTL with a second command, use another lock, or be ready "
        "to remove this one after a crash.",
        Flaw.NOT_ATOMIC: "The library {name} sends this command. Use a call or another library "
        "that acquires the lock atomically.",
        Flaw.FOREIGN_RELEASE: "The library {name} sends this command. It matters only if a run "
        "outlasts the TTL of {ttl}, so keep that well above your slowest run, or use a lock that "
        "checks its owner.",
        Flaw.FOREIGN_RENEWAL: "The library {name} sends this command. Keep the TTL well above your "
        "slowest run, or use a lock that checks its owner.",
    },
    late_ttl="The library {name} acquires this lock, and its TTL is set only by a second command. "
    "Upgrade the library, or use a lock that acquires with its TTL in one command.",
)


def feature_of(key: str) -> Library | None:
    return next((each for each in _FEATURES if re.search(each.sign, key)), None)


def fix_for(misuse: Misuse, stacks: Iterable[Stack], *, has_late_ttl: bool = False) -> str:
    """Return the library's fix, or else the general one. `stacks` belong to the lock's commands."""
    files = [file for stack in stacks for file in called_files(stack)]
    packages = ("".join(match.groups("")) for match in map(_PACKAGE.match, files) if match)
    name = next((each for each in packages if not _KNOWN_PACKAGE.fullmatch(each)), "")
    called = (each for each in _CALLS if re.search(each.sign, "\n".join(files), re.IGNORECASE))
    library = feature_of(misuse.key) or (_OTHER if name else next(called, None))
    if library is None or misuse.flaw is None:
        return misuse.fix
    fixes = {Flaw.NO_TTL: library.ttl, Flaw.OUTLASTED: f"{library.ttl} {library.renewal}".strip()}
    fix = {**fixes, **library.fixes}.get(misuse.flaw)
    if misuse.flaw is Flaw.NO_TTL and has_late_ttl:
        fix = library.late_ttl or fix
    if fix is None or ("{ttl}" in fix and not misuse.expired_ttl_ms):
        return misuse.fix
    return fix.format(name=name, ttl=_in_hours_if_whole(misuse.expired_ttl_ms))


def _in_hours_if_whole(ms: int) -> str:
    hours, rest = divmod(ms, _HOUR_MS)
    return duration(ms) if rest else f"{hours} hour{'s' * (hours != 1)}"
