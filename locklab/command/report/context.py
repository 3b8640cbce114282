"""Select the steps that accompany a diagnosis, or that take its place if no cause is known."""

from collections.abc import Iterator
from dataclasses import replace

from locklab.command.report.advice import Advice
from locklab.command.report.case import Case, Diagnosis, is_damaged, steps_with
from locklab.command.report.divergence import Divergence, steps_as_in_serial_runs
from locklab.command.report.pauses import longest_pause
from locklab.command.report.races import Operation, stale_reads
from locklab.engine.invariants.serial.outcome.conflicts import is_refusal
from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import READ_STEP_DONE
from locklab.engine.model.exchanges import Exchange, exchanges
from locklab.engine.model.trace import Trace

#: How many steps of each worker to show for a violation without a recognized cause.
_STEPS_PER_WORKER = 4


def with_context(case: Case) -> Diagnosis:
    """Add the steps that every report shows, and more reads if the anomaly has no name."""
    trace, accesses, divergences = case.trace, case.accesses, case.divergences
    diagnosis = case.current
    steps = disturbances(trace) | steps_with(trace, "effect")
    if trace.steps and not trace.complete:
        steps.add(len(trace.steps))
    divergence = diagnosis.divergence or next(iter(divergences), None)
    if divergence:
        steps |= {divergence.step, divergence.read.completed.number}
        if not diagnosis.anomaly or diagnosis.advice is Advice.STALE_ENTRY:
            diagnosis = replace(diagnosis, window=window_of(accesses, divergence))
            steps.update(_context(accesses, divergence), diagnosis.window)
    if not (diagnosis.anomaly or diagnosis.misuse):
        steps |= _suspect_reads(accesses, divergences)
    steps.update(diagnosis.steps)
    return replace(diagnosis, steps=steps, divergence=divergence, pause=longest_pause(trace))


def disturbances(trace: Trace) -> set[int]:
    """Return the faults and the time steps, but of a long series of polls only its ends."""
    steps = [step for step in trace.steps if step.move.kind != moves.RUN]
    polls = [
        step.number
        for step in steps
        if step.move.kind == moves.TIME and all(note.endswith(" wakes") for note in step.notes)
    ]
    return {step.number for step in steps}.difference(polls[1:-1])


def _suspect_reads(accesses: list[Operation], divergences: list[Divergence]) -> set[int]:
    """Return the reads that differ from a serial run, and each worker's last outdated ones."""
    steps = {each.step for each in divergences}
    outdated = [read for read, _ in stale_reads(accesses)]
    for worker in {read.worker for read in outdated}:
        own = sorted({read.step for read in outdated if read.worker == worker})
        steps.update(own[-_STEPS_PER_WORKER:])
    return steps


def _context(accesses: list[Operation], divergence: Divergence) -> set[int]:
    """Return the writes that the read saw too early or missed, and the reader's next write."""
    worker, at = divergence.read.worker, divergence.step
    writes = _writes_to_data_of(accesses, divergence)
    seen = [each for each in writes if each.visible_at <= at]
    missed = [each for each in writes if each.visible_at > at]
    own = [each for each in accesses if each.is_write and each.worker == worker and each.step > at]
    return {each.step for each in (*seen[-1:], *missed[:1], *own[:1])}


def window_of(accesses: list[Operation], divergence: Divergence) -> tuple[int, ...]:
    """Return the other worker's last write before the read, and the write or commit it missed."""
    before = [e for e in accesses if e.is_write and e.exchange.completed.number < divergence.step]
    latest = {each.worker: each.step for each in before}
    for missed in _writes_to_data_of(accesses, divergence):
        if missed.worker in latest and missed.visible_at > divergence.read.completed.number:
            return latest[missed.worker], missed.visible_at
    return ()


def _writes_to_data_of(accesses: list[Operation], divergence: Divergence) -> list[Operation]:
    """Return the other workers' writes to the data that the differing read selects."""
    reads = [each for each in accesses if each.step == divergence.step]
    return [
        write
        for write in accesses
        if write.is_write and write.worker != divergence.read.worker
        if any(read.selects(write) for read in reads)
    ]


def fault_or_unknown(case: Case) -> Diagnosis | None:
    """After a fault, a race need not be the cause."""
    return unnamed(case) if case.has_fault or not case.current.steps else None


def unnamed(case: Case) -> Diagnosis:
    """Select each worker's last accesses to the damaged data, or else to any data that changed."""
    trace, accesses = case.trace, case.accesses
    written = {access.target for access in accesses if access.is_write}
    changed = [access for access in accesses if access.target in written]
    relevant = [access for access in changed if is_damaged(access, trace)] or changed
    steps = steps_with(trace, "enter")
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
    """Yield the commands that failed, and each worker's last refused lock or guarded write.

    Those that fail in every serial run too are left out.
    """
    refused: dict[str, Exchange] = {}
    usual = steps_as_in_serial_runs(trace)
    for each in exchanges(trace):
        if each.sent.number in usual:
            continue
        if each.reply is None or each.reply.startswith(b"-"):
            yield each
        elif each.reply != READ_STEP_DONE and is_refusal(each.command, each.reply):
            refused[each.worker] = each
    yield from refused.values()
