"""Name the anomaly in a failing trace, and select the steps that show it.

An application has harmless races too, so a race is named only if the violation mentions its key or
table, or if no other data is raced for. Otherwise the steps are shown without a name.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Set
from dataclasses import dataclass, replace

from locklab.command.report.advice import Advice
from locklab.command.report.races import Operation, Race, find_races, operations
from locklab.engine.invariants.builtin import only_the_owner_releases
from locklab.engine.invariants.data_access import writes_if_absent
from locklab.engine.invariants.name_guesses import is_lock_name, is_queue_name
from locklab.engine.invariants.serial.outcome.conflicts import DEADLOCK, failure_in, is_refusal
from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import READ_STEP_DONE
from locklab.engine.model.contents import removed_names
from locklab.engine.model.exchanges import Exchange, exchanges
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.trace import Trace

#: How many steps of each worker to show for a violation without a recognized cause.
_STEPS_PER_WORKER = 4


@dataclass(frozen=True)
class Diagnosis:
    """The numbers of the steps that matter. `anomaly` and `explanation` are "" if it is unclear."""

    steps: Set[int]
    advice: Advice = Advice.CHECKLIST
    anomaly: str = ""
    explanation: str = ""


def diagnose(trace: Trace) -> Diagnosis:
    """Explain a trace that violates an invariant."""
    trace = replace(trace, steps=trace.steps[: trace.broken_at])
    accesses = operations(trace)
    race = _race(trace, accesses)
    diagnosis = _deadlock(trace) or _expired_lease(trace, accesses, race) or race
    if diagnosis is None or any(step.move.is_fault for step in trace.steps):
        diagnosis = _unnamed(trace, accesses)
    steps = {step.number for step in trace.steps if step.move.kind != moves.RUN}
    steps |= _steps_with(trace, "effect")
    if trace.steps and not trace.complete:
        steps.add(len(trace.steps))
    return replace(diagnosis, steps=steps.union(diagnosis.steps))


def _deadlock(trace: Trace) -> Diagnosis | None:
    commands = exchanges(trace)
    victims = [each for each in commands if failure_in(each.reply or b"") == DEADLOCK]
    if not victims or "deadlock" not in str(trace.broken).lower():  # a retry may have succeeded
        return None
    victim = victims[-1]
    locking: dict[str, set[int]] = {}  # the steps of each connection's open transaction
    for each in commands:
        statement = each.command.statement
        if statement is None or each.sent.number > victim.completed.number:
            continue
        takes_named_lock = any("_lock" in name for name in statement.functions)
        if statement.verb in ("BEGIN", "START", "COMMIT"):
            locking.pop(each.command.session, None)
        elif statement.access.tables_written or statement.access.locks or takes_named_lock:
            locking.setdefault(each.command.session, set()).add(each.sent.number)
    return Diagnosis(
        {victim.sent.number}.union(*locking.values()),
        Advice.DEADLOCK_RETRY,
        "deadlock",
        "The workers waited for each other's locks, so the database aborted "
        f"{victim.worker}'s statement (step {victim.sent.number}).",
    )


def _expired_lease(
    trace: Trace, accesses: list[Operation], race: Diagnosis | None
) -> Diagnosis | None:
    for first, expiry, second in _takeovers(trace, accesses):
        own = [each for each in accesses if each.worker == first.worker and each.step > expiry]
        late = [each for each in own if each.is_write]
        # A key that is never released, such as a rate limit's, need not be a lock.
        releases = [
            each
            for each in accesses
            if each.is_write and each.target == first.target
            if each.target not in each.exchange.sent.transition.after
        ]
        is_lock = releases or _steps_with(trace, "enter") or is_lock_name(first.target)
        turns = (turn for step in trace.steps[:expiry] for turn in step.transition.turns)
        if not is_lock or any(turn.ended and turn.worker == first.worker for turn in turns):
            continue
        steps = {first.step, second.step, *(race.steps if race else ())}
        steps.update(each.step for each in late[:1])
        advice = race.advice if race and race.anomaly else Advice.FENCING
        checks_release = only_the_owner_releases.name in str(trace.rule)
        if checks_release and releases and releases[-1].step == len(trace.steps):
            steps.update(each.step for each in accesses if each.target == first.target)
            advice = Advice.SAFE_LOCK
        return Diagnosis(
            steps,
            advice,
            "expired lease",
            f"{first.worker}'s lease on {_quoted(first)} expired (step {expiry}), and "
            f"{second.worker} acquired it (step {second.step}) before {first.worker} had finished.",
        )
    return None


def _takeovers(
    trace: Trace, accesses: list[Operation]
) -> Iterator[tuple[Operation, int, Operation]]:
    """Yield an acquisition, the step in which it expired, and another worker's acquisition."""
    holders: dict[str, Operation] = {}
    for second in filter(_acquires, accesses):
        first, holders[second.target] = holders.get(second.target, second), second
        for step in trace.steps[first.step : second.step] if first.worker != second.worker else ():
            removed = removed_names(step.transition.before, step.transition.after)
            if step.move.kind == moves.TIME and first.target in removed:
                yield first, step.number, second


def _acquires(access: Operation) -> bool:
    command = access.exchange.command
    return (
        access.is_write
        and command.store == "redis"
        and access.target not in access.exchange.sent.transition.before
        and writes_if_absent(command)
    )


