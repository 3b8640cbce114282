"""The monitor of `no_lost_update`: A reads a value, B changes it, and then A writes it.

Each field, member and list element counts separately. An overwrite after a stale read is a
violation. These writes are only doubted, because correct programs send them too:

- A deletion, which may reset a counter or only invalidate a cache
- A trim by position, as with LTRIM, which may drop unread items or only cap a list
- The same expiring value from two workers after a miss, which may start a counter or fill a cache
- An overwrite after an increment, whose reply the worker may have ignored
- A script that reads the value again, but stores one of its arguments without being told the
  current value. It may keep the larger of the two, or never compare them.

Known gap: a worker or script that reads a value again is assumed to use what it read last, and a
value that is computed from another key or field is not followed. Pops and removals by value or
score, such as ZREMRANGEBYSCORE, are assumed not to rely on an earlier read.
"""

from collections.abc import Callable
from typing import NamedTuple

from locklab.engine.invariants.ownership import DELIVERS_REPLY, changed_members, values_in
from locklab.engine.invariants.suspicions import Judgement, Suspicion
from locklab.engine.model.redis_calls import Access, Action
from locklab.engine.model.store import Contents
from locklab.engine.model.transitions import Transition
from locklab.engine.model.verdict import Reason
from locklab.engine.model.violations import Breach, Place, Violation

_FILL_HINT = (
    "Both stored the same value with a TTL, which is harmless in a cache. If this key is a "
    "counter, give it a value in the initial data. If it is a cache, give the invariant a pattern "
    "for the Redis keys that matter."
)


class Read(NamedTuple):
    """A value that a worker has seen.

    Attributes:
        member: the field, member or list index, or "" for the whole key.
        by_increment: whether the worker saw it only in the reply to its own increment.
        is_miss: whether there was no such value.
        changed_by: the other worker that has made it stale, if any.
    """

    worker: str
    key: str
    member: str
    by_increment: bool = False
    is_miss: bool = False
    changed_by: str = ""


class Reads(NamedTuple):
    """The monitor's memory. `suspicion` is the first write that it could not judge."""

    reads: frozenset[Read] = frozenset()
    suspicion: Suspicion | None = None


def watch_updates(
    memory: Reads, step: Transition, covers: Callable[[str], bool]
) -> tuple[Reads, str | None]:
    worker, suspicion = step.move.worker or "", memory.suspicion
    accesses = [access for access in step.accesses if covers(access.key)]
    stale = sorted(read for read in memory.reads if read.worker == worker and read.changed_by)
    for read in stale:
        judgement = _judge(read, accesses, step)
        if judgement is Judgement.VIOLATION:
            write = f"{worker} wrote {read.key} based on a stale read"
            text = f"{write}, so {read.changed_by}'s update is lost"
            workers, data = [worker, read.changed_by], [Place(read.key)]
            return memory, Violation(text, Breach.DATA, workers=workers, data=data)
        if judgement is Judgement.UNCLEAR and suspicion is None:
            hint = _FILL_HINT if _repeats_fill(read, step) else None
            suspicion = Suspicion(Reason.POSSIBLE_LOST_UPDATE, worker, read.key, hint)
    reads = set(memory.reads)
    if step.move.kind in DELIVERS_REPLY:
        _record_own_reads(reads, accesses, step)
    _mark_others_stale(reads, accesses, step)
    return Reads(frozenset(reads), suspicion), None


def _judge(stale: Read, accesses: list[Access], step: Transition) -> Judgement:
    """Decide whether a step discards the change that a stale read missed."""
    reread: Access | None = None
    for access in accesses:
        if not access.overlaps(stale.key, stale.member):
            continue
        if access.action in (Action.READ, Action.INCREMENT):
            reread = access
        elif _replaces(access, step):
            if reread and reread.call.in_script:
                return Judgement.UNCLEAR if _stores_argument(access, step) else Judgement.HARMLESS
            if stale.by_increment:
                return Judgement.HARMLESS if reread else Judgement.UNCLEAR
            return Judgement.UNCLEAR if _repeats_fill(stale, step) else Judgement.VIOLATION
        elif _discards(access, step) and not reread:
            return Judgement.UNCLEAR
    return Judgement.HARMLESS


def _repeats_fill(stale: Read, step: Transition) -> bool:
    """Whether a write after a miss stores the same expiring value as the other worker did."""
    old, new = step.before.get(stale.key), step.after.get(stale.key)
    if not stale.is_miss or old is None or new is None:
        return False
    return old.value == new.value and None not in (old.expires_at_ms, new.expires_at_ms)


def _replaces(access: Access, step: Transition) -> bool:
    """Whether it overwrites the value, or deletes a key that the same step fills again."""
    refills = access.call.name in ("DEL", "UNLINK") and access.key in step.after
    return access.action is Action.OVERWRITE or refills


def _discards(access: Access, step: Transition) -> bool:
    expires_now = access.action is Action.EXPIRE and access.key not in step.after
    return expires_now or access.action in (Action.OVERWRITE, Action.OTHER)


def _stores_argument(access: Access, step: Transition) -> bool:
    """Whether a script was given the new value, but not the one that it replaces."""
    old, new = _as_argument(access, step.before), _as_argument(access, step.after)
    given = [word for argv in step.command.argvs for word in argv[3:]] if step.command else []
    return old is not None and new in given and (old == new or old not in given)


def _as_argument(access: Access, contents: Contents) -> object:
    """Return the accessed value as a client would send it, or None if it is absent."""
    value = values_in(contents.get(access.key)).get(access.member)
    return b"%.15g" % value if isinstance(value, float) else value


def _record_own_reads(reads: set[Read], accesses: list[Access], step: Transition) -> None:
    """Update `reads` with what the step's reply told its worker."""
    worker = step.move.worker or ""
    for index, (action, key, member, _) in enumerate(accesses):
        earlier = {
            read
            for read in reads
            if read.worker == worker and read.key == key and member in ("", read.member)
        }
        only_increments = action is Action.INCREMENT and all(read.by_increment for read in earlier)
        if action is Action.READ:
            reads -= earlier
            # A value that the same step replaces, as GETSET does, has already been used.
            later = (each for each in accesses[index:] if each.key == key and each.member == member)
            if not any(_discards(each, step) for each in later):
                entry = step.before.get(key)
                is_miss = member not in values_in(entry) if member else entry is None
                reads.add(Read(worker, key, member, is_miss=is_miss))
        elif action is Action.CLAIM or only_increments:
            reads -= earlier
            reads |= {read._replace(changed_by="") for read in earlier}
            if only_increments:
                reads.add(Read(worker, key, member, by_increment=True))


def _mark_others_stale(reads: set[Read], accesses: list[Access], step: Transition) -> None:
    """Update the other workers' `reads` of the values that the step wrote."""
    worker = step.move.worker or ""
    overwritten = {(each.key, each.member) for each in accesses if each.action is Action.OVERWRITE}
    for key, member in overwritten | changed_members(step):
        for read in [read for read in reads if read.worker != worker and read.key == key]:
            if read.member == member:
                reads.discard(read)
                reads.add(read._replace(changed_by=worker))
            elif not read.member:  # The rest of a collection that was read whole is still current.
                reads.add(read._replace(member=member, changed_by=worker))
