"""Describe where a suspended worker is: before a command, in a wait, or finished.

The checker suspends a worker just before each request to a store (Redis or a database), so that it
can choose which worker runs next. A request is the unit of interleaving. A Redis MULTI/EXEC
transaction counts as one request, because the server executes it atomically.
"""

import math
import pickle
import re
from collections.abc import Callable
from dataclasses import dataclass, field
from enum import Enum
from typing import Any

from locklab.engine.model.events import Event
from locklab.engine.model.formatting import apply_display_names, clock_time, format_value
from locklab.engine.model.log import Log
from locklab.sql import Statement

Argv = tuple[bytes, ...]  #: a command's name followed by its arguments


class SqlText(bytes):
    """The second word of an SQL command: the statement's text, with its parsed form attached."""

    statement: Statement

    @classmethod
    def of(cls, statement: Statement) -> SqlText:
        text = cls(statement.text.encode())
        text.statement = statement
        return text


def is_sql(argv: Argv) -> bool:
    return len(argv) > 1 and isinstance(argv[1], SqlText)


def statement_of(argv: Argv) -> Statement:
    """Return the statement in the arguments of an SQL command."""
    text = argv[1]
    assert isinstance(text, SqlText)
    return text.statement


class Lost:
    """A sentinel for a reply that the client never receives."""

    def __repr__(self) -> str:
        return "(no reply)"


class ServerReply(bytes):
    """A RESP-encoded database reply. Subclasses also carry the server's native response.

    Attributes:
        wrote: whether the statement wrote to a row, even if it left all values unchanged.
    """

    wrote = False

    def map_text(self, change: Callable[[bytes], bytes]) -> ServerReply:
        """Return a copy with `change` applied to each text value in the result."""
        raise NotImplementedError


#: An injected fault dropped the request or the reply, so the client will time out.
LOST = Lost()
#: The client's timeout has already elapsed while the command was blocked or its reply delayed.
TIMED_OUT = Lost()
#: The server is down or the connection was reset, so the client fails immediately.
DOWN = Lost()

#: Redis commands that read keys without changing them or blocking.
REDIS_READS = frozenset({
    "GET", "MGET", "STRLEN", "EXISTS", "TYPE", "TTL", "PTTL", "PEXPIRETIME", "LINDEX", "LLEN",
    "LRANGE", "HGET", "HMGET", "HGETALL", "HEXISTS", "HLEN", "SCARD", "SISMEMBER", "SMEMBERS",
    "ZCARD", "ZCOUNT", "ZRANGE", "ZRANGEBYSCORE", "ZRANK", "ZSCORE", "XLEN", "XRANGE",
})  # fmt: skip
SCRIPTS = frozenset({"EVAL", "EVALSHA", "FCALL", "FCALL_RO"})
STREAM_READS = frozenset({"XREAD", "XREADGROUP"})
#: Supported Redis commands that can block until data is available.
BLOCKING = frozenset({"BLPOP", "BRPOP", "BLMOVE", "BRPOPLPUSH", *STREAM_READS})

#: An SQL statement that reads before it writes takes two steps. READ_STEP_DONE is the reply to the
#: first, and the command WRITE_STEP runs the second.
READ_STEP_DONE = b"+(has read, and not yet written)\r\n"
WRITE_STEP: Argv = (b"(writes)",)

#: What a client does from a lost reply until its timeout, as `Waiting.why`.
AWAITS_REPLY = "waits for a reply"

RETURNED, RAISED, CRASHED, STUCK = "returned", "raised", "crashed", "stuck"
#: The outcome of a worker whose cause has not happened; see `locklab.engine.model.causes`.
NOT_STARTED = "did not start"