def _race(trace: Trace, accesses: list[Operation]) -> Diagnosis | None:
    races = [
        race
        for race in find_races(accesses)
        if _is_mentioned(race.write, trace) or not _takes_another_job(race)
    ]
    damaging = [race for race in races if _is_mentioned(race.write, trace)]
    candidates = damaging or races
    if not candidates:
        return None
    if not damaging and len({race.write.target for race in races}) > 1:
        return Diagnosis({step for race in races for step in race.steps})
    race = max(candidates, key=lambda race: (bool(race.other_read), bool(race.read.where)))
    read, missed, write, _ = race
    is_sql = write.exchange.command.statement is not None
    story = (
        f"{read.worker} read {_quoted(read)} (step {read.step}) without seeing "
        f"{missed.worker}'s write (step {missed.step}), and then"
    )
    if race.overwrites and damaging:
        advice = Advice.ROW_LOCK if is_sql else Advice.ATOMIC_REDIS
        explanation = f"{story} overwrote it (step {write.step})."
        if not (is_sql and read.found_nothing):
            return Diagnosis(race.steps, advice, "lost update", explanation)
    is_claim = read.found_nothing or _steps_with(trace, "effect", "enter")
    later = (each for each in accesses if each.worker == write.worker and each.step > write.step)
    commits_damage = any(
        each.is_write and each.visible_at == write.visible_at and _is_mentioned(each, trace)
        for each in later
    )
    if race.other_read and (damaging or is_claim or commits_damage):
        explanation = f"{story} acted on the outdated result (step {write.step})."
        return Diagnosis(race.steps, _atomic_check(trace, race), "check-then-act", explanation)
    return Diagnosis(race.steps | _unnamed(trace, accesses).steps)


def _takes_another_job(race: Race) -> bool:
    """Whether the workers merely polled the same queue, and then wrote different rows of it."""
    return is_queue_name(race.write.target) and not race.write.selects(race.missed)


def _atomic_check(trace: Trace, race: Race) -> Advice:
    """Choose how to make a check and its action atomic."""
    if _has_effect_before(trace, race.write):  # a guarded write cannot take that back
        return Advice.IDEMPOTENCY
    statement = race.read.exchange.command.statement
    if statement is None:
        is_lock = race.read.found_nothing and race.write.step in _steps_with(trace, "enter")
        return Advice.SAFE_LOCK if is_lock else Advice.ATOMIC_REDIS
    has_range = any(each.operator in ("<", "<=", ">", ">=") for each in statement.access.conditions)
    is_lookup = race.read.found_nothing and race.read.where and not has_range
    if is_lookup or failure_in(race.write.exchange.reply or b""):
        return Advice.UNIQUE
    same_row = race.write.where and race.write.selects(race.missed)
    return Advice.CONDITIONAL_UPDATE if same_row else Advice.PARENT_LOCK


def _has_effect_before(trace: Trace, write: Operation) -> bool:
    return any(
        event.name == "effect"
        for step in trace.steps[: write.step - 1]
        for turn in step.transition.turns
        if turn.worker == write.worker
        for event in turn.events
    )


def _unnamed(trace: Trace, accesses: list[Operation]) -> Diagnosis:
    """Select each worker's last accesses to the damaged data, or else to any data that changed."""
    written = {access.target for access in accesses if access.is_write}
    changed = [access for access in accesses if access.target in written]
    relevant = [access for access in changed if _is_mentioned(access, trace)] or changed
    steps = _steps_with(trace, "enter")
    for worker in trace.worker_names:
        own = [access.step for access in relevant if access.worker == worker]
        own = own or [step.number for step in trace.steps if step.move.worker == worker]
        steps.update(own[-_STEPS_PER_WORKER:])
    for each in _unsuccessful(trace):
        steps |= {each.sent.number, each.completed.number}
    kinds = {step.move.kind for step in trace.steps}
    if kinds.intersection(moves.SERVER_FAULTS):
        return Diagnosis(steps, Advice.SERVER_FAILURE)
    timed_out = kinds & {moves.LOST_REPLY, moves.LOST_REQUEST, moves.LATE_REPLY}
    return Diagnosis(steps, Advice.UNKNOWN_OUTCOME if timed_out else Advice.CHECKLIST)


def _unsuccessful(trace: Trace) -> Iterator[Exchange]:
    """Yield the commands that failed, and each worker's last refused lock or guarded write."""
    refused: dict[str, Exchange] = {}
    for each in exchanges(trace):
        if each.reply is None or each.reply.startswith(b"-"):
            yield each
        elif each.reply != READ_STEP_DONE and is_refusal(each.command, each.reply):
            refused[each.worker] = each
    yield from refused.values()


def _is_mentioned(access: Operation, trace: Trace) -> bool:
    """Whether the violation, or the query of an SQL check, names the key or table."""
    name, command = re.escape(apply_display_names(access.target)), access.exchange.command
    if command.statement:
        table = rf"(?i)(\b{command.store}\.|\b(FROM|JOIN)\W+){name}\b"
        return bool(re.search(table, f"{trace.broken} {trace.rule}"))
    return bool(re.search(rf"(?<![\w:.-]){name}(?![:.-]?\w)", str(trace.broken)))


def _steps_with(trace: Trace, *events: str) -> set[int]:
    return {
        step.number
        for step in trace.steps
        if any(event.name in events for turn in step.transition.turns for event in turn.events)
    }


def _quoted(access: Operation) -> str:
    return f'"{apply_display_names(access.target)}"'
