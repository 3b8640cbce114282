"""Run one worker while no other worker takes a step, and no fault is injected.

`run_alone` yields the worker's start, each command and each passage of time. A worker can report
an event after any of the three, so a caller that looks only at commands misses some:

    >>> def export(me):
    ...     me.note("starting")
    ...     me.redis.set("lock", 1)
    ...     me.sleep(5)
    ...     me.note("awake")
    >>> space = StateSpace({"A": export, "B": export})
    >>> initial = space.start[STORE_STATE]
    >>> for step in run_alone(space, "A", initial, limit=10, sleep=Sleep.AS_IN_SEARCH):
    ...     print(step.move, step.command, len(step.events), step.ended, sep=" | ")
    None | None | 1 | None
    A | SET lock 1 | 0 | None
    t | None | 1 | returned
    >>> space.close()

A step is taken only when the caller asks for it, because it may cost a run of a program.
"""

import contextlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from enum import Enum, auto

from locklab.engine.model.commands import Command, Ended
from locklab.engine.model.errors import LabkitError, NondeterminismError
from locklab.engine.model.events import Event
from locklab.engine.model.schedule import Move
from locklab.engine.model.transitions import Transition, Turn
from locklab.engine.runtime.time_limit import OutOfTime
from locklab.engine.search.polling import Position
from locklab.engine.search.reply_tree import Node
from locklab.engine.search.state_space import (
    BUDGET,
    PASS_TIME,
    STORE_STATE,
    VIOLATED,
    WORKERS,
    State,
    StateSpace,
)


class Sleep(Enum):
    """What happens when the worker sleeps or is blocked.

    The last two are for the experiments that decide how time passes in a search, and therefore
    cannot ask the search. Their steps are *bare*: they reach no monitor, merge no states, resume no
    blocked thread, and do not end an idle queue worker.
    """

    #: The run ends there.
    STOP = auto()
    #: Time advances to the search's next deadline, which may start deadline discovery.
    AS_IN_SEARCH = auto()
    #: Time advances to the end of the wait or of a TTL. The run ends if the worker only polls.
    UNTIL_EXPIRY = auto()
    #: Time advances straight to the end of the wait.
    UNTIL_AWAKE = auto()


@dataclass(slots=True)
class SoloStep:
    """The start of a run, a command or a passage of time, and what the worker did next.

    Attributes:
        index: the position of the worker's local state in `before` and `after`.
        move: None for the start.
        is_resumed: whether this is the start of a run that continues an earlier one.
    """

    space: StateSpace
    index: int
    before: State
    move: Move | None
    after: State
    is_resumed: bool = False
    _transition: Transition | None = field(default=None, init=False)

    @property
    def store_state(self) -> int:
        return self.after[STORE_STATE]

    @property
    def local(self) -> int:
        return self.after[self.index]

    @property
    def node(self) -> Node:
        return self.space.reply_tree.nodes[self.local]

    @property
    def ended(self) -> Ended | None:
        return self.node.ended

    @property
    def command(self) -> Command | None:
        if self.move is None or self.move == PASS_TIME:
            return None
        sender = self.space.reply_tree.nodes[self.before[self.index]]
        pending = sender.pending_actions[self.move.thread - 1]
        return pending if isinstance(pending, Command) else None

    @property
    def events(self) -> tuple[Event, ...]:
        return tuple(event for turn in self.transition.turns for event in turn.events)

    @property
    def transition(self) -> Transition:
        """The step as an invariant sees it. The start is a time step in which no time passes.

        Describing a passage of time may start deadline discovery, even if the step was bare.
        """
        if self._transition is None:
            self._transition = self._describe()
        return self._transition

    def _describe(self) -> Transition:
        stores, state = self.space.store_states, self.store_state
        if self.move == PASS_TIME:
            return self.space.time_transition(self.before, stores.now_ms(state))
        if self.move is not None:
            return self.space.transition(self.before, self.move)
        node, contents = self.node, stores.contents(state)
        first = Turn(
            node.worker, node.turn_events(), node.ended, is_first=True, pending=node.pending
        )
        turns = () if self.is_resumed else (first,)
        return Transition(
            PASS_TIME,
            None,
            None,
            turns,
            contents,
            contents,
            stores.now_ms(state),
            store_state=state,
        )


def run_alone(
    space: StateSpace,
    worker: str,
    store_state: int,
    *,
    limit: int,
    sleep: Sleep,
    local: int | None = None,
    among: State | None = None,
    before_command: Callable[[int], int] | None = None,
) -> Iterator[SoloStep]:
    """Yield a worker's start, and then its steps. It has finished if the last one has `ended`.

    Args:
        limit: the most commands and passages of time to yield.
        local: the local state to continue from. By default, the worker starts afresh at the time
            of `store_state`.
        among: the state of the monitors and the other workers. By default, the monitors are off
            and the others count as crashed.
        before_command: returns the store state in which the next command runs, given the current
            one. This lets the worker stall.
    """
    tree, index = space.reply_tree, WORKERS + space.worker_names.index(worker)
    among = among or (store_state, space.start[BUDGET], VIOLATED, *tree.crashed.values())
    first = tree.begin(worker, space.store_states.now_ms(store_state)) if local is None else local
    state = _placed(among, index, store_state, first)
    yield SoloStep(space, index, state, None, state, is_resumed=local is not None)
    for _ in range(limit):
        move = next((each for each in space.runnable(state) if each.worker == worker), PASS_TIME)
        if move == PASS_TIME:
            after = _after_wait(space, state, index, sleep)
        else:
            if before_command:
                state = _placed(state, index, before_command(state[STORE_STATE]), state[index])
            after = _after_command(space, state, index, move, sleep)
        if after is None:
            return
        yield SoloStep(space, index, state, move, after)
        state = after


@contextlib.contextmanager
def until_error() -> Iterator[None]:
    """End an experiment at an error that the search reports itself, if a schedule reaches it."""
    try:
        yield
    except NondeterminismError, OutOfTime:
        raise  # the search would not detect this again
    except LabkitError:
        return


def _after_command(
    space: StateSpace, state: State, index: int, move: Move, sleep: Sleep
) -> State | None:
    if sleep in (Sleep.STOP, Sleep.AS_IN_SEARCH):
        return space.after(state, move)
    bare = space.ordinary_step(state[STORE_STATE], state[index])
    return bare and _placed(state, index, bare.store_state, bare.local)


def _after_wait(space: StateSpace, state: State, index: int, sleep: Sleep) -> State | None:
    stores, tree = space.store_states, space.reply_tree
    store_state, local = state[STORE_STATE], state[index]
    if sleep is Sleep.STOP or tree.nodes[local].ended:
        return None
    if sleep is Sleep.AS_IN_SEARCH:
        return space.after(state, PASS_TIME)
    expiry_ms = stores.next_expiry(store_state) if sleep is Sleep.UNTIL_EXPIRY else None
    at_ms = min((ms for ms in (tree.wakes_at[local], expiry_ms) if ms is not None), default=None)
    if at_ms is None:
        return None
    if sleep is Sleep.UNTIL_EXPIRY and space.idle.is_idle(Position(store_state, local)):
        return None
    later = stores.advance_time(store_state, at_ms).store_state
    return _placed(state, index, later, tree.wake(local, at_ms))


def _placed(state: State, index: int, store_state: int, local: int) -> State:
    """Return a state with another store state, and another local state at `index`."""
    return (store_state, *state[STORE_STATE + 1 : index], local, *state[index + 1 :])
