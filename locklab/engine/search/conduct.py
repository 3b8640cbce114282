"""Define once what it means that a worker has behaved differently.

Several experiments run a worker twice, for example at two times, and compare the runs. Whatever
such a comparison leaves out can hide a bug: a worker that takes over a stale lock may send the same
commands as one that is refused, and differ only in charging a card. So a `Conduct` always has all
four parts, and an experiment names what it ignores:

* `shape` keeps what matters of a command, and `mask` what matters of any other text; see `shapes`.
* `_replace` drops a whole part, as in `conduct._replace(commands=())`.

Notes and logs are no part of it, and neither is what a user does not see of an answer.
"""

from collections.abc import Callable, Hashable, Iterable
from typing import NamedTuple, Self

from locklab.engine.model.answer import answer_in
from locklab.engine.model.commands import Ended, Pending
from locklab.engine.model.events import Event, Output
from locklab.engine.runtime.process import Process
from locklab.engine.search.reply_tree import Node

type Mask = Callable[[str], str]


class Result(NamedTuple):
    """How a worker has ended. Both fields are empty if it has not.

    Attributes:
        status: the kind of ending, which keeps the numbers that tell success from failure.
        text: its value and what it has printed, or what its answer shows.
    """

    status: str = ""
    text: str = ""

    @classmethod
    def of(cls, ended: Ended, mask: Mask) -> Self:
        if answer := answer_in(ended):
            return cls(answer.headline(mask), mask(answer.content))
        is_zero = isinstance(ended.value, int) and not ended.value  # as a count of changed rows
        status = f"{ended.how} 0" if is_zero else ended.how
        return cls(status, mask("\n".join([str(ended), *ended.printed])))


class Conduct(NamedTuple):
    """What a worker has done, in a whole run or in one step.

    Attributes:
        effects: the events that it has reported, and the files that it has written.
    """

    commands: tuple[Hashable, ...] = ()
    emails: tuple[str, ...] = ()
    effects: tuple[str, ...] = ()
    result: Result = Result()

    @classmethod
    def of(
        cls, commands: Iterable[Hashable], events: Iterable[Event], ended: Ended | None, mask: Mask
    ) -> Self:
        """Describe a run, whose `commands` are already reduced to their shapes."""
        emails, effects = [], []
        for event in events:
            if event.email:
                emails.append(mask(str(event.email)))
            elif event.name != "note" or event.output is Output.FILE:
                effects.append(mask(f"{event.name} {event.details}"))
        result = Result.of(ended, mask) if ended else Result()
        return cls(tuple(commands), tuple(emails), tuple(effects), result)

    @classmethod
    def until(cls, last: Node | None, commands: Iterable[Hashable], mask: Mask) -> Self:
        """Describe the run that has led to `last`, which is None if it could not start."""
        nodes = last.path() if last else []
        events = (event for node in nodes for event in (*node.events, *node.outputs))
        return cls.of(commands, events, last.ended if last else None, mask)

    @classmethod
    def at(cls, worker: Node | Process, shape: Callable[[Pending], Hashable], mask: Mask) -> Self:
        """Describe what a worker has done since its last reply, and what it does next."""
        events, pending = (*worker.events, *worker.outputs), worker.pending_actions[0]
        if isinstance(pending, Ended):
            return cls.of((), events, pending, mask)
        return cls.of([shape(pending)], events, None, mask)

    def without_repetitions(self) -> Hashable:
        """Return a value that is equal for runs that differ only in how often they retry."""
        distinct = frozenset(self.commands), frozenset(self.emails), frozenset(self.effects)
        return distinct, self.result
