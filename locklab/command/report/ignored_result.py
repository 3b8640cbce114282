"""Recognize a worker whose conditional write changes nothing, and that carries on regardless.

That is an SQL statement that matches no row, or one of the `removals` in Redis. A trace does not
show whether the code looks at the reply. So the worker must go on exactly as it does after a
success, and the serial runs must show that the refusal matters.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence, Set
from typing import NamedTuple

from locklab.command.report.advice import Advice
from locklab.command.report.case import Case, Diagnosis, is_damaged, steps_with
from locklab.command.report.races import Operation, selected_values, stale_reads
from locklab.command.report.removals import Removal, failed_removal
from locklab.engine.invariants.serial.net_changes import has_written
from locklab.engine.invariants.serial.outcome.conflicts import Request
from locklab.engine.model.commands import READ_STEP_DONE, Ended
from locklab.engine.model.exchanges import Exchange, exchanges
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.store import without_database
from locklab.engine.model.trace import Trace
from locklab.engine.model.transitions import Transition
from locklab.engine.model.violations import Breach
from locklab.web.responses.response import response_in


class IgnoredResult(NamedTuple):
    """The `refused` write, the other worker's that came first, and the step of the wrong work.

    Attributes:
        extra: the worker's steps whose command it does not send if the `winner` finishes first.
        removal: the details, if the write is a Redis command.
        is_sql_work: whether a transaction could include all of the wrong work.
    """

    refused: Exchange
    winner: Operation
    work: int
    extra: Set[int]
    removal: Removal | None
    is_sql_work: bool

    @property
    def steps(self) -> set[int]:
        reads = (each.step for each in self.removal.reads) if self.removal else ()
        return {self.winner.step, self.refused.sent.number, self.work, *reads}

    @property
    def anomaly(self) -> str:
        return "check-then-act" if self.removal else "ignored result"

    @property
    def advice(self) -> Advice:
        if not (removal := self.removal):
            # A cache does not tell its caller how many rows it has changed.
            return Advice.LOCK_ENTRY if self.winner.key else Advice.CHECK_ROW_COUNT
        if self.work < self.refused.sent.number and not removal.is_short_lived:
            # If a job were removed before its work, a crash would lose it.
            can_record = self.is_sql_work and removal.has_separate_items
            return Advice.RECORDED_ITEMS if can_record else Advice.CHECKLIST
        can_test = removal.names_one_item and self.refused.command.name != "EXEC"
        return Advice.CHECK_REMOVAL if can_test else Advice.ATOMIC_REMOVAL

    @property
    def symptom(self) -> str:
        """What the refused write did, as a clause."""
        worker, step = self.refused.worker, self.refused.sent.number
        if self.removal:
            return f"{worker}'s {self.removal.call.name} (step {step}) removed nothing"
        return f"{worker}'s conditional {self.refused.command.name} (step {step}) matched no row"

    def __str__(self) -> str:
        worker, winner = self.refused.worker, self.winner
        if self.removal:
            key = apply_display_names(without_database(winner.target))
            readers = " and ".join(f"{e.worker} (step {e.step})" for e in self.removal.reads)
            return (
                f'{readers} read "{key}". {winner.worker} took it '
                f"(step {winner.step}), so {self.symptom}, but {worker} used it (step {self.work})."
            )
        return (
            f"{self.symptom}, because {winner.worker} had changed it (step {winner.step}). "
            f"{worker} carried on as if it had succeeded (step {self.work})."
        )


def ignored_result(case: Case) -> Diagnosis | None:
    """It replaces a race only if that lies within work that the worker should have skipped."""
    anomaly, shown = case.current.anomaly, set(case.current.steps)
    for each in _ignored_results(case):
        own = {e.step for e in case.accesses if e.worker == each.refused.worker} & shown
        if not anomaly or (anomaly == "check-then-act" and own and own <= each.extra):
            steps = shown | each.steps
            return Diagnosis(steps, each.advice, each.anomaly, str(each), symptom=each.symptom)
    return None


def _ignored_results(case: Case) -> Iterator[IgnoredResult]:
    if case.has_fault:
        return
    trace, accesses = case.trace, case.accesses
    for refused in exchanges(trace):
        removal = failed_removal(refused, accesses)
        if not (winner := removal.winner if removal else _winner(refused, accesses, trace)):
            continue
        serial = _after_winner(refused.worker, winner.worker, trace)
        sent = {str(step.command) for step in serial}
        extra = {
            each.sent.number
            for each in exchanges(trace)
            if serial and each.worker == refused.worker and str(each.command) not in sent
        }
        has_other_race = any(
            read.target != winner.target and is_damaged(read, trace) and read.step not in extra
            for read, _ in stale_reads(accesses)
            if read.worker == refused.worker
        )
        if has_other_race or not _goes_on_as_usual(refused, winner, trace):
            continue
        start = removal.read.exchange if removal else refused  # An item may be used first.
        own = (each for each in accesses if each.is_write and each.worker == refused.worker)
        writes = [each for each in own if each.step > start.sent.number]
        work = [e.step for e in writes if is_damaged(e, trace) and (e.step in extra or not serial)]
        if not any(any(_effects_in(step, refused.worker, trace)) for step in serial):
            later = trace.steps[start.completed.number - 1 :]
            work += (
                e.number for e in later if any(_effects_in(e.transition, refused.worker, trace))
            )
        if (
            not removal
            and is_damaged(winner, trace)
            and _from_command(refused, refused.worker, serial)
        ):
            work += (each.step for each in writes)  # Its own change is missing.
        if removal and _only_reports_it(refused.worker, serial, trace):
            work.append(max(e.number for e in trace.steps if e.move.worker == refused.worker))
        if work:
            yield IgnoredResult(refused, winner, work[0], extra, removal, _is_sql(work, trace))


def _is_sql(work: list[int], trace: Trace) -> bool:
    """Whether these steps are all SQL statements, and the trace has no side effect."""
    commands = (trace.steps[number - 1].transition.command for number in work)
    return all(each and each.statement for each in commands) and not steps_with(trace, "effect")


def _only_reports_it(worker: str, serial: list[Transition], trace: Trace) -> bool:
    """Whether the violation lies in the worker's result, which is another after the winner."""
    violation = trace.violation
    ended, usual = _ending(worker, [e.transition for e in trace.steps]), _ending(worker, serial)
    is_result = violation.rule in (Breach.ENDING, Breach.RESULTS) and not violation.data
    return bool(is_result and ended and usual and not _are_alike(ended, usual))