@dataclass(frozen=True, slots=True)
class Command:
    """One request to a store.

    Attributes:
        argvs: one tuple of name and arguments per command. A Redis transaction has several, from
            MULTI to EXEC.
        session: the connection's name, such as "A1". WATCH state is kept per connection.
        store: the name of the target store.
        db: the Redis database number.
        text: the text to display instead of `argvs`, if any.
        read_timeout_ms: the client's read timeout, for a command that may block.
        protocol: the RESP version of the expected reply.
        effect: the event that occurs when the store executes it, such as a payment.
    """

    argvs: tuple[Argv, ...]
    session: str
    store: str = "redis"
    db: int = 0
    text: str = field(default="", compare=False)
    read_timeout_ms: int | None = None
    protocol: int = 2
    effect: Event | None = field(default=None, compare=False, repr=False)

    @property
    def name(self) -> str:
        """The uppercase command name, or EXEC for a transaction."""
        return self.argvs[-1][0].decode("utf-8", "replace").upper()

    @property
    def script(self) -> bytes:
        """The source of the Lua scripts that it calls, or the name of the function, if any."""
        calls = (argv for argv in self.argvs if argv[0].decode("latin-1").upper() in SCRIPTS)
        return b"".join(word for argv in calls for word in argv[1:2])

    @property
    def statement(self) -> Statement | None:
        """The parsed statement, if this is an SQL command."""
        return statement_of(self.argvs[0]) if is_sql(self.argvs[0]) else None

    def __str__(self) -> str:
        """Format the command for a trace. The text is the same on every machine."""
        return apply_display_names(self.text) or describe(self.argvs)


@dataclass(frozen=True, slots=True)
class Waiting:
    """A worker thread that is sleeping, simulating work, or blocked on a thread or a reply.

    A store returns this instead of a reply when a command blocks.

    Attributes:
        ms: the maximum duration, or None if only another worker or thread can end the wait.
        why: the activity to display, for a wait that has no command.
        command: the command that is blocked or whose reply is delayed.
        timeout_reply: the reply to deliver when `ms` has elapsed.
        arriving: the delayed reply that is still in transit.
        until: a description of the event that would unblock the command.
    """

    ms: int | None
    why: str = ""
    command: Command | None = None
    timeout_reply: bytes | Lost | None = None
    arriving: bytes | None = None
    until: str = ""

    @classmethod
    def for_late(cls, reply: bytes, command: Command) -> Waiting:
        """Create a wait for a delayed reply, limited by the client's timeout."""
        return cls(
            command.read_timeout_ms, command=command, timeout_reply=TIMED_OUT, arriving=reply
        )

    def __str__(self) -> str:
        if self.arriving is not None:
            return f"waits for the reply to {self.command}"
        if self.command is not None:
            until = f" until {self.until}" if self.until else ""
            return f"is blocked on {self.command}" + (
                until or (" forever" if self.ms is None else "")
            )
        return self.why if self.ms is None else f"{self.why} for {clock_time(self.ms)}"


@dataclass(frozen=True, slots=True)
class Ended:
    """A worker's final outcome. `how` is RETURNED, RAISED, CRASHED, STUCK or NOT_STARTED.

    `output` holds an external program's closing lines; see `locklab.programs.closing_output`.
    `printed` holds all its lines, unless they are ignored or it has reported a result.
    `log` holds what it has appended to files, which is never its result.
    """

    how: str
    value: Any = None
    error: BaseException | None = field(default=None, compare=False)
    reason: str = ""
    output: tuple[str, ...] = field(default=(), compare=False, repr=False)
    printed: tuple[str, ...] = field(default=(), compare=False, repr=False)
    log: Log | None = field(default=None, compare=False, repr=False)

    def __str__(self) -> str:
        if self.value is _Result.IDLE:
            return "ended idle"
        if self.how == RETURNED:
            return "returned" if self.value is None else f"returned {self.value!r}"
        return f"{self.how} {self.reason}".strip()

    @property
    def text(self) -> str:
        """A fingerprint of everything that an invariant can observe about this outcome.

        It includes the pickled value and exception chain, because different objects can have the
        same `repr`.
        """
        parts, errors, seen = [f"{self!r} {_fingerprint(self.value)!r}"], [self.error], set[int]()
        while errors:
            error = errors.pop()
            if error is not None and id(error) not in seen:
                seen.add(id(error))
                parts.append(f"{error!r} {_fingerprint(error)!r}")
                errors += error.__cause__, error.__context__
        logged = [repr(self.log)] if self.log else []
        return "\n".join([" ".join([*parts, *self.output]), *self.printed, *logged])


