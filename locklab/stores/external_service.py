"""A simulated external service, such as a payment provider, whose effects cannot be undone.

Each request is one step. The state lives in memory and supports snapshot and restore. The service
can optionally check fencing tokens, deduplicate requests by idempotency key, and look up a key.

These schedule steps inject faults:

* `?` loses the reply and `~` loses the request. The caller sees the same timeout for both.
* `^` delivers a request that `~` had held back.
* `-` delays the reply. If time passes (`t`) before it arrives, the caller times out.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

from locklab.engine.model import resp
from locklab.engine.model.commands import Command, Lost, SendCommand
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.server_use import ServerUse
from locklab.engine.model.store import Contents, Key, StatementsAtState, Store, UnblockedReplies
from locklab.engine.runtime.patching import fake_of


class ServiceTimeout(TimeoutError):
    """No reply arrived. The service may have processed the request, or may do so later."""


class KeyReused(ValueError):
    """The idempotency key was already used for a different request. Nothing was processed."""


class Request(NamedTuple):
    """A request's text (`what`), fencing token (`number`) and idempotency key."""

    what: str
    number: int | None
    key: str | None

    def __str__(self) -> str:
        return self.what if self.number is None else f"{self.what} ({self.number})"


class RememberedKey(NamedTuple):
    """An idempotency key, the text of its request, and the last time at which it is valid."""

    key: str
    what: str
    until_ms: int | None


@dataclass(frozen=True, slots=True)
class ServiceState:
    """A snapshot: the processed requests in order, and the unexpired idempotency keys."""

    done: tuple[Request, ...] = ()
    remembered: tuple[RememberedKey, ...] = ()

    @property
    def sessions(self) -> Iterable[str]:
        return ()

    @property
    def fingerprint(self) -> Any:
        return self.done, self.remembered

    @property
    def highest_token(self) -> int:
        return max((request.number or 0 for request in self.done), default=0)

    def contents(self) -> Contents:
        text = ", ".join(map(str, self.done))
        keys = {
            f"key {entry.key}": Key(entry.what, entry.what, entry.until_ms, row=True)
            for entry in self.remembered
        }
        return {"done": Key(text or "nothing", self.done, None, row=True), **keys}

    def deadline(self) -> int | None:
        """Return when the next key expires. A key that is valid until 100 ms expires at 101."""
        expiries = [entry.until_ms for entry in self.remembered if entry.until_ms is not None]
        return min(expiries) + 1 if expiries else None


