"""Run one worker ahead on its own, to see whether it only repeats a loop that changes nothing.

A worker's steps fall into *stretches*, each of which consists of a wait (a sleep or a blocked
command) and the commands up to the next wait. A *loop* is a set of stretches that repeats:

    sleep, GET restart, EVAL <pop> 1767225603, BLPOP notify 5
    BLPOP notify 5 (blocked)
    sleep, GET restart, EVAL <pop> 1767225611, BLPOP notify 5       the same, apart from the time

Nothing here is a step of a schedule. `idle_workers` decides what such a loop means.

Known gap: if a worker's real work in every round is to change a timestamp, or a number that
resembles one, that looks like the heartbeat of an idle worker.
"""

import functools
import itertools
from collections.abc import Callable, Iterator
from typing import NamedTuple

from locklab.engine.model import shapes
from locklab.engine.model.commands import Command, Waiting
from locklab.engine.model.contents import differences
from locklab.engine.model.store import Key, frozen
from locklab.engine.model.timestamps import YEAR_S, StoredDeadlines, as_text
from locklab.engine.search.reply_tree import ReplyTree
from locklab.engine.search.store_states import StoreStates, Unblocked

_COMMANDS_MAX = 1_000  # between two waits
_WAITS_PER_LOOP_MAX = 4
_DEADLINES_MAX = 5

#: The shapes of a stretch's wait and of its commands.
Signature = tuple[str, ...]
Loop = frozenset[Signature]


class Position(NamedTuple):
    """The state of the stores and of one worker."""

    store_state: int
    local: int


#: Takes a worker's next step. Returns where it leads and what it unblocks, or None without one.
Step = Callable[[Position], "tuple[Position, Unblocked] | None"]


class Sent(NamedTuple):
    """A command's shape, its reply unless it blocked, and the store states around it."""

    shape: str
    reply: bytes | None
    before: int
    after: int


class Stretch(NamedTuple):
    """What a worker does until it next waits.

    Attributes:
        start: the store state in which it resumes.
        is_silent: whether it does reach a wait, without reporting an event or waking a worker.
    """

    signature: Signature
    sent: tuple[Sent, ...]
    start: int
    end: Position
    is_silent: bool


class Lookahead:
    """Runs the workers of one reply tree ahead, and memoizes their stretches."""

    def __init__(self, tree: ReplyTree, stores: StoreStates, step: Step) -> None:
        self._tree, self._stores, self._step = tree, stores, step
        self._timestamps = StoredDeadlines(reads_clock=True)
        #: (position, earliest time) -> the stretch that begins with the wait at that position.
        self.stretch: Callable[[Position, int], Stretch] = functools.cache(self._stretch)

    def wait_at(self, local: int) -> str | None:
        """Return the shape of a worker's wait, or None unless it sleeps or waits for Redis data."""
        wait = self._tree.nodes[local].pending
        if not isinstance(wait, Waiting) or wait.arriving is not None:
            return None
        if wait.command is None:
            return wait.why
        return shapes.poll(wait.command) if wait.command.store == "redis" else None

    def run(self, start: Position) -> Stretch:
        """Send a worker's commands until it waits or ends."""
        position, sent, wakes_another = start, list[Sent](), False
        while len(sent) < _COMMANDS_MAX and (step := self._step(position)):
            command, after = self._tree.nodes[position.local].pending, step[0]
            reply = self._tree.nodes[after.local].reply
            sent.append(
                Sent(
                    shapes.poll(command) if isinstance(command, Command) else "",
                    reply if isinstance(reply, bytes) else None,
                    position.store_state,
                    after.store_state,
                )
            )
            position, wakes_another = after, wakes_another or bool(step[1])
        waits = self.wait_at(position.local) is not None
        is_silent = (
            waits and not wakes_another and self._reports_nothing(start.local, position.local)
        )
        signature = tuple(each.shape for each in sent)
        return Stretch(signature, tuple(sent), start.store_state, position, is_silent)

    def _stretch(self, position: Position, at_ms: int) -> Stretch:
        woken = position
        if (wakes_at := self._tree.wakes_at[position.local]) is not None:
            at_ms = max(at_ms, wakes_at)
            store_state = self._stores.advance_time(position.store_state, at_ms).store_state
            woken = Position(store_state, self._tree.wake(position.local, at_ms))
        stretch = self.run(woken)
        return stretch._replace(
            signature=(self.wait_at(position.local) or "", *stretch.signature),
            is_silent=stretch.is_silent and self._reports_nothing(position.local, woken.local),
        )

    def _reports_nothing(self, first: int, last: int) -> bool:
        """Whether a worker reports no event between two local states."""
        start, node = self._tree.nodes[first], self._tree.nodes[last]
        while node is not start and node.parent is not None:
            if any(event.name != "note" for event in node.events):
                return False
            node = node.parent
        return True

    def stretches(self, position: Position, at_ms: int = 0) -> Iterator[Stretch]:
        """Yield the stretches from a wait onwards. The first wait lasts at least until `at_ms`."""
        while True:
            stretch = self.stretch(position, at_ms)
            yield stretch
            position, at_ms = stretch.end, 0

    def find_loop(self, position: Position) -> list[Stretch]:
        """Return one round of the loop that begins at a wait, or [] if the worker does work."""
        found: list[Stretch] = []
        for stretch in itertools.islice(self.stretches(position), _WAITS_PER_LOOP_MAX + 1):
            if not self.is_futile(stretch, position.store_state):
                break
            if found and stretch.signature == found[0].signature:
                return found
            found.append(stretch)
        return []

    def repeat(self, loop: Loop, position: Position, usual: int, at_ms: int = 0) -> Position | None:
        """Return the position after one more round of a loop, or None if the worker leaves it."""
        remaining = set(loop)
        for stretch in self.stretches(position, at_ms):
            if stretch.signature not in remaining or not self.is_futile(stretch, usual):
                return None
            remaining.remove(stretch.signature)
            if not remaining:
                break
        return stretch.end

    def is_futile(self, stretch: Stretch, usual: int) -> bool:
        """Whether a stretch ends in a wait, and has no effect apart from heartbeats."""
        return stretch.is_silent and not self.is_work(stretch.start, stretch.end.store_state, usual)

    def is_work(self, before: int, after: int, usual: int) -> bool:
        """Whether the data changes by more than heartbeats.

        A heartbeat writes what is there in the store state `usual`, with other timestamps or TTLs.
        """
        old, new = self.changes(before, after)
        known = self._stores.contents(usual)
        return bool(old.keys() - new) or any(
            name not in known or _without_times(known[name]) != _without_times(key)
            for name, key in new.items()
        )

    def changes(self, before: int, after: int) -> tuple[dict[str, Key], dict[str, Key]]:
        """Return the old and the new contents of the keys and rows that differ."""
        old, new = differences(self._stores.contents(before), self._stores.contents(after))
        return dict(old), dict(new)

    def later_times(self, store_state: int) -> Iterator[int]:
        """Yield the next few expiries and stored times, and then a time in the distant future."""
        contents, now_ms = self._stores.contents(store_state), self._stores.now_ms(store_state)
        for _ in range(_DEADLINES_MAX):
            times = self._timestamps.next(contents, now_ms), self._stores.next_expiry(store_state)
            if not any(times):
                break
            now_ms = min(filter(None, times))
            yield now_ms
            store_state = self._stores.advance_time(store_state, now_ms).store_state
        yield now_ms + YEAR_S * 1_000


def _without_times(key: Key) -> str:
    return shapes.without_times(as_text(frozen(key.value)), "")