class FailedAfterResponse(Exception):
    """Raised in a worker whose server fails when the client already has its response."""


class _Result(Enum):
    IDLE = "idle"


#: The outcome of a queue worker that would only poll from now on; see `search.idle_workers`.
IDLE_END = Ended(RETURNED, _Result.IDLE)


def _fingerprint(value: Any) -> bytes | int:
    """Return the pickled object, or its identity if it cannot be pickled."""
    try:
        return pickle.dumps(value)
    except Exception:  # pickling can raise any exception type
        return id(value)


Pending = Command | Waiting | Ended
Reply = bytes | Lost | Waiting | bool | None  # None: a wait timed out; True: it was woken
#: Sends a command, and suspends the worker until it has a reply.
SendCommand = Callable[[Command], "bytes | Lost"]


def blocked_thread(session: str, threads: tuple[Pending, ...]) -> int:
    """Return the 1-based number of the thread that is blocked on the connection `session`."""
    return next(
        number
        for number, pending in enumerate(threads, 1)
        if isinstance(pending, Waiting)
        and pending.arriving is None
        and pending.command is not None
        and pending.command.session == session
    )


def final_outcome(*threads: Pending) -> Ended:
    """Return a worker's outcome in a terminal state. An unfinished thread makes it stuck."""
    for pending in threads:
        if not isinstance(pending, Ended):
            return Ended(STUCK, reason=str(pending))
    assert isinstance(threads[0], Ended)
    return threads[0]


def to_ms(seconds: float) -> int:
    """Convert seconds to milliseconds, rounding up but ignoring floating-point error."""
    return math.ceil(seconds * 1000 - 1e-6)


_UNQUOTED_WORD = re.compile(r"[\w.:/*@+\-{}|=<>]+")
_SCRIPT_NAME = re.compile(r"\s*--\s*([^\n]+)")
_MAX_LABEL_LENGTH = 32
#: Long hexadecimal tokens, such as UUIDs without dashes, are abbreviated to six digits.
_HEX_TOKEN = re.compile(r"([0-9a-f]{6})[0-9a-f]{18,}")


def describe(argvs: tuple[Argv, ...]) -> str:
    """Format a request on one line, separating a transaction's commands with semicolons."""
    return "; ".join(map(_format_command, argvs))


def _format_command(argv: Argv) -> str:
    text = list(map(format_value, argv))
    text[0] = text[0].upper()
    if text[0] == "EVAL" and len(text) > 1:
        source = argv[1].decode("utf-8", "backslashreplace")
        return " ".join(["EVAL", _script_label(source), *map(_quote, text[3:])])
    return " ".join([text[0], *map(_quote, text[1:])])


def _quote(word: str) -> str:
    word = _HEX_TOKEN.sub(r"\1...", word)
    return word if _UNQUOTED_WORD.fullmatch(word) else '"' + word.replace('"', '\\"') + '"'


def _script_label(source: str) -> str:
    """Label a Lua script with its leading comment, or else with the start of its source."""
    from redis.lock import Lock  # slow to import, and not needed without a script

    if source == Lock.LUA_RELEASE_SCRIPT:  # It has no comment, and starts like redis-py's renewal.
        return "<release>"
    if source.startswith("#!"):
        source = source.partition("\n")[2]
    comment = _SCRIPT_NAME.match(source)
    if comment:
        return f"<{comment[1].strip()}>"
    flat = " ".join(source.split())
    return f"<{flat if len(flat) <= _MAX_LABEL_LENGTH else flat[: _MAX_LABEL_LENGTH - 3] + '...'}>"
