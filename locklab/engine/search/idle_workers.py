"""Decide when a queue worker that never exits has finished.

Invariant: workers end idle only in a state from which no worker would do any more work, however
long they all kept running. Until then a queue worker is an ordinary worker that sleeps and polls,
so nothing has to wake it when a job arrives. If there is any doubt, it keeps polling, and the
search gives up at its step limit.

An external program is a *queue worker* if, when it runs alone or after the others, it

1. settles into a loop that waits and changes nothing but heartbeats (see `polling`),
2. has taken a job: a command that finds nothing in that loop found something earlier, and did not
   merely create data, as acquiring a lock does, and
3. enters the same loop if it is started again, without taking anything, so that it holds no job.

That loop is its *idle loop*. A wait for a lock or a flag is another loop, and so never counts.

The worker is *idle* while its next round is that loop again. Time then skips its polls and goes on
to the next deadline. It has *finished* if it also stays in the loop

* after each of the next few deadlines in the data, and a year later, which reveals delayed jobs,
  visibility timeouts and timers in the program, and
* for `CONFIRMING_STEPS` more steps, which reveals counters. That is the bound of this rule. It is
  tested once for each sequence of commands that the worker has sent outside the loop.

When all remaining workers have finished, they end together with the outcome `IDLE_END`.

Known gaps:

* An action after more than `CONFIRMING_STEPS` idle steps is missed, such as a cleanup on every
  1,000th poll. An earlier one can be missed too if a job's data sets the count, as in "clean up
  after 50 more polls".
* Work is missed if it is possible only in a period that the clock jumps over, such as 02:00 to
  03:00, or after more than a year.
* A race that needs a poll at a certain moment, say after 45 s, is missed unless the user adds
  `--deadline 45000`.
* A worker that waits forever for a lock counts as finished if it uses the same commands for that
  wait and for polling, or if it acquires the lock by removing an item from a list or table, as with
  `BLPOP lock`.
* The polls of an empty queue are tried one worker at a time and without faults, so a race between
  two of them is missed.
* A queue worker's output, logs and `returned` markers are never compared.
"""

import functools
import re
from collections.abc import Callable, Hashable, Iterable, Sequence
from typing import Any, NamedTuple

from locklab.engine.model import resp, shapes
from locklab.engine.model.commands import Command, Waiting
from locklab.engine.model.errors import LabkitError, NondeterminismError
from locklab.engine.runtime.time_limit import OutOfTime
from locklab.engine.search.polling import Lookahead, Loop, Position, Sent, Step, Stretch
from locklab.engine.search.reply_tree import ReplyTree
from locklab.engine.search.store_states import StoreStates

#: The default step limit, so that a program which exits within a default search is never idle.
CONFIRMING_STEPS = 200
#: How long a worker may take to settle: in waits, and in idle periods after which it did more.
_WAITS_MAX, _IDLE_PERIODS_MAX = 100, 10
_DIGITS = re.compile(r"[0-9]+")


class IdleLoop(NamedTuple):
    """What a queue worker does without work.

    Attributes:
        drained: a store state in which it has done all its work.
        writes: whether the loop writes heartbeats.
        queues: the keys and rows from which a poll removed a job.
    """

    loop: Loop
    drained: int
    writes: bool
    queues: frozenset[str]

    def includes(self, shape: str | None) -> bool:
        return any(shape in signature for signature in self.loop)


class _Settled(NamedTuple):
    """What a worker sent on its own, the data after that, and one round of its loop, if any."""

    sent: list[Sent]
    store_state: int
    round: list[Stretch]


def _none_on_error[**P, T](method: Callable[P, T]) -> Callable[P, T | None]:
    """Looking ahead must not end the search, which reports an error if a schedule reaches it."""

    @functools.wraps(method)
    def guarded(*arguments: P.args, **keywords: P.kwargs) -> T | None:
        try:
            return method(*arguments, **keywords)
        except NondeterminismError, OutOfTime:
            raise
        except LabkitError:
            return None

    return guarded


