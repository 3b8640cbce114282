"""The Pub/Sub state of one Redis connection. It confirms subscriptions but delivers no messages."""

from locklab.engine.model import resp
from locklab.engine.model.commands import Argv
from locklab.engine.redis.channels import SUBSCRIBE_COMMANDS

SUBSCRIPTION_COMMANDS = {*SUBSCRIBE_COMMANDS, b"UNSUBSCRIBE", b"PUNSUBSCRIBE", b"SUNSUBSCRIBE"}


class Subscriptions:
    """Subscriptions, each as a command with one channel or pattern.

    Attributes:
        history: all of them, including those that are no longer `active`.
    """

    def __init__(self) -> None:
        self.active: set[Argv] = set()
        self.history: list[Argv] = []

    def reply(self, argv: Argv, protocol: int) -> bytes | None:
        """Return the reply to a command, or None if subscriptions have no bearing on it."""
        name = argv[0].upper()
        if name in SUBSCRIPTION_COMMANDS:
            return self._change(name, argv[1:], protocol)
        if not self.active or protocol == 3 or name == b"QUIT":
            return None
        if name == b"PING":
            return resp.encode([b"pong", b"".join(argv[1:2])])
        return b"-ERR only (P|S)SUBSCRIBE, (P|S)UNSUBSCRIBE, PING and QUIT are allowed now\r\n"

    def _change(self, name: bytes, channels: Argv, protocol: int) -> bytes:
        kind = name.replace(b"UN", b"")
        if name == kind and not channels:
            return b"-ERR wrong number of arguments for '%s' command\r\n" % name.lower()
        replies = b""
        for channel in channels or sorted(item[1] for item in self.active if item[0] == kind):
            if name == kind:
                self.active.add((kind, channel))
                self.history.append((kind, channel))
            else:
                self.active.discard((kind, channel))
            replies += self._confirmation(name, channel, protocol)
        return replies or self._confirmation(name, None, protocol)

    def _confirmation(self, name: bytes, channel: bytes | None, protocol: int) -> bytes:
        is_sharded = name in (b"SSUBSCRIBE", b"SUNSUBSCRIBE")  # these are counted separately
        count = sum((kind == b"SSUBSCRIBE") == is_sharded for kind, _ in self.active)
        reply = resp.encode([name.lower(), channel, count], protocol)
        return b">" + reply[1:] if protocol == 3 else reply
