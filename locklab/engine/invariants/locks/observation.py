"""Record what the workers of a schedule do, and sort each action by `Placement` for the rules."""

from collections.abc import Iterator, Mapping
from enum import Enum, auto
from typing import NamedTuple

from locklab.engine.invariants.locks.critical_section import Action, Context, CriticalSection
from locklab.engine.invariants.locks.fills import Fill
from locklab.engine.invariants.locks.findings import Acceptance, Finding
from locklab.engine.invariants.locks.jobs import Payloads
from locklab.engine.invariants.locks.leases import (
    Change,
    Lease,
    LeaseEvent,
    Leases,
    OwnLeases,
    advance,
)
from locklab.engine.invariants.locks.recognition import Locks
from locklab.engine.invariants.locks.work import Activity, Work, key_name, shape_of, work_in_turn
from locklab.engine.invariants.ownership import mentions_key
from locklab.engine.invariants.serial.judge import Judge
from locklab.engine.invariants.serial.options import Options
from locklab.engine.invariants.serial.outcome.history import History, track_history
from locklab.engine.model.commands import Ended, Waiting
from locklab.engine.model.reasons import Risk
from locklab.engine.model.redaction import describe_ending
from locklab.engine.model.schedule import LATE_START, TIME
from locklab.engine.model.transitions import Transition
from locklab.engine.search.findings import Refusal
from locklab.engine.search.state_space import STORE_STATE, WORKERS, State


class Placement(Enum):
    """How an action compares with the serial runs. In all but the first, it lacks the lock."""

    LOCKED = auto()
    GUARDED = auto()  # Serial runs do this only under the lock.
    BOTH_SIDES = auto()  # They do it under the lock and outside, as with the pages of a list.
    OUTSIDE = auto()  # They do it outside the lock.
    FALLBACK = auto()  # They never do it, and a refused worker does it instead of its work.
    OTHER = auto()  # Only rule 5 can object to it, if it changes the outcome.


class Progress(NamedTuple):
    """What one worker has done so far. Another round of polling Redis does not change it.

    Attributes:
        busy: the lock that it found busy before it had done any work.
        slept_for, waited_for: the busy locks since which it has slept, and for which it has waited.
        has_worked: whether it has done any guarded work.
        counted: the work that a second holder must not repeat.
        calls: its requests to outside services, with or without a lock.
        both_sides: the shapes of its actions with that `Placement`.
        fallback: its work with that `Placement`.
        jobs: how many more jobs it has added to queues than it has taken.
        payloads: what those jobs contain.
        late_ms: when it started, if that was late and it has not asked for a lock.
        just_acquired: the lock that it has acquired, if it has used only that key since.
        ended_late: whether it finished in that state, and after some time had passed.
        hits: its reads that found what a holder stores, until it asks for a lock or ends.
        expired_hit: the label of one whose key has expired since.
        doubt: the first one that the rules had about it.
        took_risk: whether it has worked without the lock, as the user accepts.
        risked_messages: how many requests, effects and emails that work had.
    """

    context: Context = Context()
    busy: str = ""
    slept_for: frozenset[str] = frozenset()
    waited_for: frozenset[str] = frozenset()
    has_worked: bool = False
    counted: tuple[Work, ...] = ()
    calls: tuple[Work, ...] = ()
    both_sides: tuple[str, ...] = ()
    fallback: frozenset[Work] = frozenset()
    jobs: int = 0
    payloads: Payloads = Payloads()
    late_ms: int = 0
    just_acquired: str = ""
    ended_late: bool = False
    hits: frozenset[Work] = frozenset()
    expired_hit: str = ""
    doubt: Finding | None = None
    took_risk: bool = False
    risked_messages: int = 0

    @property
    def leases(self) -> OwnLeases:
        return self.context.leases

    def with_finding(self, finding: Finding) -> Progress:
        """Keep a doubt or an accepted risk until the end of the schedule."""
        if not isinstance(finding.kind, Risk):
            return self._replace(doubt=self.doubt or finding)
        messages = self.risked_messages + bool(finding.work and finding.work.is_message)
        return self._replace(has_worked=True, took_risk=True, risked_messages=messages)


class LockMemory(NamedTuple):
    """The monitor's memory, which is part of each state of the search.

    Attributes:
        locks: None until `Program` has looked for them.
        history: for the comparison with serial runs. It is None after a stall that no lock
            survives, and the following fields are then empty; see `allowances`.
        others, expired_others: the leases of `Locks.others`, and the keys of those that expired.
        fills: how far each of `Locks.fills` has come.
    """

    locks: Locks | None = None
    leases: Leases = Leases()
    history: History | None = History()
    workers: tuple[tuple[str, Progress], ...] = ()
    others: Leases = Leases()
    expired_others: frozenset[str] = frozenset()
    fills: tuple[Fill, ...] = ()


