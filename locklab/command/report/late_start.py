"""Explain why a worker repeats the work without any race.

It may start late, like a scheduled job's second server, or handle a webhook that arrives again. Or
the user's own check of the data fails even if the workers run one at a time.
"""

from dataclasses import replace
from itertools import groupby, permutations

from locklab.command.report.advice import Advice, Cause
from locklab.command.report.case import Case, Diagnosis
from locklab.command.report.locks import key_spans
from locklab.command.report.pauses import longest_pause
from locklab.command.report.races import Operation
from locklab.engine.invariants.locks.work import key_name
from locklab.engine.model import schedule as moves
from locklab.engine.model.formatting import duration
from locklab.engine.model.trace import Step, Trace
from locklab.engine.model.violations import Breach


def repeated_run(case: Case) -> Diagnosis | None:
    if case.has_fault:
        return None
    run = _late_run(case.trace, case.damage) or _second_delivery(case.trace)
    run = run or _serial_failure(case.trace, case.damage)
    return run and replace(run, steps=case.current.steps | run.steps)


def _late_run(trace: Trace, damage: list[Operation]) -> Diagnosis | None:
    if len(trace.worker_names) != 2:
        return None
    for first, late in trace.worker_names, trace.worker_names[::-1]:
        if not (start := _late_start(trace, late)):
            continue
        if _repeats_effect(trace, first, late):
            advice = Advice.KEY_PER_PERIOD
        elif _repeats_write(damage, first, start):
            advice = Advice.RECORDED_RUN
        else:
            continue
        why, steps, cause = _why_no_key_helped(trace, first, late)
        text = f"{late} started {duration(start.at_ms)} late, and did {first}'s work again. {why}"
        return Diagnosis(steps, advice, "repeated run", text, lock_cause=cause)
    return None


def _second_delivery(trace: Trace) -> Diagnosis | None:
    """A worker repeated an effect after the others had finished."""
    for first, late in permutations(trace.worker_names, 2):
        own = [step for step in trace.steps if step.move.worker == late]
        if own and _repeats_effect(trace, first, late) and _runs_alone(trace, own[0]):
            why, steps, cause = _why_no_key_helped(trace, first, late)
            text = (
                f"{late} began after {first} had finished, so this is not a race, and no lock can "
                f"prevent it. {why}"
            )
            return Diagnosis(steps, Advice.RECORDED_EVENT, "repeated run", text, lock_cause=cause)
    return None


def _serial_failure(trace: Trace, damage: list[Operation]) -> Diagnosis | None:
    """The final data is wrong, although no two workers overlapped, stalled or started late."""
    sent = (step for step in trace.steps if step.move.worker)
    starts = [next(steps) for _, steps in groupby(sent, lambda step: step.move.worker)]
    order = [str(step.move.worker) for step in starts]
    is_serial = len(order) == len(set(order)) > 1
    if not (is_serial and trace.violation.rule is Breach.DATA) or longest_pause(trace):
        return None
    if any(step.move.kind != moves.RUN for step in trace.steps[: starts[-1].number]):
        return None
    text = (
        f"This also fails if the workers run one at a time ({', then '.join(order)}), so no lock "
        "can prevent it."
    )
    first, late, *_ = order
    if not _repeats_write(damage, first, starts[1]):
        return Diagnosis(set(), Advice.CHECK_SERIAL_RUN, "no race", text)
    why, steps, cause = _why_no_key_helped(trace, first, late)
    return Diagnosis(steps, Advice.RECORD_IF_ONCE, "no race", f"{text} {why}", lock_cause=cause)


def _runs_alone(trace: Trace, start: Step) -> bool:
    """Whether every other worker that has sent a command had finished before this step."""
    others = {step.move.worker for step in trace.steps} - {start.move.worker, None, ""}
    turns = (turn for step in trace.steps[: start.number - 1] for turn in step.transition.turns)
    return bool(others) and others <= {turn.worker for turn in turns if turn.ended}


def _late_start(trace: Trace, worker: str) -> Step | None:
    """Return the step in which the worker wakes, if it has sent no command before."""
    for step in trace.steps:
        if step.move.worker == worker:
            break
        if step.move.kind == moves.TIME and f"{worker} wakes" in step.notes:
            return step
    return None


def _repeats_effect(trace: Trace, first: str, late: str) -> bool:
    """Ask the violation, because an effect before a worker's first command belongs to no step."""
    violation = trace.violation
    return violation.rule is Breach.REPEATED_EFFECT and violation.workers == (first, late)


def _repeats_write(damage: list[Operation], first: str, start: Step) -> bool:
    """Whether both workers sent the same kinds of write, one before the start and one after it."""
    before = [(e.target, e.exchange.command.name) for e in damage if e.worker == first]
    after = [(e.target, e.exchange.command.name) for e in damage if e.worker != first]
    is_serial = all(each.visible_at < start.number for each in damage if each.worker == first)
    return is_serial and before == after and any(e.exchange.command.statement for e in damage)


def _why_no_key_helped(trace: Trace, first: str, late: str) -> tuple[str, set[int], Cause | None]:
    claims = [e for e in key_spans(trace) if e.is_atomic]
    earlier, later = ({e.key: e for e in claims if e.worker == name} for name in (first, late))
    # A key that was meant to stay explains more than a lock that is held beside it.
    for old in sorted(earlier.values(), key=lambda claim: claim.is_released):
        name = f'"{key_name(old.key)}"'
        if (new := later.get(old.key)) and old.end:
            text = (
                f"{name} had already expired (step {old.end}), so its TTL is too short."
                if old.has_expired
                else f"{first} had already released {name} (step {old.end}), and a lock prevents "
                "only an overlap."
            )
            return text, {old.start, old.end, new.start}, Cause.REPEATED
        if new := next((claim for key, claim in later.items() if key not in earlier), None):
            text = (
                f"They claimed different keys, {name} (step {old.start}) and "
                f'"{key_name(new.key)}" (step {new.start}).'
            )
            return text, {old.start, new.start}, None
    return f"No record of {first}'s run stopped it.", set(), None
