"""Recognize a consumer group that delivered the same entries to two workers."""

from locklab.command.report.advice import Advice
from locklab.command.report.case import Case, Diagnosis, is_damaged, last_writes
from locklab.command.report.races import operations
from locklab.engine.model import resp
from locklab.engine.model.exchanges import Exchange, exchanges


def duplicate_delivery(case: Case) -> Diagnosis | None:
    if not case.divergences:
        return None
    trace, divergence = case.trace, case.divergences[0]
    second = divergence.read
    if second.command.name != "XREADGROUP" or not _has_entries(second.reply):
        return None
    for first in exchanges(trace):
        is_earlier = first.worker != second.worker and first.sent.number < divergence.step
        if is_earlier and _group_of(first) == _group_of(second) and first.reply == second.reply:
            explanation = (
                f"{first.worker} (step {first.sent.number}) and {second.worker} (step "
                f"{divergence.step}) received the same stream entry."
            )
            if first.command.argvs[0][3] == second.command.argvs[0][3]:
                explanation += " They have the same consumer name, so give each its own."
            damage = (each for each in operations(trace) if is_damaged(each, trace))
            steps = {first.sent.number, *last_writes(list(damage))}
            return Diagnosis(steps, Advice.IDEMPOTENT_CONSUMER, "duplicate delivery", explanation)
    return None


def _has_entries(reply: bytes | None) -> bool:
    streams = resp.decode(reply) if reply else None
    return any(dict(streams or ()).values())


def _group_of(exchange: Exchange) -> bytes | None:
    """The group in XREADGROUP GROUP group consumer, or None for any other command."""
    return exchange.command.argvs[0][2] if exchange.command.name == "XREADGROUP" else None