class PlacedAction(NamedTuple):
    """An action in a schedule. `progress` already includes it."""

    worker: str
    action: Action
    placement: Placement
    progress: Progress


class Step(NamedTuple):
    """One step, as the rules see it."""

    transition: Transition
    locks: Locks
    before: LockMemory
    after: LockMemory
    events: list[LeaseEvent]
    actions: list[PlacedAction]

    @property
    def worker(self) -> str:
        return self.transition.move.worker or ""

    @property
    def stale_holders(self) -> list[Lease]:
        """The lost leases whose worker goes on in this step."""
        lost = {*self.before.leases.lost, *self.after.leases.lost}
        return [lease for lease in lost if _acts(lease.worker, self.transition)]


def observe(memory: LockMemory, locks: Locks, step: Transition) -> Step:
    """Follow the leases and the workers through a step."""
    leases, events = advance(memory.leases, step, locks.observer.keys)
    after, placed = memory._replace(leases=leases), list[PlacedAction]()
    if memory.history is None:
        return Step(step, locks, memory, after, events, placed)

    workers = {worker: _after_expiries(own, step) for worker, own in memory.workers}
    active = {step.move.worker, *(turn.worker for turn in step.turns)}
    for worker in sorted(locks.sections.keys() & active):
        own, section = workers.get(worker, Progress()), locks.sections[worker]
        context, actions = locks.observer.follow(worker, own.context, step, leases, events)
        own = own._replace(context=context)
        if step.move.worker == worker:
            own = _after_own_step(own, step, events)
        for action in actions:
            placement = _placement(action, own, section, locks)
            own = _after_action(own, action, placement, section, locks)
            placed.append(PlacedAction(worker, action, placement, own))
        if has_ended := any(turn.worker == worker and turn.ended for turn in step.turns):
            own = own._replace(ended_late=bool(own.just_acquired and step.at_ms))
        if own.hits and (has_ended or own.leases != OwnLeases()):
            own = own._replace(hits=frozenset(), expired_hit="")
        workers[worker] = own
    history = track_history(memory.history, step)
    if lists := locks.wake_up_lists.consumed:  # A waiter that only took a token has had no effect.
        data = frozenset(each for each in history.changes if each.location[0] not in lists)
        history = history._replace(changes=data)
    fills = tuple(
        fill.after(step, (each.action.work for each in placed if each.worker == fill.worker))
        for fill in memory.fills or locks.fills
    )
    after = after._replace(history=history, workers=tuple(sorted(workers.items())), fills=fills)

    if locks.others.names:
        others, changes = advance(memory.others, step, locks.others)
        expired = {each.key for each in changes if each.change is Change.EXPIRED}
        after = after._replace(others=others, expired_others=memory.expired_others | expired)
    return Step(step, locks, memory, after, events, placed)


def _after_expiries(own: Progress, step: Transition) -> Progress:
    if not own.hits or step.move.kind != TIME:
        return own
    expired = {shape_of(key_name(key)) for key in step.changes[0] if key not in step.after}
    labels = (work.label for work in own.hits if work.data in expired)
    return own._replace(expired_hit=min(labels, default=own.expired_hit))


def _after_own_step(own: Progress, step: Transition, events: list[LeaseEvent]) -> Progress:
    """Record when the worker started, its jobs, and how it has fared with the locks."""
    if own.context != Context():
        own = own._replace(late_ms=0)
    elif step.move.kind == LATE_START:
        own = own._replace(late_ms=step.at_ms)
    if not (command := step.command):
        return own
    own = own._replace(payloads=own.payloads.after(step, is_refused=bool(own.leases.refused)))
    if not mentions_key(command, own.just_acquired):
        own = own._replace(just_acquired="")
    for event in events:
        if event.change is Change.ACQUIRED:
            own = own._replace(just_acquired=event.key)
        elif event.change in (Change.REFUSED, Change.TIMED_OUT) and not own.has_worked:
            own = own._replace(busy=event.key)

    # A waiter either blocks until it is notified, or retries after a sleep.
    waited_for = own.leases.refused
    waits = (turn.pending for turn in step.turns if turn.worker == step.move.worker)
    if not any(isinstance(each, Waiting) and each.command for each in waits):
        waited_for &= {key for key in own.slept_for if mentions_key(command, key)}
    return own._replace(waited_for=own.waited_for | waited_for)


