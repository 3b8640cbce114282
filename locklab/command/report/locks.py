"""Find what a failing trace shows about its locks: an expiry, or work outside the lock."""

from collections.abc import Iterator, Sequence, Set
from itertools import combinations, groupby, permutations
from typing import NamedTuple

from locklab.command.report.advice import Cause
from locklab.command.report.autocommit import transaction_starts
from locklab.command.report.races import Operation, operations
from locklab.command.report.sql_locks import SqlLock, key_row_spans, requested_lock, sql_locks
from locklab.engine.invariants.locks.findings import FIXES, Flaw, Mistake
from locklab.engine.invariants.locks.leases import LeaseSpan, lease_spans
from locklab.engine.invariants.locks.recognition import overruns
from locklab.engine.invariants.locks.work import blocking_read
from locklab.engine.invariants.name_guesses import is_lock_name
from locklab.engine.invariants.ownership import mentions_key
from locklab.engine.invariants.serial.outcome.conflicts import is_refusal
from locklab.engine.model.exchanges import Exchange, exchanges
from locklab.engine.model.formatting import apply_display_names, duration
from locklab.engine.model.trace import Step, Trace
from locklab.sql import MYSQL
from locklab.stores.http_stub import HttpRequest

CAUSES = {
    Flaw.NOT_ATOMIC: Cause.CHECK_FIRST,
    Flaw.NO_TTL: Cause.ABANDONED,
    Flaw.OUTLASTED: Cause.EXPIRED,
    Flaw.FOREIGN_RELEASE: Cause.FOREIGN_RELEASE,
    Flaw.FOREIGN_RENEWAL: Cause.EXPIRED,
    Flaw.RENEWED_BY_WAITER: Cause.ABANDONED,
    Flaw.IGNORED_REFUSAL: Cause.UNHELD,
    Flaw.WORK_AFTER_WAIT: Cause.UNHELD,
    Flaw.WORK_AFTER_ERROR: Cause.UNHELD,
    Flaw.RELEASED_EARLY: Cause.UNHELD,
    Flaw.NO_SECOND_CHECK: Cause.STALE_READ,
    Flaw.KEPT_KEY_EXPIRED: Cause.STALE_READ,
    Flaw.STUCK_WAITER: None,
    Flaw.STAMPEDE: None,  # No lock has failed.
}
_WORK_STEPS_SHOWN = 3
_LOCK_BEFORE_SNAPSHOT = (
    "Acquire the lock before the transaction begins, and release it after the commit. At "
    "REPEATABLE READ, reading again in the same transaction would return the same outdated data."
)


class Misuse(NamedTuple):
    """A mistake in a lock and its fix as sentences, and the steps that show it.

    Attributes:
        problem: "" if the violation already states it.
        offer: the sentence on accepting the risk instead, if that is possible.
        expired_ttl_ms: the TTL of the lease that the worker had lost, or 0.
        is_separate: whether another search found it, and it is not the cause of this failure.
        can_expire: False for one of the `sql_locks` that stores no deadline.
    """

    problem: str
    fix: str
    cause: Cause | None
    steps: Set[int]
    flaw: Flaw | None = None
    key: str = ""
    offer: str = ""
    expired_ttl_ms: int = 0
    is_separate: bool = False
    can_expire: bool = True

    @classmethod
    def of(cls, flaw: Flaw, key: str, problem: str, steps: Set[int] = frozenset()) -> Misuse:
        return cls(problem, FIXES[flaw], CAUSES[flaw], steps, flaw, key)

    def __str__(self) -> str:
        if self.problem:
            return f"Mistake in the lock: {self.problem}. {self.fix}"
        return f"Fix: {self.fix}"


class Takeover(NamedTuple):
    """A lease that `holder` acquired and lost, and that `successor` then acquired, by step."""

    name: str
    holder: str
    acquired: int
    expired: int
    successor: str
    taken: int


def key_spans(trace: Trace) -> list[LeaseSpan]:
    """Follow every key that a worker creates, in Redis or in a cache or lock table."""
    in_redis = lease_spans(step.transition for step in trace.steps)
    return sorted([*in_redis, *key_row_spans(trace, operations(trace))], key=lambda e: e.start)


