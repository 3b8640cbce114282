"""Support streams: snapshots, blocking reads, idle times and corrections to fakeredis.

tests/locklab/servers/test_streams.py compares the commands with real servers.

Known gap: the idle times in XINFO CONSUMERS are not simulated.
"""

from collections.abc import Iterable
from typing import Any, NamedTuple

from locklab.engine.model.commands import STREAM_READS, Argv
from locklab.engine.model.errors import NotModelled
from locklab.engine.model.store import Delivery, Key, Stream
from locklab.engine.model.timestamps import DAY_S, start_s
from locklab.engine.redis import private_apis
from locklab.engine.redis.private_apis import SimpleError, XStream

#: Idle times for a pending entry to exceed: Symfony Messenger's default redelivery timeout, and
#: one that is longer than any plausible timeout.
_IDLE_TIMES_MS = 3_600_000, 30 * DAY_S * 1_000


def snapshot(stream: Any) -> Stream:
    """Describe a stream that `private_apis.copy_for_snapshot` has copied."""
    start_ms = start_s() * 1_000
    entries = {
        entry_id: (entry_id.encode(), *fields)
        for entry_id, fields in private_apis.stream_entries(stream).items()
    }
    members = {"": list(entries.values())}
    deliveries = []
    for name, group in private_apis.stream_groups(stream).items():
        members[f"group {name.decode(errors='backslashreplace')}"] = [
            (b"pending" if entry_id in group.pel else b"unread", *entries.get(entry_id, ()))
            for entry_id in sorted({*entries, *group.pel})
            if entry_id in group.pel or entry_id > group.last_delivered_key
        ]
        deliveries += [
            Delivery(name, pending.consumer_name, entry_id.encode(), pending.time_read - start_ms)
            for entry_id, pending in group.pel.items()
            if entry_id in entries
        ]
    return Stream(members, tuple(deliveries), stream)


def next_deadline(keys: Iterable[Key], now_ms: int, other_ms: int | None) -> int | None:
    """Return the next time to advance to, given the next deadline `other_ms` outside streams.

    A consumer claims a pending entry after an idle time that only its own code knows. While an
    entry is pending, the clock therefore also stops just before every other deadline, when the
    entry is as old as it can be with nothing else changed.
    """
    times = [
        delivery.at_ms + idle_ms + 1
        for key in keys
        if isinstance(key.value, Stream)
        for delivery in key.value.deliveries
        for idle_ms in _IDLE_TIMES_MS
    ]
    if not times:
        return other_ms
    if other_ms is not None:
        times += other_ms - 1, other_ms
    return min((ms for ms in times if ms > now_ms), default=None)


class StreamRead(NamedTuple):
    """An XREAD or XREADGROUP command. `options` maps each option to its index in the command."""

    options: dict[bytes, int]
    keys: Argv
    ids: Argv

    @classmethod
    def parse(cls, argv: Argv) -> StreamRead | None:
        """Return None for another command, or if the list of streams is malformed."""
        if argv[0].upper().decode("latin-1") not in STREAM_READS:
            return None
        options, index = {}, 1
        while index < len(argv) and (word := argv[index].upper()) != b"STREAMS":
            options[word] = index
            index += {b"GROUP": 3, b"NOACK": 1}.get(word, 2)
        rest = argv[index + 1 :]
        count, odd = divmod(len(rest), 2)
        return cls(options, rest[:count], rest[count:]) if count and not odd else None


class StreamConnection(private_apis.FakeConnection):
    """Overrides the stream commands in which fakeredis differs from Redis."""

    def command_to_retry(self, argv: Argv) -> Argv:
        """Replace each `$` in a blocked XREAD with the stream's last ID at the time it blocked."""
        read = StreamRead.parse(argv)
        if read is None:
            return argv
        if b"CLAIM" in read.options:
            raise NotModelled("A blocked XREADGROUP with CLAIM is not modelled. Use XAUTOCLAIM.")
        ids = [
            self._stream_at(key).last_id.encode() if start == b"$" else start
            for key, start in zip(read.keys, read.ids, strict=True)
        ]
        return (*argv[: -len(ids)], *ids)

    def _stream_at(self, key: bytes) -> Any:
        """Return the stream, which is empty if the key does not exist."""
        item = self.database.get(key)
        if item is not None and not isinstance(item.value, XStream):
            raise SimpleError(private_apis.messages.WRONGTYPE_MSG)
        return XStream() if item is None else item.value

    def xread(self, *args: bytes) -> Any:
        """Check the types of the keys, and reply nil if there are no entries."""
        if read := StreamRead.parse((b"XREAD", *args)):
            for key in read.keys:
                self._stream_at(key)
        return super().xread(*args) or None

    def xreadgroup(self, *args: bytes) -> Any:
        """Report a missing key as NOGROUP, and reset the idle time of redelivered entries."""
        read = StreamRead.parse((b"XREADGROUP", *args))
        if read is None or read.options.get(b"GROUP") != 1:
            raise SimpleError(private_apis.messages.SYNTAX_ERROR_MSG)
        groups = [self._group_at(key, args[1]) for key in read.keys]
        pending_before = [dict(group.pel) for group in groups]
        reply = super().xreadgroup(*args)
        now_ms = round(self.database.time * 1_000)
        for group, before in zip(groups, pending_before, strict=True):
            for entry_id, old in before.items():
                if (new := group.pel[entry_id]) != old:
                    exists = entry_id in group.stream
                    group.pel[entry_id] = new._replace(time_read=now_ms) if exists else old
        return reply or None

    def _group_at(self, key: bytes, name: bytes) -> Any:
        if group := self._stream_at(key).group_get(name):
            return group
        message = private_apis.messages.XREADGROUP_KEY_OR_GROUP_NOT_FOUND_MSG
        raise SimpleError(message.format(*(word.decode(errors="replace") for word in (key, name))))

    def xpending(self, key: Any, group_name: bytes, *args: bytes) -> Any:
        """Make IDLE inclusive, and give the summary the types and order that Redis uses."""
        if len(args) > 1 and args[0].upper() == b"IDLE" and args[1].isdigit():
            args = (args[0], b"%d" % (int(args[1]) - 1), *args[2:])
        reply = super().xpending(key, group_name, *args)
        if not args:
            reply[3] = [[name, b"%d" % count] for name, count in sorted(reply[3])] or None
        return reply

    def xautoclaim(self, key: Any, *args: Any) -> Any:
        """Accept `-` as the start ID."""
        start = b"0" if args[3] == b"-" else args[3]
        return super().xautoclaim(key, *args[:3], start, *args[4:])

    def xdel(self, key: Any, *args: bytes) -> Any:
        """Invalidate WATCH."""
        if deleted := super().xdel(key, *args):
            key.updated()
        return deleted

    def xgroup_create(self, key: Any, *args: bytes) -> Any:
        """Use the error code BUSYGROUP, which clients test for."""
        try:
            return super().xgroup_create(key, *args)
        except SimpleError as error:
            raise SimpleError(error.value.replace("ERR BUSYGROUP", "BUSYGROUP")) from error

    def xgroup_destroy(self, key: Any, *args: bytes) -> Any:
        """Wake the group's blocked consumers, which then get an error."""
        if destroyed := super().xgroup_destroy(key, *args):
            key.updated()
        return destroyed