def _placement(action: Action, own: Progress, section: CriticalSection, locks: Locks) -> Placement:
    work = action.work
    if not section.lacks_lock(action):
        return Placement.LOCKED
    if section.is_guarded(work) and (work.is_change or locks.guards_only_passing(section, work)):
        return Placement.GUARDED
    if work.shape in section.guards and work.is_change:
        return Placement.BOTH_SIDES
    if section.allowed[work.shape]:
        return Placement.OUTSIDE
    uses_data = work.place or work.activity not in (Activity.SLEEP, Activity.PRINT)
    if uses_data and action.leases.refused and not (own.took_risk or action.context.has_other_key):
        return Placement.FALLBACK
    return Placement.OTHER


def _after_action(
    own: Progress, action: Action, placement: Placement, section: CriticalSection, locks: Locks
) -> Progress:
    work, refused = action.work, action.leases.refused
    own = own._replace(jobs=own.jobs + work.jobs)
    if work.activity is Activity.READ and not work.is_routine and work.data in section.stored:
        own = own._replace(hits=own.hits | {work})
    if work.is_call:
        own = own._replace(calls=(*own.calls, work))
    if work.activity is Activity.SLEEP and placement is not Placement.LOCKED:
        own = own._replace(slept_for=own.slept_for | refused)
        if not (work.shape in section.guards or section.allowed[work.shape]):
            own = own._replace(waited_for=own.waited_for | refused)  # Only a waiter sleeps so.

    match placement:
        case Placement.LOCKED if not (work.uses_lock or section.is_also_outside(work)):
            return _after_locked_work(own, work, section, locks)
        case Placement.GUARDED if action.context.has_other_key:
            return own._replace(has_worked=True)
        case Placement.BOTH_SIDES:
            return own._replace(both_sides=(*own.both_sides, work.shape))
        case Placement.OUTSIDE if locks.meant_for(section, action):
            return own._replace(counted=(*own.counted, work))
        case Placement.FALLBACK if all(work.shape != each.shape for each in own.fallback):
            return own._replace(fallback=own.fallback | {work})
    return own


def _after_locked_work(
    own: Progress, work: Work, section: CriticalSection, locks: Locks
) -> Progress:
    if work.activity is Activity.SECTION and len(section.targets) > 1:
        return own  # A marker may also enclose the second check, so entering is not yet the work.
    is_the_work = work.is_lasting and work.target in section.targets
    if is_the_work or work.activity is Activity.LOG:
        own = own._replace(counted=(*own.counted, work))
    if is_the_work or (section.is_guarded(work) and locks.guards_only_passing(section, work)):
        own = own._replace(has_worked=True)
    return own


def _acts(worker: str, step: Transition) -> bool:
    turns = (turn for turn in step.turns if turn.worker == worker)
    return step.move.worker == worker or any(
        turn.unblocked
        or any(work.is_lasting for work in work_in_turn(turn))
        or any(event.name != "note" for event in turn.events)
        for turn in turns
    )


class End(NamedTuple):
    """The final state of a schedule in which no holder has outlived its lease."""

    state: State
    locks: Locks
    accepted: tuple[Acceptance, ...]
    memory: LockMemory
    history: History
    judge: Judge

    @property
    def workers(self) -> Mapping[str, Progress]:
        return dict(self.memory.workers)

    @property
    def idle(self) -> dict[str, str]:
        """Each worker that asked for a lock but did no guarded work, with that lock."""
        return {
            worker: key
            for worker, own in self.memory.workers
            if not own.has_worked and (key := own.busy or min(own.leases.had, default=""))
        }

    @property
    def endings(self) -> dict[str, Ended]:
        nodes = (self.judge.space.reply_tree.nodes[local] for local in self.state[WORKERS:])
        return {node.worker: node.ended for node in nodes if node.ended}

    def refusals(self, options: Options) -> Iterator[Refusal]:
        """Say what each worker did after it had found a lock busy."""
        space, locks = self.judge.space, self.locks
        now_ms = space.store_states.now_ms(self.state[STORE_STATE])
        has_stalled = now_ms > locks.shortest_ttl_ms and not locks.renewed
        for worker, ended in self.endings.items():
            own = self.workers.get(worker)
            if not (own and own.busy) or own.doubt:
                continue
            has_fault = self.history.conflicts_of(worker).faulted
            has_acquired = own.busy not in own.leases.refused
            # Otherwise, any work was that of another lock.
            went_on = has_acquired or own.took_risk or own.context.has_other_key
            yield Refusal(
                worker,
                own.busy,
                is_disturbed=has_stalled or has_fault or worker in options.may_stop,
                has_waited=own.busy in own.waited_for,
                has_worked=own.has_worked and went_on,
                has_acquired=has_acquired,
                instead=tuple(sorted({work.label for work in own.fallback})),
                ending=describe_ending(ended),
                left_out=options.ignored,
            )