def locks_in(trace: Trace) -> list[LeaseSpan]:
    """Return the locks among the `key_spans` that were acquired atomically.

    A trace cannot show whether a key deters other workers. So unless the search has found that out,
    one that is never released, as a rate limit's is, needs a lock's name or a marked section.
    """
    steps = [step.transition for step in trace.steps]
    found = key_spans(trace)
    released = {each.key for each in found if each.end and not each.has_expired}
    released |= {each.key for each in found if each.has_expired and _tries_release(each, trace)}
    is_marked = any(e.name == "enter" for step in steps for turn in step.turns for e in turn.events)
    return [
        each
        for each in found
        if each.is_atomic
        and (is_marked or each.key in released | trace.lock_keys or _has_lock_name(each, trace))
    ]


def _has_lock_name(lease: LeaseSpan, trace: Trace) -> bool:
    """The name of its table counts too."""
    command = trace.steps[lease.start - 1].transition.command
    table = command and command.statement and command.statement.access.target
    return is_lock_name(f"{table or ''} {lease.key}")


def overwritten_locks(trace: Trace) -> set[str]:
    """Return the keys that two workers set unconditionally, and that are deleted again."""
    return {
        each.key
        for each in lease_spans(step.transition for step in trace.steps)
        if each.end and not (each.is_atomic or each.has_expired)
        for step in trace.steps[each.start : each.end - 1]
        if each.key in step.transition.overwritten_keys and step.move.worker != each.worker
    }


def checked_then_set(trace: Trace, accesses: list[Operation], work: Set[int]) -> Misuse | None:
    """Find a lock around a write in `work` that its holder acquired with a read and a plain SET.

    A cache entry is read and set too, but it is computed in between, and its writer leaves it.
    """
    for lease in reversed(key_spans(trace)):
        own = [each for each in accesses if each.worker == lease.worker]
        sent = [e for e in exchanges(trace) if e.worker == lease.worker]
        *before, store = (each for each in sent if each.sent.number <= lease.start)
        words = [word.upper() for word in store.command.argvs[0][3:]]
        is_plain = store.command.name in ("SET", "SETEX", "PSETEX") and b"GET" not in words
        if lease.is_atomic or not ((is_plain or store.command.statement) and before):
            continue
        check = before[-1].sent.number
        is_checked = any(e.step == check and e.key == lease.key and e.found_nothing for e in own)
        is_lock = lease.is_released or lease.key in trace.lock_keys or is_lock_name(lease.key)
        writes = (each.step for each in own if each.is_write and each.key != lease.key)
        if is_checked and is_lock and any(map(lease.covers, work & set(writes))):
            problem = (
                f"the acquisition of {_quoted(lease.key)} is not atomic, because {lease.worker} "
                f"checks it (step {check}) and sets it (step {lease.start}) separately"
            )
            steps = set(without_polls(lease.key, trace)) | {check, lease.start}
            return Misuse.of(Flaw.NOT_ATOMIC, lease.key, problem, steps)
    return None


def _tries_release(lease: LeaseSpan, trace: Trace) -> bool:
    return any(
        each.worker == lease.worker and each.command.name in ("EVAL", "DEL", "DELETE")
        for each in uses_of(lease.key, trace)
        if not lease.covers(each.sent.number)
    )


def uses_of(key: str, trace: Trace) -> list[Exchange]:
    """Return the commands that name a key, or ask for the database's lock of that name."""
    return [
        each
        for each in exchanges(trace)
        if (
            requested_lock(each) == key
            if each.command.statement
            else mentions_key(each.command, key)
        )
    ]


def takeovers(trace: Trace, accesses: list[Operation]) -> Iterator[Takeover]:
    """Yield the leases, in Redis or in a row, that expired before their holder had finished."""
    for each in (*_key_takeovers(trace), *_stored_takeovers(trace, accesses)):
        turns = (turn for step in trace.steps[: each.expired] for turn in step.transition.turns)
        if not any(turn.ended and turn.worker == each.holder for turn in turns):
            yield each


def _key_takeovers(trace: Trace) -> Iterator[Takeover]:
    for old, new in combinations(locks_in(trace), 2):
        if old.end and old.has_expired and old.key == new.key and old.worker != new.worker:
            yield Takeover(old.key, old.worker, old.start, old.end, new.worker, new.start)


