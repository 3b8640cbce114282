"""Model-check the unmodified locks of Python libraries, and generate docs/audit.md.

redis-py is a dependency of Lock Lab. The other libraries are skipped if they are not installed.
"""

import contextlib
import gc
import importlib
import importlib.metadata
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from locklab.engine.explore import explore
from locklab.engine.invariants.builtin import (
    freed_after_crash,
    mutual_exclusion,
    only_the_owner_releases,
)
from locklab.engine.invariants.checks import Check
from locklab.engine.report import Exploration
from locklab.engine.runtime.handles import Lab, Me
from locklab.engine.search.reply_tree import Worker

LEASE_S = 10


@dataclass(frozen=True)
class Library:
    """An adapter for one library's lock.

    Attributes:
        name: the label in the report.
        package: the distribution name on PyPI.
        key: the Redis key that the lock uses.
        claims: a paraphrase of the library's documentation. The report does not print it.
        module: the import name. It is imported before the search, because an import that consumes
            random numbers would make the first run differ from the others.
        make: creates the lock object from a Redis client.
        acquire: tries to acquire that object without blocking, and returns whether it succeeded.
        reads_clock_first: whether the lock reads the clock before its first command. All workers
            run up to that command at time 0, so these must sleep first in order to start later.
    """

    name: str
    package: str
    key: str
    claims: str
    module: str
    make: Callable[[Any], Any]
    acquire: Callable[[Any], Any] = lambda lock: lock.acquire(blocking=False)
    asyncio: bool = False
    reads_clock_first: bool = False

    @property
    def version(self) -> str:
        return importlib.metadata.version(self.package)


def _redis_py(client: Any) -> Any:
    return client.lock("lock", timeout=LEASE_S)


def _python_redis_lock(client: Any) -> Any:
    return importlib.import_module("redis_lock").Lock(client, "lock", expire=LEASE_S)


def _pottery(client: Any) -> Any:
    return importlib.import_module("pottery").Redlock(
        key="lock", masters={client}, auto_release_time=LEASE_S
    )


def _sherlock(client: Any) -> Any:
    return importlib.import_module("sherlock").RedisLock(
        "lock", client=client, expire=LEASE_S, timeout=1, retry_interval=0.5
    )


LIBRARIES = (
    Library(
        "redis-py, Lock",
        "redis",
        "lock",
        "can be shared across processes and machines; avoiding deadlocks and making clients "
        "cooperate is left to the user (docstring)",
        "redis",
        _redis_py,
    ),
    Library(
        "redis-py, asyncio Lock",
        "redis",
        "lock",
        "same as the synchronous lock (docstring)",
        "redis",
        _redis_py,
        asyncio=True,
    ),
    Library(
        "python-redis-lock, Lock",
        "python-redis-lock",
        "lock:lock",
        "a lock with optional expiry and automatic renewal (README)",
        "redis_lock",
        _python_redis_lock,
    ),
    Library(
        "pottery, Redlock on one server",
        "pottery",
        "redlock:lock",
        "a safe and reliable lock across machines (README)",
        "pottery",
        _pottery,
        reads_clock_first=True,
    ),
    Library(
        "sherlock, RedisLock",
        "sherlock",
        "lock",
        "easy-to-use inter-process locks (README)",
        "sherlock",
        _sherlock,
        lambda lock: lock.acquire(False),
    ),
)


@dataclass(frozen=True)
class Question:
    """A check that is run against every library.

    Attributes:
        text: the column heading, phrased so that "no" is the good answer.
        invariant: builds the invariant for a given lock key.
        bounds: keyword arguments for `explore`.
        client_retries: whether to use redis-py's defaults, which resend a command after a timeout.
        staggered: whether B starts after A's lease has expired. Applies only to libraries with
            `reads_clock_first`.
    """

    text: str
    invariant: Callable[[str], Check]
    bounds: Mapping[str, Any]
    client_retries: bool = False
    staggered: bool = False


def lone_worker_acquires(lab: Lab) -> str | None:
    """A worker with no competitors must not find the lock busy."""
    busy = "busy" in lab.returned.values()
    return "A is the only worker, but finds the lock busy" if busy else None


