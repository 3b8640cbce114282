"""Recognize a cache entry that has kept an old value."""

from itertools import product

from locklab.command.report.advice import Advice
from locklab.command.report.case import Case, Diagnosis, is_damaged, quoted
from locklab.command.report.context import window_of
from locklab.command.report.locks import uses_of
from locklab.command.report.races import Operation, stale_reads
from locklab.engine.model.redis_calls import Action

_DELETIONS = "DEL", "UNLINK", "DELETE"


def stale_entry(case: Case) -> Diagnosis:
    """Show the uses of the entry and the outdated reads, and look for no mistake in the lock."""
    steps = {each.step for each in case.damaged}
    steps.update(each.step for pair in stale_reads(case.accesses) for each in pair)
    explanation = "a worker cached a value that another one changed, and nothing cleared it later."
    return Diagnosis(steps, Advice.STALE_ENTRY, "stale cache entry", explanation)


def early_invalidation(case: Case) -> Diagnosis | None:
    """A key was deleted before a write took effect, so a reader missed it and stored it again."""
    divergence = next(iter(case.divergences), None)
    if not (divergence and (window := window_of(case.accesses, divergence))):
        return None
    writer, reader = case.trace.steps[window[0] - 1].move.worker, divergence.read.worker
    uses = case.damaged
    for clear, miss, fill in zip(uses, uses[1:], uses[2:], strict=False):
        if (
            (clear.worker, miss.worker, fill.worker) == (writer, reader, reader)
            and clear.name == miss.name == fill.name
            and _clears(clear)
            and _fills(fill)
            and miss.found_nothing
            and miss.step < divergence.step < fill.step
        ):
            explanation = (
                f"{writer} cleared {quoted(clear)} (step {clear.step}) before its write took "
                f"effect, so {reader} filled it from the old data (step {fill.step})."
            )
            steps = {clear.step, miss.step, fill.step}
            return Diagnosis(steps, Advice.STALE_ENTRY, "stale cache entry", explanation)
    return None


def _clears(access: Operation) -> bool:
    if access.exchange.command.statement:
        return bool(access.key) and access.exchange.command.name == "DELETE"
    return access.is_write and access.key not in access.exchange.sent.transition.after


def _fills(access: Operation) -> bool:
    if access.exchange.command.statement:
        return access.exchange.command.name == "INSERT"
    actions = {each.action for each in access.exchange.sent.transition.accesses}
    return bool(actions & {Action.OVERWRITE, Action.CLAIM})


def late_fill(case: Case) -> Diagnosis | None:
    """A reader stored an old value after the writer had cleared the key.

    The engine recognizes only a cache entry with a TTL. Here, the deletion shows that it is one.
    """
    trace, accesses = case.trace, case.accesses
    latest = {each.name: each for each in accesses if each.is_write}
    for fill in latest.values():
        if not ("" in fill.overwrites and is_damaged(fill, trace)):
            continue
        own = (e for e in accesses if e.worker == fill.worker and e.name == fill.name)
        misses = [each.step for each in own if not each.is_write and each.found_nothing]
        # Deleting an absent key changes nothing, so it is not among the `accesses`.
        clears = [e for e in uses_of(fill.key, trace) if e.command.name in _DELETIONS]
        for (read, write), clear in product(stale_reads(accesses), clears):
            cleared = clear.sent.number
            if (
                (read.worker, write.worker) == (fill.worker, clear.worker)
                and read.name != fill.name
                and any(miss < read.step for miss in misses)
                and write.step < cleared < fill.step
            ):
                explanation = (
                    f"{read.worker} read {quoted(read)} (step {read.step}) before {write.worker} "
                    f"changed it (step {write.step}) and cleared {quoted(fill)} (step {cleared}). "
                    f"{read.worker} then cached the old data (step {fill.step})."
                )
                steps = {misses[0], read.step, write.step, cleared, fill.step}
                return Diagnosis(steps, Advice.STALE_ENTRY, "stale cache entry", explanation)
    return None