def _stored_takeovers(trace: Trace, accesses: list[Operation]) -> Iterator[Takeover]:
    """A worker claimed a row, its deadline passed, and another worker overwrote the claim.

    The claim is one of the `sql_locks`, or else both set a column that is named like a lock.
    """
    writes = [each for each in accesses if each.is_write and each.exchange.command.statement]
    locks = {each.start: each for each in sql_locks(trace, accesses)}
    for old, new in combinations(writes, 2):
        columns = sorted(filter(is_lock_name, _columns(old) & _columns(new)))
        name = f"{old.target}.{columns[-1]}" if columns else ""
        if (lock := locks.get(old.step)) and lock.covers(new.step) and _voids(new, old):
            name = name or lock.key
        if old.worker == new.worker or not name:
            continue
        rows = _changed_by(old, trace) & _changed_by(new, trace)
        own = (e for e in writes if (e.worker, e.target) == (new.worker, new.target))
        claims = (e for e in own if e.step >= new.step and e.exchange.command.name != "DELETE")
        taken = next(claims, None)  # The successor may delete the row, and insert its own.
        for step in trace.steps[old.step : new.step]:
            if taken and rows.intersection(step.transition.passed_deadlines):
                yield Takeover(name, old.worker, old.step, step.number, new.worker, taken.step)


def _voids(write: Operation, claim: Operation) -> bool:
    """Whether a write ends a claim. One to another column of a flag's row does not."""
    columns = _columns(write), _columns(claim)
    return not all(columns) or not columns[0].isdisjoint(columns[1])


def _columns(write: Operation) -> Set[str]:
    assert write.exchange.command.statement
    return write.exchange.command.statement.access.assigned_columns


def _changed_by(write: Operation, trace: Trace) -> set[str]:
    commits = (step.transition for step in trace.steps if step.number == write.visible_at)
    return {name for each in commits for side in each.changes for name in side}


def explain_mistake(mistake: Mistake, trace: Trace) -> Misuse:
    """Select the lock's commands, and the work too unless the mistake is in those commands."""
    key = mistake.key
    if mistake.flaw is Flaw.STAMPEDE:
        return Misuse.of(mistake.flaw, key, "", set(_fill_steps(key, trace)))
    leases = [
        each for each in lease_spans(step.transition for step in trace.steps) if each.key == key
    ]
    steps = set(without_polls(key, trace))
    if mistake.flaw not in (Flaw.NO_SECOND_CHECK, Flaw.KEPT_KEY_EXPIRED):  # found only at the end
        steps.add(len(trace.steps))
    if mistake.flaw is Flaw.STUCK_WAITER:
        wait = [each for each in exchanges(trace) if each.worker == mistake.worker][-1]
        steps.update(n for name in blocking_read(wait.command) for n in without_polls(name, trace))
    if CAUSES[mistake.flaw] in (Cause.UNHELD, Cause.STALE_READ):
        steps |= _checks_and_work(key, leases, trace)
    lost = (each.ttl_ms for each in leases if each.has_expired and each.worker == mistake.worker)
    return Misuse.of(mistake.flaw, key, "", steps)._replace(
        offer=mistake.acceptance.offer if mistake.acceptance else "",
        expired_ttl_ms=next(lost, None) or 0,
    )


def _fill_steps(key: str, trace: Trace) -> Iterator[int]:
    """Yield each worker's uses of a cache entry, and the start of its work between them."""
    uses = uses_of(key, trace)
    for worker in {each.worker for each in uses}:
        own = [each.sent.number for each in uses if each.worker == worker]
        between = [step for step in trace.steps[own[0] : own[-1] - 1] if step.move.worker == worker]
        between.sort(key=lambda step: not _works(worker, step, any(step.transition.changes)))
        yield from (*own, *(step.number for step in between[:_WORK_STEPS_SHOWN]))


def without_polls(key: str, trace: Trace) -> Iterator[int]:
    """Yield the steps that use a key, but only the ends of a series that does not change it."""
    uses = sorted(uses_of(key, trace), key=lambda each: each.worker)
    for _, series in groupby(uses, lambda each: (each.worker, _changes(each, key))):
        numbers = [each.sent.number for each in series]
        yield from (numbers[0], numbers[-1])


def _changes(exchange: Exchange, key: str) -> int:
    """Return the number of the step if it changes the key, and otherwise 0."""
    step = exchange.sent.transition
    return exchange.sent.number if step.before.get(key) != step.after.get(key) else 0


