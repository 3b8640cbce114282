"""Recognize a Redis command that should have removed an item, and found it gone.

Such a command is a conditional write: its reply tells the one worker that got the item from the
others. `Cache::pull()`, for example, sends GET and DEL, and returns the value whatever DEL replies.
"""

from typing import NamedTuple

from locklab.command.report.races import Operation
from locklab.engine.model.exchanges import Exchange
from locklab.engine.model.redis_calls import Call
from locklab.engine.model.store import Stream

#: How many arguments each of these has if it names a single item.
_BY_NAME = {"DEL": 1, "UNLINK": 1, "GETDEL": 1, "HDEL": 2, "SREM": 2, "ZREM": 2, "XDEL": 2}
_BY_NAME |= {"LREM": 3, "SMOVE": 3, "HGETDEL": 4}
_BY_POSITION = {
    *("LPOP", "RPOP", "SPOP", "ZPOPMIN", "ZPOPMAX", "LTRIM"),
    *("ZREMRANGEBYSCORE", "ZREMRANGEBYRANK", "ZREMRANGEBYLEX"),
}


class Removal(NamedTuple):
    """A worker `read` an item, the `winner` removed it, and the worker's `call` found nothing."""

    call: Call
    read: Operation
    winner: Operation
    winners_read: Operation | None

    @property
    def reads(self) -> list[Operation]:
        return sorted(filter(None, (self.read, self.winners_read)), key=lambda each: each.step)

    @property
    def names_one_item(self) -> bool:
        """Only then does a count of 1 show that the worker has removed what it had read."""
        entry = self.read.exchange.sent.transition.before[self.read.target]
        is_whole = len(self.call.arguments) == 1 and not isinstance(entry.value, bytes)
        return len(self.call.arguments) == _BY_NAME.get(self.call.name) and not is_whole

    @property
    def has_separate_items(self) -> bool:
        """Whether each item can have its own ID. Other types may hold counters, which cannot."""
        entry = self.read.exchange.sent.transition.before[self.read.target]
        return isinstance(entry.value, list | Stream) or self.call.name in ("SREM", "SPOP")

    @property
    def is_short_lived(self) -> bool:
        """Whether the item has a TTL, as a one-time code does, and a job does not."""
        entry = self.read.exchange.sent.transition.before[self.read.target]
        return entry.expires_at_ms is not None


def failed_removal(exchange: Exchange, accesses: list[Operation]) -> Removal | None:
    """A worker that stored the key itself is only cleaning up, as when it releases a lock."""
    step = exchange.sent.transition
    for call in filter(_removes, step.calls):
        key = call.keys[0]
        if call.in_script or step.before.get(key) != step.after.get(key):
            continue
        earlier = [e for e in accesses if e.target == key and e.step < exchange.sent.number]
        writes = [each for each in earlier if each.is_write]
        if not writes or any(each.worker == exchange.worker for each in writes):
            continue
        for winner in reversed(writes):
            read = _last_sighting(exchange.worker, earlier, winner)
            if read and any(map(_removes, winner.exchange.sent.transition.calls)):
                return Removal(call, read, winner, _last_sighting(winner.worker, earlier, winner))
    return None


def _removes(call: Call) -> bool:
    return call.name in _BY_NAME or call.name in _BY_POSITION


def _last_sighting(worker: str, accesses: list[Operation], removal: Operation) -> Operation | None:
    """Return the worker's last read that still found the item."""
    reads = (e for e in reversed(accesses) if e.worker == worker and not e.is_write)
    early = (each for each in reads if each.step < removal.step and each.selects(removal))
    return next((each for each in early if each.found_key), None)
