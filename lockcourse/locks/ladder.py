"""A series of Redis locks, from naive to fenced, each fixing a weakness of the previous one.

The first four are deliberately broken and serve as examples for the checker. The module depends
only on redis-py and can be copied. For production, prefer a maintained library such as redis-py's
`Lock`, and compare it with these classes to learn what it guarantees.

A lock with a TTL is a lease, which can expire while its holder is paused. No class here can prevent
that, so the protected resource must still reject stale writes.

An owner token is a unique value that identifies one acquisition attempt. A fencing token is a
number that increases with every acquisition, which lets the resource recognize stale writes.
"""

import secrets
import time
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any, Literal, Protocol, get_args

import redis

#: How to compare and delete atomically: with a Lua script (any server), with DELEX (Redis 8.4 and
#: later), or with DELIFEQ (Valkey 9.0 and later).
ReleaseBy = Literal["lua", "delex", "delifeq"]
#: How to compare and renew atomically: a Lua script, or SET with IFEQ (Redis 8.4, Valkey 8.1).
RenewBy = Literal["lua", "set ifeq"]

#: A shorter TTL could expire before a slow reply arrives, and was probably meant as seconds.
SHORTEST_TTL_MS = 50


@dataclass(frozen=True)
class Grant:
    """A successful acquisition, which is needed to renew or release the lock.

    Attributes:
        key: the lock's Redis key.
        token: the owner token.
        sent_at: the `time.monotonic()` at which the request was sent. The lease may have started
            that early, so its validity is measured from the request, not the reply.
        ttl_ms: the TTL, or None if the lock never expires.
        fence: the fencing token, if the lock issues one.
    """

    key: str
    token: str
    sent_at: float
    ttl_ms: int | None
    fence: int | None = None

    def remaining_ms(self, margin_ms: int = 0) -> float:
        """Return the lease's minimum remaining time by the local clock, less the margin."""
        if self.ttl_ms is None:
            return float("inf")
        return self.ttl_ms - (time.monotonic() - self.sent_at) * 1000 - margin_ms


@dataclass(frozen=True)
class Request:
    """An acquisition attempt, kept for a retry. It does not mean that the lock is held.

    Attributes:
        token: the owner token that the key holds if the request was executed.
        sent_at: the `time.monotonic()` at which it was first sent.
    """

    token: str
    sent_at: float


class _Result:
    """The result of a lock operation. It has no truth value, so `if lock.acquire():` raises."""

    def __bool__(self) -> bool:
        raise TypeError(
            f"{type(self).__name__} is neither true nor false, because a lock operation has "
            "more than two outcomes. Use isinstance(answer, Acquired) or a match statement."
        )


@dataclass(frozen=True)
class Acquired(_Result):
    """The lock was acquired."""

    grant: Grant


@dataclass(frozen=True)
class Busy(_Result):
    """Another client holds the lock. This is a normal outcome, not an error."""


@dataclass(frozen=True)
class Unknown(_Result):
    """No reply arrived, so the server may or may not have executed the command.

    Attributes:
        request: the attempt, if it can be retried with `acquire(again=...)`.
    """

    error: redis.RedisError
    request: Request | None = None


@dataclass(frozen=True)
class Failed(_Result):
    """The server replied with an error."""

    error: redis.RedisError


@dataclass(frozen=True)
class Released(_Result):
    """The lock was released."""


@dataclass(frozen=True)
class NotOwner(_Result):
    """The caller no longer holds the lock. An earlier `Unknown` release may have succeeded."""


@dataclass(frozen=True)
class Renewed(_Result):
    """The lease was extended. `grant` replaces the previous grant."""

    grant: Grant


@dataclass(frozen=True)
class Lost(_Result):
    """The lease was lost. Stop working, because another client may hold the lock now."""


Acquisition = Acquired | Busy | Unknown | Failed
Release = Released | NotOwner | Unknown | Failed
Renewal = Renewed | Lost | Unknown | Failed

#: After these errors, the client cannot tell whether the command was executed.
NO_ANSWER = (redis.ConnectionError, redis.TimeoutError)


class Lock(Protocol):
    """The interface of all locks in this module."""

    def acquire(self) -> Acquisition: ...
    def release(self, grant: Grant) -> Release: ...


