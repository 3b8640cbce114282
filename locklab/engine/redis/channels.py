"""Verify that Pub/Sub subscriptions stay idle, because message delivery is not modelled.

Subscribing is not a step, so its order relative to a PUBLISH is unknown. Subscriptions and
messages are therefore collected over the whole search, and any match ends it as undecided.
"""

from collections.abc import Iterable

from locklab.engine.model.commands import Argv, describe
from locklab.engine.model.errors import NotModelled
from locklab.engine.redis.private_apis import compile_pattern

SUBSCRIBE_COMMANDS = {b"SUBSCRIBE", b"PSUBSCRIBE", b"SSUBSCRIBE"}
#: The channels on which the server itself publishes, such as keyspace notifications.
_SERVER_CHANNEL_PREFIXES = (b"__key", b"__redis__")


class Channels:
    """The subscriptions of all workers, and the commands whose effect depends on subscribers."""

    def __init__(self) -> None:
        self._subscriptions: set[Argv] = set()
        self._commands: set[Argv] = set()

    def subscribe(self, subscriptions: Iterable[Argv]) -> None:
        """Record subscriptions, each as a command with one channel or pattern."""
        for subscription in subscriptions:
            if subscription[1].startswith(_SERVER_CHANNEL_PREFIXES):
                raise _not_idle("The server's own notifications", subscription)
            self._subscriptions.add(subscription)
            self._check()

    def observe(self, argv: Argv) -> None:
        """Record a worker's command if it publishes a message or inspects subscriptions."""
        name = argv[0].upper()
        if name in (b"PUBLISH", b"SPUBLISH", b"PUBSUB") and len(argv) > 1:
            self._commands.add((name, argv[1]))
            self._check()

    def _check(self) -> None:
        for kind, pattern in sorted(self._subscriptions):
            for name, channel in sorted(self._commands):
                matches = kind == b"PSUBSCRIBE" and compile_pattern(pattern).match(channel)
                if matches or channel == pattern or name == b"PUBSUB":
                    raise _not_idle(f'"{describe(((name, channel),))}"', (kind, pattern))


def _not_idle(source: str, subscription: Argv) -> NotModelled:
    return NotModelled(
        f'{source} could reach the connection that sent "{describe((subscription,))}", but only '
        "idle subscriptions are modelled. Check the message handler as a separate worker, or "
        "pass the messages through a list or a stream."
    )
