"""Name a race as a lost update or as check-then-act.

An application has harmless races too, so a race is named only if the violation mentions its key or
table, if no other data is raced for, or if its read made a worker write more than in a serial run.
Otherwise the steps are shown without a name, and no pattern is suggested.
"""

from dataclasses import replace

from locklab.command.report import remedies
from locklab.command.report.advice import Advice, Cause
from locklab.command.report.case import Case, Diagnosis, is_damaged, last_writes, steps_with
from locklab.command.report.context import unnamed
from locklab.command.report.locks import locks_in, uses_of
from locklab.command.report.races import Operation, Race, find_races
from locklab.command.report.write_skew import change_different_rows, describe_stale_read
from locklab.engine.invariants.locks.leases import LeaseSpan
from locklab.engine.invariants.name_guesses import is_queue_name
from locklab.engine.invariants.serial.outcome.conflicts import DUPLICATE_KEY, is_caused_by
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.trace import Trace
from locklab.engine.model.violations import Breach


def data_race(case: Case) -> Diagnosis | None:
    """Explain the race for the damaged data, or else the one that contains the differing read."""
    trace, accesses = case.trace, case.accesses
    by_step = {
        access.step: each
        for each in case.divergences
        for access in accesses
        if not each.seems_harmless and each.is_repeated_by(access.exchange)
    }
    races = [
        race
        for race in find_races(accesses, by_step)
        if is_damaged(race.write, trace) or not _takes_another_job(race)
        if not remedies.is_harmless_duplicate(trace, race, case.damage_after(race.read))
    ]
    races = [race for race in races if not _follows_another_race(trace, race)] or races
    diagnosis = _damaging_race(case, races)
    if not (diagnosis and diagnosis.anomaly):
        # A write that names its row says more than a cascade does.
        for race in sorted(
            races, key=lambda race: not race.write.where.items() & race.missed.where.items()
        ):
            divergence = by_step.get(race.read.step)
            if divergence and divergence.wrote_more and race.other_read:
                diagnosis = _check_then_act(case, race)
                break
            damage = case.damage_after(race.write)
            if divergence and damage and remedies.is_lost_update(trace, race):
                diagnosis = _lost_update(trace, race, damage[0])
                break
    if diagnosis is None or not diagnosis.anomaly:
        return diagnosis
    shown = (each for step, each in by_step.items() if step in diagnosis.steps)
    return replace(diagnosis, divergence=next(shown, None))


def _damaging_race(case: Case, races: list[Race]) -> Diagnosis | None:
    trace = case.trace
    damaging = [race for race in races if is_damaged(race.write, trace)]
    candidates = damaging or races
    if not candidates:
        return None
    if not damaging and len({race.write.target for race in races}) > 1:
        return Diagnosis({step for race in races for step in race.steps})
    is_duplicate = is_caused_by(trace.violation, DUPLICATE_KEY)
    fitting = [race for race in candidates if race.write.is_rejected == is_duplicate] or candidates
    race = max(
        fitting, key=lambda race: (bool(race.other_read), bool(race.read.where), race.overwrites)
    )
    read, _, write, _ = race
    if damaging and remedies.is_lost_update(trace, race):
        return _lost_update(trace, race, write)
    is_claim = read.found_nothing or steps_with(trace, "effect", "enter")
    damage = case.damage_after(write)
    commits_damage = any(each.visible_at == write.visible_at for each in damage)
    if race.other_read and (damaging or is_claim or commits_damage):
        return _check_then_act(case, race)
    return Diagnosis(race.steps | unnamed(case).steps)


def _follows_another_race(trace: Trace, race: Race) -> bool:
    """Whether both workers sent a read that a serial run sends once, so an earlier check failed."""
    query = str(race.read.exchange.command)
    is_shared = race.other_read and str(race.other_read.exchange.command) == query
    serial = [str(step.command) for step in race.serial_run(trace)]
    return bool(is_shared) and serial.count(query) == 1


def _lost_update(trace: Trace, race: Race, damage: Operation) -> Diagnosis:
    read = describe_stale_read(race.read, race.missed)
    explanation = f"{read}, and then overwrote it (step {race.write.step})."
    advice = remedies.for_lost_update(trace, race)
    return Diagnosis(race.steps | {damage.step}, advice, "lost update", explanation)


def _check_then_act(case: Case, race: Race) -> Diagnosis:
    trace, damage = case.trace, case.damage_after(race.read)
    earlier_damage = [each for each in damage if each.step < race.write.step]
    steps, advice = race.steps, remedies.for_check_then_act(trace, race, earlier_damage)
    if remedies.is_session_of_request(trace, race.missed):
        has_other_damage = any(not each.saves_session for each in damage)
        is_lasting = has_other_damage or trace.violation.rule is Breach.EFFECTS
        advice = Advice.FLAG_IN_SESSION if is_lasting else Advice.SESSION_LOCK
    read = describe_stale_read(race.read, race.missed)
    explanation = f"{read}, and then acted on the outdated result (step {race.write.step})."
    if advice is Advice.UNIQUE and (columns := " and ".join(race.duplicated_columns)):
        explanation += f" That inserted a duplicate row, with the same {columns}."
    is_update = race.write.exchange.command.name != "INSERT"
    if (
        advice in (Advice.PARENT_LOCK, Advice.SERIALIZABLE)
        and is_update
        and change_different_rows(race.missed, race.write)
    ):
        explanation += " They wrote different rows, which is called write skew."
    if not is_damaged(race.write, trace):
        steps |= last_writes(case.damaged)
    if lock := _bypassed_lock(trace, race):
        steps.add(lock.start)
        name = apply_display_names(lock.key)
        explanation += f' Only {lock.worker} uses the lock "{name}" (step {lock.start}).'
        if advice in (Advice.IDEMPOTENCY, Advice.CHECKLIST):  # the others need no lock
            advice = Advice.SAME_LOCK
    cause = Cause.OTHER_KEY if lock else None
    return Diagnosis(steps, advice, "check-then-act", explanation, lock_cause=cause)


def _bypassed_lock(trace: Trace, race: Race) -> LeaseSpan | None:
    """Return a lock that one worker held during its write, and that no other worker asked for."""
    for lock in locks_in(trace):
        users = {each.worker for each in uses_of(lock.key, trace)}
        for write in (race.missed, race.write):
            if lock.is_released and lock.covers(write.step) and users == {write.worker}:
                return lock
    return None


def _takes_another_job(race: Race) -> bool:
    """Whether the workers merely polled the same queue, and then wrote different rows of it."""
    return is_queue_name(race.write.target) and not race.write.selects(race.missed)