def new_token() -> str:
    """Generate a unique owner token from 128 random bits."""
    return secrets.token_hex(16)


class LookThenTake:
    """Broken: GET, then SET. In this check-then-act race, two workers can both see a free lock."""

    def __init__(self, client: redis.Redis, key: str) -> None:
        self._redis = client
        self._key = key

    def acquire(self) -> Acquisition:
        sent_at = time.monotonic()
        try:
            if self._redis.get(self._key) is not None:
                return Busy()
            self._redis.set(self._key, "taken")
        except NO_ANSWER as error:
            return Unknown(error)
        except redis.RedisError as error:
            return Failed(error)
        return Acquired(Grant(self._key, "taken", sent_at, ttl_ms=None))

    def release(self, grant: Grant) -> Release:
        return _delete(self._redis, grant)


class TakeThenExpire:
    """Broken: SETNX, then PEXPIRE. A crash in between leaves a lock that never expires."""

    def __init__(self, client: redis.Redis, key: str, *, ttl_ms: int) -> None:
        self._redis = client
        self._key = key
        self._ttl_ms = _validate_ttl(ttl_ms)

    def acquire(self) -> Acquisition:
        sent_at = time.monotonic()
        try:
            if not self._redis.setnx(self._key, "taken"):
                return Busy()
            self._redis.pexpire(self._key, self._ttl_ms)
        except NO_ANSWER as error:
            return Unknown(error)
        except redis.RedisError as error:
            return Failed(error)
        return Acquired(Grant(self._key, "taken", sent_at, self._ttl_ms))

    def release(self, grant: Grant) -> Release:
        return _delete(self._redis, grant)


class _Lease:
    """The base of the locks that set the key and its TTL in one atomic command."""

    def __init__(
        self, client: redis.Redis, key: str, *, ttl_ms: int, token: Callable[[], str] = new_token
    ) -> None:
        self._redis = client
        self._key = key
        self._ttl_ms = _validate_ttl(ttl_ms)
        self._new_token = token

    def acquire(self) -> Acquisition:
        token = self._new_token()
        sent_at = time.monotonic()
        try:
            acquired = self._redis.set(self._key, token, nx=True, px=self._ttl_ms)
        except NO_ANSWER as error:
            return Unknown(error)
        except redis.RedisError as error:
            return Failed(error)
        return Acquired(Grant(self._key, token, sent_at, self._ttl_ms)) if acquired else Busy()


class ConstantValue(_Lease):
    """Broken: SET NX PX without an owner token. A stale holder deletes the next holder's lock."""

    def __init__(self, client: redis.Redis, key: str, *, ttl_ms: int) -> None:
        super().__init__(client, key, ttl_ms=ttl_ms, token=lambda: "taken")

    def release(self, grant: Grant) -> Release:
        return _delete(self._redis, grant)


class CheckThenDelete(_Lease):
    """Broken: releases with GET, then DEL. Another client can acquire the lock in between."""

    def release(self, grant: Grant) -> Release:
        try:
            holder = self._redis.get(grant.key)
            if _text(holder) != grant.token:
                return NotOwner()
            return Released() if self._redis.delete(grant.key) else NotOwner()
        except NO_ANSWER as error:
            return Unknown(error)
        except redis.RedisError as error:
            return Failed(error)


#: Deletes the key only if it still holds the owner token. Redis runs scripts atomically.
COMPARE_AND_DELETE = """\
-- compare and delete
if redis.call("GET", KEYS[1]) == ARGV[1] then
    return redis.call("DEL", KEYS[1])
end
return 0
"""


class CompareAndDelete(_Lease):
    """Releases by checking the owner token and deleting the key atomically.

    If `release` returns `Unknown`, it is safe to retry with the same grant.
    """

    def __init__(
        self,
        client: redis.Redis,
        key: str,
        *,
        ttl_ms: int,
        token: Callable[[], str] = new_token,
        release_by: ReleaseBy = "lua",
    ) -> None:
        super().__init__(client, key, ttl_ms=ttl_ms, token=token)
        self._release_by = _validate_choice("release_by", release_by, ReleaseBy)

    def release(self, grant: Grant) -> Release:
        try:
            deleted = self._redis.execute_command(*_release_command(self._release_by, grant))
        except NO_ANSWER as error:
            return Unknown(error)
        except redis.RedisError as error:
            return Failed(error)
        return Released() if deleted else NotOwner()