def _checks_and_work(key: str, leases: list[LeaseSpan], trace: Trace) -> set[int]:
    """Return the start of each holder's work, and each worker's last read of what work changes."""
    accesses = [each for each in operations(trace) if each.target != key]
    writes = {each.step: each for each in accesses if each.is_write}
    work: set[int] = set()
    shown: set[int] = set()
    for lease in leases:
        own = [s.number for s in trace.steps if _works(lease.worker, s, s.number in writes)]
        held = list(filter(lease.covers, own))
        work.update(held)
        shown.update(held[:_WORK_STEPS_SHOWN])
    changed = {writes[number].target for number in writes.keys() & {*work, len(trace.steps)}}
    checks = {e.worker: e.step for e in accesses if not e.is_write and e.target in changed}
    return shown.union(checks.values())


def _works(worker: str, step: Step, is_write: bool) -> bool:
    """Whether the worker writes data, calls a service, or produces an email or a file."""
    command = step.transition.command
    if step.move.worker == worker and command and (is_write or HttpRequest.of(command)):
        return True
    turns = (turn for turn in step.transition.turns if turn.worker == worker)
    return any(event.output and not event.implied for turn in turns for event in turn.events)


def misuses(trace: Trace, racing: list[Operation], damage: list[Operation]) -> Iterator[Misuse]:
    """Yield the reasons why the locks did not prevent a race, or the writes that did damage."""
    keys = locks_in(trace)
    can_expire = all(each.has_deadline for each in keys if isinstance(each, SqlLock))
    for each in _misuses_of(keys, trace, racing, damage):
        yield each._replace(can_expire=can_expire)
    yield from _dropped_job(trace)
    accesses = operations(trace)
    if not any(_stored_takeovers(trace, accesses)):
        locks = sql_locks(trace, accesses)
        for each in _misuses_of(locks, trace, racing, damage):
            own = [lock for lock in locks if lock.key == each.key]
            steps = set(each.steps).union(*({lock.start, lock.end or lock.start} for lock in own))
            yield each._replace(steps=steps, can_expire=any(lock.has_deadline for lock in own))


def _misuses_of(
    locks: Sequence[LeaseSpan], trace: Trace, racing: list[Operation], damage: list[Operation]
) -> Iterator[Misuse]:
    keys = {lock.key for lock in locks}
    racing = [e for e in racing if e.key not in keys]
    for lock in reversed(locks):  # the last holder is the one that acts on outdated data
        own = [each for each in racing if each.worker == lock.worker]
        if not any(o is not lock and o.worker == lock.worker for o in locks if o.key == lock.key):
            yield from _outside(lock, own, trace)
    work = racing or damage
    named = [each for each in locks if not (isinstance(each, SqlLock) and each.is_row)]
    for lock in _guarding(named, work):
        holders = {each.worker for each in locks if each.key == lock.key}
        yield from _without(lock.key, [e for e in work if e.worker not in holders], trace)
    yield from _different_keys(_guarding(named, racing))


def _guarding(locks: list[LeaseSpan], work: list[Operation]) -> list[LeaseSpan]:
    return [
        lock
        for lock in locks
        if any(each.worker == lock.worker and lock.covers(each.step) for each in work)
    ]


def outlasted(key: str, trace: Trace) -> Misuse | None:
    """Say so if the lease expires even when the workers run one at a time."""
    found = (each for run in trace.serial_runs.values() for each in overruns(run))
    overrun = min((each for each in found if each.key == key), default=None)
    return overrun and Misuse.of(Flaw.OUTLASTED, key, f"{overrun}, so it expires without any stall")


def _outside(lock: LeaseSpan, own: list[Operation], trace: Trace) -> Iterator[Misuse]:
    """The holder's part of the race begins before the acquisition, or ends after the release."""
    inside = [each for each in own if lock.covers(each.step)]
    name, steps = _quoted(lock.key), {lock.start, lock.end or lock.start}
    uses = {each.sent.number for each in uses_of(lock.key, trace)}
    is_empty = all(
        each.sent.number in uses | steps
        for each in exchanges(trace)
        if each.worker == lock.worker and lock.covers(each.sent.number)
    )
    for each in own:
        if inside and each.step < lock.start and not each.is_write:
            problem = (
                f"{lock.worker} read {_quoted(each.name)} (step {each.step}) before it acquired "
                f"{name} (step {lock.start})"
            )
            misuse = Misuse.of(Flaw.NO_SECOND_CHECK, lock.key, problem, steps)
            is_frozen = _shares_snapshot(each, inside[0], trace)
            yield misuse._replace(fix=_LOCK_BEFORE_SNAPSHOT) if is_frozen else misuse
        is_late = each.is_write and lock.is_released and each.visible_at > max(steps)
        if is_late and (inside or is_empty):
            yield Misuse.of(
                Flaw.RELEASED_EARLY,
                lock.key,
                f"{lock.worker} released {name} (step {lock.end}) before its write took effect "
                f"(step {each.visible_at})",
                steps | {each.visible_at},
            )._replace(cause=Cause.STALE_READ if inside else Cause.UNHELD)