class ServiceStore:
    """The server side of the service. Implements the engine's store interface."""

    unblocked_replies: UnblockedReplies = ()  # no request blocks
    server_version = server_notice = rejection_hint = ""
    server_use = ServerUse()

    def __init__(self, options: service) -> None:
        self._options = options
        self._state = ServiceState()

    def execute(self, command: Command, now_ms: int) -> bytes:
        verb, *arguments = command.argvs[0]
        if verb == b"LIST":
            fields = [
                word for entry in self._state.done for word in (entry.what.encode(), entry.number)
            ]
            return resp.encode(fields)
        if verb == b"FIND":
            matches = [
                entry.what for entry in self._state.done if entry.key == arguments[0].decode()
            ]
            return resp.encode(matches[0].encode() if matches else None)
        text, token, key = (word.decode() for word in arguments)
        request = Request(text, int(token) if token else None, key or None)
        return resp.encode(self._send(request, now_ms))

    def _send(self, request: Request, now_ms: int) -> Any:
        options, state = self._options, self._state
        for previous in state.remembered:
            if previous.key == request.key:  # a duplicate is not processed again
                mismatch = options.compares and previous.what != request.what
                return (
                    resp.ErrorReply(f'already used for a different request, "{previous.what}"')
                    if mismatch
                    else 1
                )
        if options.refuses and request.number is not None and request.number < state.highest_token:
            return 0
        remembered = state.remembered
        if options.keys and request.key is not None:
            until_ms = None if options.keeps_ms is None else now_ms + options.keeps_ms
            remembered = (*remembered, RememberedKey(request.key, request.what, until_ms))
        self._state = ServiceState((*state.done, request), remembered)
        return 1

    def snapshot(self) -> ServiceState:
        return self._state

    def restore(self, snapshot: ServiceState) -> None:
        self._state = snapshot

    def expire(self, now_ms: int) -> None:
        """Forget expired idempotency keys. Processed requests are kept."""
        expiries = ((entry, entry.until_ms) for entry in self._state.remembered)
        remembered = tuple(
            entry for entry, until_ms in expiries if until_ms is None or until_ms >= now_ms
        )
        self._state = ServiceState(self._state.done, remembered)

    def end(self, sessions: Iterable[str], now_ms: int = 0) -> None:
        """Do nothing: the service has no session state."""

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
class ServiceClient:
    """A worker's client for the service, available as `me.shared.<name>`."""

    def __init__(self, ask: SendCommand, session: str, name: str, options: service) -> None:
        self._ask = ask
        self._session = session
        self._name = name
        self._options = options

    def send(self, what: str, fence: int | None = None, *, key: str | None = None) -> bool:
        """Send a request. Return True if it was processed, now or earlier under the same key.

        Args:
            what: the request, such as "pay 30".
            fence: a fencing token, which the service may reject as stale.
            key: an idempotency key. Ignored unless the service supports them.

        Raises:
            ServiceTimeout: if no reply arrived.
            KeyReused: if the service detects that the key belongs to a different request.
        """
        call = f"send({what!r})"
        if not isinstance(what, str):
            raise LabkitError(f"{call}: the request must be a string.")
        if not isinstance(fence, int | None):
            raise LabkitError(
                f"{call}: the fencing token must be an integer, not {fence!r}. "
                "To pass an idempotency key, use key=..."
            )
        if not isinstance(key, str | None) or key == "":
            raise LabkitError(
                f"{call}: the idempotency key must be a non-empty string, such as "
                f'key="order-42", not {key!r}.'
            )
        token = "" if fence is None else str(fence)
        details = [f"token {fence}"] * bool(token) + [f'key "{key}"'] * bool(key)
        text = f'SEND "{what}"' + " with " * bool(details) + " and ".join(details)
        reply = self._request((b"SEND", what, token, key or ""), text)
        if isinstance(reply, resp.ErrorReply):
            raise KeyReused(f'key "{key}": {reply}')
        return bool(reply == 1)

    def find(self, key: str) -> str | None:
        """Return the request that was processed under an idempotency key, or None.

        None does not rule out a request that is still in flight.

        Raises:
            ServiceTimeout: if no reply arrived.
            LabkitError: if the service does not support lookups.
        """
        if not self._options.lookup:
            raise LabkitError(
                f"{self._name}.find({key!r}): this service does not support lookups. Declare it "
                "with service(lookup=True)."
            )
        reply = self._request((b"FIND", key), f'FIND "{key}"')
        return None if reply is None else str(reply.decode())

    def done(self) -> list[tuple[str, int | None]]:
        """Return the processed requests in order, as (text, fencing token) pairs."""
        fields = self._request((b"LIST",), "LIST")
        return [
            (text.decode(), token) for text, token in zip(fields[::2], fields[1::2], strict=True)
        ]

    def _request(self, arguments: tuple[str | bytes, ...], text: str) -> Any:
        encoded = tuple(word if isinstance(word, bytes) else word.encode() for word in arguments)
        reply = self._ask(
            Command(
                (encoded,),
                self._session,
                self._name,
                text=text,
                read_timeout_ms=self._options.timeout_ms,
            )
        )
        if isinstance(reply, Lost):
            raise ServiceTimeout(f"no reply from {self._name}: the request may have been processed")
        return resp.decode(reply)


class service:  # noqa: N801  (used like a function)
    """Declare an external service, to be assigned to `lab.shared.<name>`.

    Choose the options to match the documented guarantees of your real provider.

    Args:
        refuses: whether it rejects a fencing token lower than one it has accepted. Most commercial
            services do not.
        keys: whether it deduplicates requests by idempotency key.
        compares: whether it detects the reuse of a key for a different request.
        keeps_ms: how long it retains a key. None means forever.
        lookup: whether callers can look up a request by its key.
        timeout_ms: how long callers wait for a reply. With None, a lost reply fails immediately and
            a delayed reply is awaited indefinitely.
    """

    def __init__(
        self,
        *,
        refuses: bool = True,
        keys: bool = False,
        compares: bool = True,
        keeps_ms: int | None = None,
        lookup: bool = False,
        timeout_ms: int | None = None,
    ) -> None:
        for name, ms in (("keeps_ms", keeps_ms), ("timeout_ms", timeout_ms)):
            if ms is not None and (not isinstance(ms, int) or isinstance(ms, bool) or ms < 1):
                raise LabkitError(
                    f"service({name}={ms!r}): expected a whole number of ms, 1 or more."
                )
        if keeps_ms is not None and not keys:
            raise LabkitError("service(keeps_ms=...) requires keys=True.")
        self.refuses, self.keys, self.compares = refuses, keys, compares
        self.keeps_ms, self.lookup, self.timeout_ms = keeps_ms, lookup, timeout_ms

    def __repr__(self) -> str:
        """Summarize the guarantees that a caller can rely on."""
        description = "remembers idempotency keys" if self.keys else "ignores idempotency keys"
        description += f" for {self.keeps_ms} ms" if self.keeps_ms else ""
        return f"{description}, offers {'a' if self.lookup else 'no'} lookup"

    def store(self) -> Store:
        return ServiceStore(self)

    def handle(self, ask: SendCommand, new_session: Callable[[], str], name: str) -> ServiceClient:
        return ServiceClient(ask, new_session(), name, self)