def _after_winner(worker: str, winner: str, trace: Trace) -> list[Transition]:
    """Return the worker's steps in a serial run in which it follows the winner, if there is one."""
    runs = (steps for order, steps in trace.serial_runs.items() if order[:2] == (winner, worker))
    return [step for step in next(runs, ()) if step.move.worker == worker]


def _is_refused(exchange: Exchange) -> bool:
    """Without a condition on a column that it sets, an UPDATE may just have found its new value."""
    statement, reply = exchange.command.statement, exchange.reply
    if not (statement and reply) or reply == READ_STEP_DONE or reply.startswith(b"-"):
        return False
    access = statement.access
    tested = {each.column for each in access.conditions}
    is_guarded = access.operation == "DELETE" or not tested.isdisjoint(access.assigned_columns)
    return is_guarded and not has_written(reply)


def _winner(refused: Exchange, accesses: list[Operation], trace: Trace) -> Operation | None:
    """Return the last write to the row that a statement sought in vain, if another worker's."""
    if not _is_refused(refused) or _is_routine(refused, trace):
        return None
    assert refused.command.statement
    table, at = refused.command.statement.access.target or "", refused.completed.number
    sought = Operation(refused, table, False, at, selected_values(refused.command))
    earlier = [e for e in accesses if e.is_write and e.visible_at <= at and sought.selects(e)]
    return earlier[-1] if earlier and earlier[-1].worker != refused.worker else None


def _is_routine(refused: Exchange, trace: Trace) -> bool:
    """Whether the statement changes no row in some serial run too."""
    return any(
        str(step.command) == str(refused.command) and step.reply == refused.reply
        for steps in trace.serial_runs.values()
        for step in steps
        if step.move.worker == refused.worker
    )


def _goes_on_as_usual(refused: Exchange, winner: Operation, trace: Trace) -> bool:
    """Compare the worker with its own run as the first worker or, without one, with the winner."""
    worker, steps = refused.worker, [step.transition for step in trace.steps]
    alone = next((run for order, run in trace.serial_runs.items() if order[0] == worker), None)
    ours = _from_command(refused, worker, steps[refused.sent.number - 1 :])
    model, model_steps = (worker, alone) if alone else (winner.worker, steps[winner.step - 1 :])
    usual = _from_command(refused, model, model_steps)
    if not usual:
        return False
    pairs = [(a.command, b.command) for a, b in zip(ours, usual, strict=False)]
    if any(a and b and Request.of(a) != Request.of(b) for a, b in pairs):
        return False
    # Later commands may contain generated IDs, another worker has other inputs, and times change.
    is_exact = alone and not refused.sent.at_ms
    spell: Callable[[object], str] = str if is_exact else _without_numbers
    if any(spell(a) != spell(b) for a, b in pairs[1:2]):
        return False
    ended, usual_end = _ending(worker, steps), _ending(model, model_steps)
    if ended and usual_end:
        return len(ours) == len(usual) and _are_alike(ended, usual_end)
    return len(ours) <= len(usual)


def _from_command(like: Exchange, worker: str, steps: Iterable[Transition]) -> list[Transition]:
    """Return a worker's commands, from the first that differs from this one only in its numbers."""
    own = [step for step in steps if step.command and step.move.worker == worker]
    texts = [_without_numbers(step.command) for step in own]
    text = _without_numbers(like.command)
    return own[texts.index(text) :] if text in texts else []


def _without_numbers(value: object) -> str:
    return re.sub(r"\d+", "#", str(value))


def _ending(worker: str, steps: Sequence[Transition]) -> Ended | None:
    turns = (turn for step in steps for turn in step.turns if turn.worker == worker)
    return next((turn.ended for turn in turns if turn.ended), None)


def _are_alike(ours: Ended, theirs: Ended) -> bool:
    if (response := response_in(ours)) and (usual := response_in(theirs)):
        return response.resembles(usual)
    first, second = (_without_numbers((str(each), each.output[-1:])) for each in (ours, theirs))
    return first == second


def _effects_in(step: Transition, worker: str, trace: Trace) -> Iterator[str]:
    """Yield those of a worker's effects and emails in one step that the violation names."""
    for event in (event for turn in step.turns if turn.worker == worker for event in turn.events):
        name = event.email or (event.name == "effect" and event["key"])
        if name and trace.violation.concerns_effect(str(name)):
            yield str(name)