class TokenAwareAcquire(CompareAndDelete):
    """Acquires with SET NX GET, so that a retry recognizes its own owner token.

    Without GET, a retry after a lost reply would report the client's own lock as busy. redis-py
    retries automatically, up to ten times. Requires Redis 7.0 or later.
    """

    def acquire(self, again: Unknown | None = None) -> Acquisition:
        """Try to acquire the lock.

        Args:
            again: the `Unknown` result of an earlier call, to retry it with the same owner token.
        """
        now = time.monotonic()
        request = self._request(again, now)
        try:
            holder = self._redis.set(self._key, request.token, nx=True, get=True, px=self._ttl_ms)
        except NO_ANSWER as error:
            return Unknown(error, request)
        except redis.RedisError as error:
            return Failed(error)
        if holder is None:  # the lock was free, so this command acquired it
            return Acquired(Grant(self._key, request.token, now, self._ttl_ms))
        if _text(holder) == request.token:  # an earlier try acquired it and started the lease
            return Acquired(Grant(self._key, request.token, request.sent_at, self._ttl_ms))
        return Busy()

    def _request(self, again: Unknown | None, now: float) -> Request:
        """Return the request to retry, or create one with a new owner token."""
        earlier = None if again is None else again.request
        return earlier or Request(self._new_token(), now)


#: Resets the TTL only if the key still holds the owner token. An expired key is not recreated.
COMPARE_AND_RENEW = """\
-- compare and renew
if redis.call("GET", KEYS[1]) == ARGV[1] then
    return redis.call("PEXPIRE", KEYS[1], ARGV[2])
end
return 0
"""


class OwnerCheckedRenewal(TokenAwareAcquire):
    """A lease that only its owner can renew, and only before it expires.

    Renewal does not protect against pauses, because a paused process cannot renew. If `renew`
    returns `Unknown`, keep the previous grant and retry while it has time left.
    """

    def __init__(
        self,
        client: redis.Redis,
        key: str,
        *,
        ttl_ms: int,
        token: Callable[[], str] = new_token,
        release_by: ReleaseBy = "lua",
        renew_by: RenewBy = "lua",
    ) -> None:
        super().__init__(client, key, ttl_ms=ttl_ms, token=token, release_by=release_by)
        self._renew_by = _validate_choice("renew_by", renew_by, RenewBy)

    def renew(self, grant: Grant) -> Renewal:
        """Reset the TTL if the caller still holds the lock."""
        key, token, sent_at = grant.key, grant.token, time.monotonic()
        renew: tuple[Any, ...] = ("EVAL", COMPARE_AND_RENEW, 1, key, token, self._ttl_ms)
        if self._renew_by == "set ifeq":
            renew = ("SET", key, token, "IFEQ", token, "PX", self._ttl_ms)
        try:
            renewed = self._redis.execute_command(*renew)
        except NO_ANSWER as error:
            return Unknown(error)
        except redis.RedisError as error:
            return Failed(error)
        return Renewed(replace(grant, sent_at=sent_at, ttl_ms=self._ttl_ms)) if renewed else Lost()


#: Atomically acquires the lock, if it is free or already ours, and issues a fencing token. The
#: counter has no TTL, because reusing a token would let a stale holder write.
TAKE_AND_COUNT = """\
-- take and count
local holder = redis.call("GET", KEYS[1])
if holder and holder ~= ARGV[1] then
    return nil
end
local number = redis.call("INCR", KEYS[2])
redis.call("SET", KEYS[1], ARGV[1], "PX", ARGV[2])
return number
"""