class IdleWorkers:
    """The idle rule for one state space.

    Args:
        start: the initial store state.
        related: the rule of a state space with the same stores, whose experiments this one shares.

    Attributes:
        endings: each worker that has ended idle, with the store state at that time.
    """

    def __init__(
        self,
        tree: ReplyTree,
        stores: StoreStates,
        step: Step,
        start: int,
        related: IdleWorkers | None,
    ) -> None:
        self._tree, self._stores, self._start = tree, stores, start
        self.lookahead = Lookahead(tree, stores, step)
        self._confirmed: set[Hashable] = related._confirmed if related else set()
        self.endings: set[tuple[str, int]] = set()
        #: Returns a worker's idle loop, or None if it is not a queue worker.
        self.loop_of: Callable[[str], IdleLoop | None] = functools.cache(self._find_idle_loop)
        self.is_idle: Callable[[Position], bool | None] = functools.cache(self._is_idle)
        self.has_finished: Callable[[Position], bool | None] = functools.cache(self._has_finished)

    # -- Idle and finished workers -----------------------------------------------------------------

    def _loop_at(self, local: int) -> IdleLoop | None:
        """Return a worker's idle loop if it is in one of that loop's waits."""
        wait = self.lookahead.wait_at(local)
        idle = None if wait is None else self.loop_of(self._tree.nodes[local].worker)
        return idle if idle and any(wait == signature[0] for signature in idle.loop) else None

    @_none_on_error
    def _is_idle(self, position: Position) -> bool:
        idle = self._loop_at(position.local)
        return bool(idle and self.lookahead.repeat(idle.loop, position, position.store_state))

    @_none_on_error
    def _has_finished(self, position: Position) -> bool:
        idle = self._loop_at(position.local) if self.is_idle(position) else None
        return idle is not None and self._next_work(idle.loop, position) is None

    def all_finished(self, positions: Sequence[Position]) -> bool:
        """Whether all these workers have finished. The cheaper tests come first."""
        return (
            all(self.lookahead.wait_at(position.local) for position in positions)
            and all(map(self.is_idle, positions))
            and all(map(self.has_finished, positions))
        )

    def may_oversleep(self, position: Position, is_pause: bool) -> bool:
        """Whether time may skip a worker's polls. Only a pause can suppress a heartbeat."""
        idle = self._loop_at(position.local)
        return bool(idle and (is_pause or not idle.writes) and self.is_idle(position))

    @_none_on_error
    def is_between_jobs(self, position: Position) -> bool:
        """Whether a worker is about to poll, and would have finished if the queue were empty."""
        node, stores = self._tree.nodes[position.local], self._stores
        idle = self.loop_of(node.worker)
        if not (idle and isinstance(node.pending, Command)):
            return False
        has_session = stores.close_connections(position.store_state, node.worker).store_state
        if has_session != position.store_state or not idle.includes(shapes.poll(node.pending)):
            return False
        now_ms = max(map(stores.now_ms, (position.store_state, idle.drained)))
        drained = stores.advance_time(idle.drained, now_ms).store_state
        rest = self.lookahead.run(Position(drained, position.local))
        return (
            all(map(idle.includes, rest.signature))
            and self.lookahead.is_futile(rest, idle.drained)
            and bool(self.has_finished(rest.end))
        )

    def _next_work(self, loop: Loop, position: Position) -> tuple[Position, int] | None:
        """Return a wait, and a time for it to end, after which a worker leaves its loop."""
        repeat, usual = self.lookahead.repeat, position.store_state
        current = position
        for at_ms in 0, *self.lookahead.later_times(usual):
            if (after := repeat(loop, current, usual, at_ms)) is None:
                return current, at_ms
            current = after
        program = self._tree.workers[self._tree.nodes[position.local].worker]
        experiment = id(program), loop, self._history(loop, position.local)
        if experiment not in self._confirmed:
            for _ in range(0, CONFIRMING_STEPS, sum(map(len, loop))):
                if (after := repeat(loop, current, usual)) is None:
                    return current, 0
                current = after
            self._confirmed.add(experiment)
        return None

    def _history(self, loop: Loop, local: int) -> tuple[str, ...]:
        """Return what a worker has sent, without numbers and without polls that found nothing."""
        history = []
        for node in self._tree.nodes[local].path():
            pending = node.parent and node.parent.pending
            command = pending.command if isinstance(pending, Waiting) else pending
            if isinstance(command, Command) and isinstance(node.reply, bytes):
                shape = shapes.poll(command)
                is_poll = any(shape in signature for signature in loop)
                if not is_poll or _found_something(node.reply):
                    history.append(_DIGITS.sub("0", shape))
        return tuple(history)

    # -- Recognizing a queue worker ----------------------------------------------------------------

    @_none_on_error
    def _find_idle_loop(self, worker: str) -> IdleLoop | None:
        if not self._tree.is_external(worker):
            return None
        settled = self._settle(worker, self._start)
        if settled.round and not self._jobs_taken(settled):
            store_state = self._start
            for other in self._tree.workers:
                if other != worker:
                    store_state = self._settle(other, store_state).store_state
            settled = self._settle(worker, store_state)
        if not (jobs := self._jobs_taken(settled)):
            return None
        loop, restarted = _loop_of(settled.round), self._settle(worker, settled.store_state)
        if _loop_of(restarted.round) != loop or any(map(self._takes, restarted.sent)):
            return None
        changes = self.lookahead.changes
        return IdleLoop(
            loop,
            settled.store_state,
            any(any(changes(each.start, each.end.store_state)) for each in settled.round),
            frozenset(name for job in jobs for name in changes(job.before, job.after)[0]),
        )

    def _settle(self, worker: str, store_state: int) -> _Settled:
        """Run a worker alone until it exits or stays in a loop."""
        lookahead, root = self.lookahead, self._tree.begin(worker, self._stores.now_ms(store_state))
        stretch = lookahead.run(Position(store_state, root))
        sent, idle_periods, final_round = list(stretch.sent), 0, list[Stretch]()
        for _ in range(_WAITS_MAX):
            position, at_ms = stretch.end, 0
            if lookahead.wait_at(position.local) is None or idle_periods > _IDLE_PERIODS_MAX:
                break
            if one_round := lookahead.find_loop(position):
                if (work := self._next_work(_loop_of(one_round), position)) is None:
                    final_round = one_round
                    break
                (position, at_ms), idle_periods = work, idle_periods + 1
            stretch = lookahead.stretch(position, at_ms)
            sent += stretch.sent
        closed = self._stores.close_connections(stretch.end.store_state, worker)
        return _Settled(sent, closed.store_state, final_round)

    def _jobs_taken(self, settled: _Settled) -> list[Sent]:
        """Return the polls that found something before the worker settled, but not afterwards."""
        polls = {each.signature[0] for each in settled.round} | {
            sent.shape
            for each in settled.round
            for sent in each.sent
            if not _found_something(sent.reply)
        }
        return [
            sent
            for sent in settled.sent
            if sent.shape in polls and _found_something(sent.reply) and not self._creates(sent)
        ]

    def _creates(self, sent: Sent) -> bool:
        old, new = self.lookahead.changes(sent.before, sent.after)
        return bool(new) and not old

    def _takes(self, sent: Sent) -> bool:
        is_work = self.lookahead.is_work(sent.before, sent.after, sent.before)
        return is_work and not self._creates(sent) and _found_something(sent.reply)


def _loop_of(one_round: Iterable[Stretch]) -> Loop:
    return frozenset(stretch.signature for stretch in one_round)


def _found_something(reply: bytes | None) -> bool:
    """Whether a reply contains more than nil, zero and empty lists. An error does not."""

    def is_empty(value: Any) -> bool:
        if isinstance(value, list):
            return all(map(is_empty, value))
        return not value or value == b"0" or isinstance(value, resp.ErrorReply)

    return reply is not None and not is_empty(resp.decode(reply))