QUESTIONS = (
    Question("Can two workers acquire it at once?", lambda _: mutual_exclusion, {"pauses": 0}),
    Question(
        "Can a crash leave it locked forever?", freed_after_crash.on, {"pauses": 0, "faults": "!"}
    ),
    Question(
        "Can a stale holder release another's lock?", only_the_owner_releases.on, {"pauses": 1}
    ),
    Question(
        "Can a worker lock itself out after a lost reply?",
        lambda _: lone_worker_acquires,
        {"pauses": 0, "faults": "?", "workers": "A"},
        client_retries=True,
    ),
    Question(
        "Can two workers overlap after a pause?",
        lambda _: mutual_exclusion,
        {"pauses": 2},
        staggered=True,
    ),
)


def build_worker(library: Library, question: Question) -> Worker:
    """Build a worker that acquires the library's lock, increments a counter and releases it."""

    def delay_start(me: Me) -> None:
        # A must sleep too, because pottery treats a start time of 0 as a timer that is not running.
        if library.reads_clock_first:
            me.sleep(2 * LEASE_S if question.staggered and me.name == "B" else 1)

    def hold(me: Me) -> str:
        delay_start(me)
        lock = library.make(me.client() if question.client_retries else me.redis)
        if not library.acquire(lock):
            return "busy"
        with me.critical_section():
            me.redis.incr("work")
        lock.release()
        return "done"

    async def hold_in_a_task(me: Me) -> str:
        delay_start(me)
        lock = library.make(me.client(asyncio=True) if question.client_retries else me.aredis)
        if not await library.acquire(lock):
            return "busy"
        with me.critical_section():
            await me.aredis.incr("work")
        await lock.release()
        return "done"

    return hold_in_a_task if library.asyncio else hold


def ask(library: Library, question: Question) -> Exploration:
    """Check one question against one library, in every schedule within the bounds."""
    importlib.import_module(library.module)
    with _quiet_destructors():
        return explore(
            build_worker(library, question),
            check=question.invariant(library.key),
            moves_max=60,
            seconds_max=60,
            **question.bounds,
        )


@contextlib.contextmanager
def _quiet_destructors() -> Iterator[None]:
    """Suppress errors from locks that release themselves in `__del__`, after their run."""
    hook, sys.unraisablehook = sys.unraisablehook, lambda _: None
    try:
        yield
        gc.collect()
    finally:
        sys.unraisablehook = hook


def installed() -> Iterator[Library]:
    """Yield the libraries that are installed."""
    for library in LIBRARIES:
        try:
            importlib.metadata.version(library.package)
        except importlib.metadata.PackageNotFoundError:
            continue
        yield library


# -- the Markdown report --------------------------------------------------------------------------

_INTRODUCTION = """\
# Audit of Python lock libraries

**In the versions that we test, these libraries give the same answers.** Their locks are correct,
but a worker can lock itself out, because redis-py by default resends a command after a
timeout. Like every lock with a TTL, they also let workers overlap after a pause, so the protected
resource itself must reject stale writes.

This page is generated by `locklab audit`. Two workers try to acquire each library's
unmodified lock, without blocking and with a TTL of 10 s. The lost-reply check uses one worker.

A schedule is one order of the workers' commands. In `A t B`, A acquires the lock, it expires, and
B acquires it while A is still working.

"no" means that the problem occurs in none of the schedules checked; their number is in parentheses.
"yes" is followed by the shortest failing schedule. In a schedule, `A` or `B` runs that worker's
next command, `A2` is A's second thread, `t` advances time, and `?` marks a lost reply. Because
pottery reads the clock before its first command, its workers start with a sleep: the first `t`.

For example, `A? t t A` means that Redis gives A the lock, but the reply is lost. A times out (`t`),
backs off (`t`), sends the command again (`A`), and finds its own lock busy. pottery's
`t A2? t t A2 A3` is the same failure, with the commands sent from other threads.
"""


def audit(libraries: Iterable[Library] | None = None) -> str:
    """Return the Markdown report for `libraries`, by default all that are installed."""
    return "\n".join(
        [_INTRODUCTION, *_tables(list(installed() if libraries is None else libraries))]
    )


def _tables(libraries: list[Library]) -> Iterator[str]:
    yield "| | " + " | ".join(question.text for question in QUESTIONS) + " |"
    yield "|---" * (len(QUESTIONS) + 1) + "|"
    for library in libraries:
        answers = " | ".join(_format_result(ask(library, question)) for question in QUESTIONS)
        yield f"| **{library.name}** {library.version} | {answers} |"
    yield ""


def _format_result(result: Exploration) -> str:
    if result.counterexample:
        return f"yes: `{result.counterexample.schedule}`"
    return f"no ({result.schedules:,})" if result.exact else f"not found ({result.stopped})"