class FencedLease(OwnerCheckedRenewal):
    """A lease that issues an increasing fencing token, `grant.fence`, with each acquisition.

    Send the token with every write. It helps only if the protected resource rejects tokens lower
    than the highest that it has accepted. A retry after `Unknown` issues a new token, so the
    sequence can have gaps but no duplicates.

    Args:
        counter: a separate key for the token counter. Tokens will be reused if it is lost or rolled
            back by eviction, FLUSHDB, a restart without persistence or a failover. On Redis
            Cluster, it must share the lock's hash slot: "{job}:lock", "{job}:fence".
    """

    def __init__(
        self,
        client: redis.Redis,
        key: str,
        *,
        counter: str,
        ttl_ms: int,
        token: Callable[[], str] = new_token,
    ) -> None:
        super().__init__(client, key, ttl_ms=ttl_ms, token=token)
        if counter == key:
            raise ValueError(f"counter={counter!r}: fencing tokens need a key of their own.")
        self._counter = counter

    def acquire(self, again: Unknown | None = None) -> Acquisition:
        sent_at = time.monotonic()
        request = self._request(again, sent_at)
        command = ("EVAL", TAKE_AND_COUNT, 2, self._key, self._counter, request.token, self._ttl_ms)
        try:
            fence = self._redis.execute_command(*command)
        except NO_ANSWER as error:
            return Unknown(error, request)
        except redis.RedisError as error:
            return Failed(error)
        if fence is None:
            return Busy()
        return Acquired(Grant(self._key, request.token, sent_at, self._ttl_ms, int(fence)))


class LeaseLost(Exception):
    """The lease has expired, or may have. Stop working, and do not undo earlier writes.

    Another client may already hold the lock, so catch this before any `except Exception` block that
    performs compensating writes.
    """


class Held:
    """Renews a lease from within the work loop. Call `go_on` before each unit of work.

    There is no background thread, so renewal cannot fail silently or outlive the work. Each unit
    must take less than a third of the TTL, which leaves time to retry after one renewal times out.

    Args:
        margin_ms: how long before expiry to stop. Allow for the latency of a write, and for clock
            drift over one TTL.
    """

    def __init__(self, lock: OwnerCheckedRenewal, grant: Grant, *, margin_ms: int = 0) -> None:
        self.grant = grant
        self._lock = lock
        self._margin_ms = margin_ms

    def go_on(self) -> None:
        """Check that work may continue, and renew the lease once a third of its TTL has passed.

        Raises:
            LeaseLost: the lease was lost, or no more than the margin remains.
        """
        ttl_ms = self.grant.ttl_ms or 0
        if self.grant.remaining_ms() <= ttl_ms * 2 / 3:
            renewal = self._lock.renew(self.grant)
            if isinstance(renewal, Lost):
                raise LeaseLost
            if isinstance(renewal, Renewed):
                self.grant = renewal.grant
            # After Unknown or Failed, rely on the previous grant and retry on the next call.
        if self.grant.remaining_ms(self._margin_ms) <= 0:
            raise LeaseLost


def _release_command(method: ReleaseBy, grant: Grant) -> tuple[Any, ...]:
    if method == "delex":  # without IFEQ, DELEX deletes unconditionally
        return "DELEX", grant.key, "IFEQ", grant.token
    if method == "delifeq":
        return "DELIFEQ", grant.key, grant.token
    return "EVAL", COMPARE_AND_DELETE, 1, grant.key, grant.token


def _delete(client: redis.Redis, grant: Grant) -> Release:
    """Delete the lock without checking its owner, which is unsafe."""
    try:
        return Released() if client.delete(grant.key) else NotOwner()
    except NO_ANSWER as error:
        return Unknown(error)
    except redis.RedisError as error:
        return Failed(error)


def _validate_ttl(ttl_ms: int) -> int:
    if not isinstance(ttl_ms, int) or isinstance(ttl_ms, bool) or ttl_ms < SHORTEST_TTL_MS:
        seconds = isinstance(ttl_ms, int | float) and not isinstance(ttl_ms, bool) and ttl_ms > 0
        hint = f" If you mean {ttl_ms:g} s, write {ttl_ms * 1000:.0f}." if seconds else ""
        raise ValueError(
            f"ttl_ms={ttl_ms!r}: the TTL must be a whole number of milliseconds, "
            f"{SHORTEST_TTL_MS} or more.{hint}"
        )
    return ttl_ms


def _validate_choice(name: str, value: str, literal: Any) -> Any:
    if value not in get_args(literal):
        choices = ", ".join(f'"{choice}"' for choice in get_args(literal))
        raise ValueError(f"{name}={value!r}: expected one of {choices}.")
    return value


def _text(value: Any) -> str | None:
    """Decode a reply, which redis-py returns as str or bytes depending on `decode_responses`."""
    return value.decode() if isinstance(value, bytes) else value