def _shares_snapshot(read: Operation, later: Operation, trace: Trace) -> bool:
    """Whether both are in one MySQL transaction, where a second read would return the same."""
    statement, starts = read.exchange.command.statement, transaction_starts(trace)
    is_same = read.step in starts and starts[read.step] == starts.get(later.step)
    return bool(is_same and statement and statement.dialect == MYSQL)


def _without(key: str, unlocked: list[Operation], trace: Trace) -> Iterator[Misuse]:
    """A worker asked for the lock, was refused or timed out, and did the work."""
    for work in unlocked:
        if blocking_read(work.exchange.command):  # It may only be waiting for the lock.
            continue
        uses = [each for each in uses_of(key, trace) if each.sent.number < work.step]
        own = [each for each in uses if each.worker == work.worker]
        if not (tries := [each.sent for each in own]):
            continue
        steps = {uses[0].sent.number, tries[0].number, tries[-1].number}
        if tries[-1].move.is_fault:
            yield Misuse.of(
                Flaw.WORK_AFTER_ERROR,
                key,
                f"{work.worker}'s request for {_quoted(key)} timed out (step {tries[-1].number}), "
                "and it worked without the lock",
                steps,
            )
        elif _found_busy(own[-1], key):
            waited_ms = own[-1].completed.at_ms - tries[0].at_ms
            after = f" after waiting for {duration(waited_ms)}" if waited_ms else ""
            yield Misuse.of(
                Flaw.WORK_AFTER_WAIT if waited_ms else Flaw.IGNORED_REFUSAL,
                key,
                f"{work.worker} did not get {_quoted(key)}{after} (step {tries[-1].number}), and "
                "worked without it",
                steps,
            )


def _found_busy(attempt: Exchange, key: str) -> bool:
    if attempt.command.statement:
        return bool(attempt.reply and is_refusal(attempt.command, attempt.reply))
    return key in attempt.sent.transition.before and not _changes(attempt, key)


def _different_keys(guarding: list[LeaseSpan]) -> Iterator[Misuse]:
    pairs = [(a, b) for a, b in permutations(guarding, 2) if a.worker < b.worker]
    if pairs and all(a.key != b.key for a, b in pairs):
        a, b = pairs[0]
        fix = "Build the key only from the data that they share."
        if not (a.is_released or b.is_released):
            fix = (
                "Keep them apart with one lock that they share, and release it after the work. If "
                "these keys claim the periods of a scheduled job, keep them as well."
            )
        yield Misuse(
            f"{a.worker} locked {_quoted(a.key)} (step {a.start}), but {b.worker} locked "
            f"{_quoted(b.key)} (step {b.start})",
            fix,
            Cause.OTHER_KEY,
            {a.start, b.start},
        )


def _dropped_job(trace: Trace) -> Iterator[Misuse]:
    """Laravel refused a dispatch, and another worker then released that unique job's lock."""
    uses = [each for each in exchanges(trace) if "laravel_unique_job" in str(each.command)]
    for refused, release in combinations(uses, 2):
        is_refused = refused.reply and is_refusal(refused.command, refused.reply)
        if is_refused and release.worker != refused.worker and release.command.name != "SET":
            yield Misuse(
                f"{refused.worker}'s dispatch was dropped (step {refused.sent.number}), because "
                f"{release.worker} held the unique job's lock until step {release.sent.number}",
                "If the job must see every change, use ShouldBeUniqueUntilProcessing with "
                "$uniqueFor. Keep its runs apart with WithoutOverlapping, which needs "
                "expireAfter() and releaseAfter(), and let it wait with retryUntil().",
                Cause.DROPPED,
                {refused.sent.number, release.sent.number},
            )


def _quoted(name: str) -> str:
    return f'"{apply_display_names(name)}"'
