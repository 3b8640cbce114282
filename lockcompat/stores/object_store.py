"""A simulated store of named, versioned objects, such as files or S3 objects.

A write can be conditional on the current version, like HTTP's If-Match. Version 0 means that the
object must not exist, like If-None-Match. Locks are released when their holder's process ends.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

from locklab.engine.model import resp
from locklab.engine.model.commands import Command, Lost, SendCommand
from locklab.engine.model.server_use import ServerUse
from locklab.engine.model.store import Contents, Key, StatementsAtState, Store, UnblockedReplies
from locklab.engine.runtime.patching import fake_of
from locklab.stores.external_service import ServiceTimeout


class Object(NamedTuple):
    """The contents and version of one object."""

    text: str
    version: int


MISSING = Object("", 0)


@dataclass(frozen=True, slots=True)
class ObjectState:
    """A snapshot: the objects by name, and the session that holds each lock."""

    objects: tuple[tuple[str, Object], ...] = ()
    locks: tuple[tuple[str, str], ...] = ()

    @property
    def sessions(self) -> Iterable[str]:
        return [session for _, session in self.locks]

    @property
    def fingerprint(self) -> Any:
        return self.objects, self.locks

    def contents(self) -> Contents:
        rows = {name: Key(stored.text, stored, None, row=True) for name, stored in self.objects}
        return rows | {name: Key("locked", holder, None, row=True) for name, holder in self.locks}

    def deadline(self) -> int | None:
        return None


class ObjectStore:
    """The server side. Implements the engine's store interface."""

    unblocked_replies: UnblockedReplies = ()  # no request blocks
    server_version = server_notice = rejection_hint = ""
    server_use = ServerUse()

    def __init__(self, objects: dict[str, str]) -> None:
        self._objects = {name: Object(text, 1) for name, text in objects.items()}
        self._locks: dict[str, str] = {}

    def execute(self, command: Command, now_ms: int) -> bytes:
        verb, name, *arguments = (word.decode() for word in command.argvs[0])
        if verb == "LOCK":
            free = name not in self._locks
            self._locks.setdefault(name, command.session)
            return resp.encode(resp.Status(b"OK" if free else b"locked"))
        if verb == "FREE":
            del self._locks[name]
            return resp.OK
        stored = self._objects.get(name, MISSING)
        if verb == "READ":
            return resp.encode([stored.text.encode(), stored.version] if stored.version else None)
        text, version = arguments
        if version and int(version) != stored.version:
            return resp.encode(resp.Status(b"refused"))
        self._objects[name] = Object(text, stored.version + 1)
        return resp.OK

    def snapshot(self) -> ObjectState:
        return ObjectState(tuple(self._objects.items()), tuple(self._locks.items()))

    def restore(self, snapshot: ObjectState) -> None:
        self._objects, self._locks = dict(snapshot.objects), dict(snapshot.locks)

    def expire(self, now_ms: int) -> None:
        """Do nothing: objects and locks have no TTL."""

    def end(self, sessions: Iterable[str], now_ms: int = 0) -> None:
        ended = {*sessions}
        self._locks = {name: holder for name, holder in self._locks.items() if holder not in ended}

    def table_names(self, snapshot: Any) -> Iterable[str]:
        return ()

    def reads_clock(self, statement: object) -> bool:
        return False

    def skip_ids(self, offsets: Iterator[int]) -> None:
        """Do nothing: there are no row IDs."""

    def unchecked_race(self, states: Iterable[StatementsAtState]) -> str | None:
        return None  # each request is atomic

    def close(self) -> None:
        """Do nothing: the state is in memory."""


@fake_of()
class ObjectClient:
    """A worker's client, available as `me.shared.<name>`.

    In each method, `label` overrides the text that traces show for the request.
    """

    def __init__(self, ask: SendCommand, session: str, name: str) -> None:
        self._ask, self._session, self._name = ask, session, name

    def read(self, name: str, label: str = "") -> Object:
        """Return an object, or `MISSING` if it does not exist."""
        reply = self._request(label or f"read {name}", "READ", name)
        return MISSING if reply is None else Object(reply[0].decode(), reply[1])

    def write(self, name: str, text: str, version: int | None = None, label: str = "") -> bool:
        """Write an object unless `version` is given and differs. Return True on success."""
        expected = "" if version is None else str(version)
        return self._is_ok(label or f"write {name}", "WRITE", name, text, expected)

    def lock(self, name: str, label: str = "") -> bool:
        """Try to acquire a lock without waiting. Return True on success."""
        return self._is_ok(label or f"lock {name}", "LOCK", name)

    def free(self, name: str, label: str = "") -> None:
        self._request(label or f"unlock {name}", "FREE", name)

    def _is_ok(self, text: str, *arguments: str) -> bool:
        return bool(self._request(text, *arguments) == b"OK")

    def _request(self, text: str, *arguments: str) -> Any:
        encoded = tuple(word.encode() for word in arguments)
        reply = self._ask(Command((encoded,), self._session, self._name, text=text))
        if isinstance(reply, Lost):
            raise ServiceTimeout(f"no reply from {self._name}: the request may have been processed")
        return resp.decode(reply)


class objects:  # noqa: N801  (used like a function)
    """Declare an object store as `lab.shared.<name>`, with initial objects as name=text."""

    def __init__(self, **initial: str) -> None:
        self._initial = initial

    def store(self) -> Store:
        return ObjectStore(self._initial)

    def handle(self, ask: SendCommand, new_session: Callable[[], str], name: str) -> ObjectClient:
        return ObjectClient(ask, new_session(), name)
