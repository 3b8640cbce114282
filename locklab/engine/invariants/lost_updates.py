"""The monitor of `no_lost_update`: A reads a value, B changes it, and then A writes it.

Each field, member and list element counts separately. An overwrite after a stale read is a
violation. These writes are only doubted, because correct programs send them too:

- A deletion, which may reset a counter or only invalidate a cache
- An overwrite after an increment, whose reply the worker may have ignored
- A script that reads the value again, but stores one of its arguments without being told the
  current value. It may keep the larger of the two, or never compare them.

Known gap: a worker or script that reads a value again is assumed to use what it read last, and a
value that is computed from another key or field is not followed.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from locklab.engine.invariants.ownership import DELIVERS_REPLY, changed_members, values_in
from locklab.engine.model.redis_calls import Access, Action
from locklab.engine.model.transitions import Transition
from locklab.engine.model.verdict import Doubt, Reason


class Read(NamedTuple):
    """A value that a worker has seen. If it is stale, `changed_by` is the other worker."""

    worker: str
    key: str
    member: str
    by_increment: bool
    changed_by: str = ""


class Reads(NamedTuple):
    """The monitor's memory. `doubted` is the worker and key of the first doubtful write."""

    reads: frozenset[Read] = frozenset()
    doubted: tuple[str, str] | None = None

    @property
    def doubt(self) -> Doubt | None:
        if self.doubted is None:
            return None
        worker, key = self.doubted
        return Doubt(Reason.POSSIBLE_LOST_UPDATE, {"worker": worker, "key": key})


def watch_updates(
    memory: Reads, step: Transition, covers: Callable[[str], bool]
) -> tuple[Reads, str | None]:
    worker, doubted = step.move.worker or "", memory.doubted
    accesses = [access for access in step.accesses if covers(access.key)]
    stale = sorted(read for read in memory.reads if read.worker == worker and read.changed_by)
    for read in stale:
        uses = [access for access in accesses if access.overlaps(read.key, read.member)]
        is_lost = _is_lost(read, uses, step)
        if is_lost:
            write = f"{worker} wrote {read.key} based on a stale read"
            return memory, f"{write}, so {read.changed_by}'s update is lost"
        if is_lost is None:
            doubted = doubted or (worker, read.key)
    reads = _after_own_accesses(set(memory.reads), accesses, step)
    overwritten = {(each.key, each.member) for each in accesses if each.action is Action.OVERWRITE}
    for key, member in overwritten | changed_members(step):
        for read in [read for read in reads if read.worker != worker and read.key == key]:
            if read.member == member:
                reads.discard(read)
                reads.add(read._replace(changed_by=worker))
            elif not read.member:  # The rest of a collection that was read whole is still current.
                reads.add(read._replace(member=member, changed_by=worker))
    return Reads(frozenset(reads), doubted), None


def _is_lost(stale: Read, uses: list[Access], step: Transition) -> bool | None:
    """Whether a step's uses of a value discard the change that it missed, or None if unclear."""
    reread: Access | None = None
    for access in uses:
        if access.action in (Action.READ, Action.INCREMENT):
            reread = access
        elif _replaces(access, step):
            if reread and reread.call.in_script:
                return None if _stores_argument(access, step) else False
            if stale.by_increment:
                return False if reread else None
            return True
        elif _discards(access, step) and not reread:
            return None
    return False


def _replaces(access: Access, step: Transition) -> bool:
    """Whether it overwrites the value, or deletes a key that the same step fills again."""
    refills = access.call.name in ("DEL", "UNLINK") and access.key in step.after
    return access.action is Action.OVERWRITE or refills


def _discards(access: Access, step: Transition) -> bool:
    expires_now = access.action is Action.EXPIRE and access.key not in step.after
    return expires_now or access.action in (Action.OVERWRITE, Action.OTHER)


def _stores_argument(access: Access, step: Transition) -> bool:
    """Whether a script was given the new value, but not the one that it replaces."""
    old, new = (
        values_in(side.get(access.key)).get(access.member) for side in (step.before, step.after)
    )
    old, new = (b"%.15g" % value if isinstance(value, float) else value for value in (old, new))
    given = [word for argv in step.command.argvs for word in argv[3:]] if step.command else []
    return old is not None and new in given and (old == new or old not in given)


def _after_own_accesses(reads: set[Read], accesses: list[Access], step: Transition) -> set[Read]:
    worker = step.move.worker or ""
    if step.move.kind not in DELIVERS_REPLY:
        return reads
    for index, access in enumerate(accesses):
        action, key, member, _ = access
        own = {read for read in reads if read[:2] == (worker, key) and member in ("", read.member)}
        if action is Action.READ:
            reads -= own
            # A value that the same step replaces, as GETSET does, has already been used.
            if not any(
                _discards(each, step) and each[1:3] == (key, member) for each in accesses[index:]
            ):
                reads.add(Read(worker, key, member, by_increment=False))
        elif action is Action.CLAIM or (
            action is Action.INCREMENT and all(read.by_increment for read in own)
        ):
            reads = reads - own | {read._replace(changed_by="") for read in own}
            if action is Action.INCREMENT:
                reads.add(Read(worker, key, member, by_increment=True))
    return reads
