"""Find work that is done twice for one occasion, although the workers do not overlap.

The default invariant takes a serial run as correct, so a double click that charges twice passes it.
If two workers stand for the same `Occasion`, their serial run is therefore also compared with a run
of one of them:

    first click              second click             verdict
    charges order 7          gets 409                 holds
    charges order 7          charges order 7          undecided
    adds a row to a cart     raises its quantity      undecided, and the user accepts the repeat

A repeat is no violation, because only the user knows whether it is meant. What only the second
worker does, such as recording a refused attempt, is no repeat.

Known gap: a repeated change to a key with a TTL, or to a row of a cache table, passes, because
sessions, throttles and cache entries look like that.
"""

from collections.abc import Iterator
from functools import partial, reduce
from itertools import permutations

from locklab.engine.invariants.data_access import Write, writes_between
from locklab.engine.invariants.effects import add_effects
from locklab.engine.invariants.name_guesses import is_history, is_log, leave_out, may_be_middleware
from locklab.engine.invariants.serial.comparison.differences import Difference
from locklab.engine.invariants.serial.comparison.ignored import pattern_for
from locklab.engine.invariants.serial.serializability import SerialExecutions, SoloRun
from locklab.engine.model import schedule as moves
from locklab.engine.model.causes import request_target
from locklab.engine.model.commands import Ended
from locklab.engine.model.doubts import ignored_by, with_further
from locklab.engine.model.events import Event
from locklab.engine.model.external import Occasion, external_programs
from locklab.engine.model.formatting import apply_display_names, shortened
from locklab.engine.model.schedule import Move, Schedule
from locklab.engine.model.shapes import without_values
from locklab.engine.model.verdict import Doubt
from locklab.engine.model.violations import Violation
from locklab.engine.program import Program
from locklab.engine.search.origins import Origin, shortest_path
from locklab.engine.search.state_space import PASS_TIME, State, StateSpace

_MAX_LISTED, _MAX_WIDTH = 3, 100


def record_repeated_work(program: Program, space: StateSpace) -> None:
    """Add a condition for each occasion whose work is repeated. The state space must be open."""
    pairs = list(_same_occasions(program)) if program.checks.only_compare_outcomes else []
    if not pairs:
        return
    ignored = program.checks.ignored + ignored_by(with_further(space.findings.final.doubts))
    serial = SerialExecutions(space, may_idle=False, ignored=ignored)
    for occasion, earlier, later in pairs:
        first = serial.try_alone(earlier, serial.start)
        second = first and serial.try_alone(later, first.store_state)
        if not (first and second and _share_a_period(occasion, first, second, program.start_s)):
            continue
        if repeats := [*_repeated_outputs(first, second), *_repeated_writes(serial, first, second)]:
            details = {"work": _listed(repeats), "subject": occasion.name}
            doubt = Doubt(occasion.if_repeated, details)
            find_schedule = partial(_one_after_the_other, space, space.start, earlier, later)
            space.findings.add_conditions([doubt])
            space.findings.origins.append((doubt, Origin(space, space.start, find_schedule)))


def _same_occasions(program: Program) -> Iterator[tuple[Occasion, str, str]]:
    """Yield each pair of workers that stand for one occasion, in both orders."""
    occasions = {
        name: occasion
        for name, worker in program.workers.items()
        for each in external_programs([worker])
        if (occasion := each.occasion(name))
    }
    for earlier, later in permutations(occasions, 2):
        if occasions[earlier] == occasions[later]:
            yield occasions[earlier], earlier, later


def _share_a_period(occasion: Occasion, first: SoloRun, second: SoloRun, start_s: int) -> bool:
    """A worker may sleep until its task is due again, which is another occasion."""
    if occasion.period_s is None:
        return True
    times_s = (start_s + step.at_ms // 1000 for run in (first, second) for step in run.steps[:1])
    return len({each // occasion.period_s for each in times_s}) < 2


def _repeated_outputs(first: SoloRun, second: SoloRun) -> Iterator[Violation]:
    """Yield the effects and emails of the second run that the first has too, with any values."""
    earlier = set(map(_kind_of_output, first.events))
    accepted = add_effects((), first.events)
    for event in second.events:
        before, accepted = accepted, add_effects(accepted, [event])
        if _kind_of_output(event) not in earlier:
            continue
        if event.email:
            yield Violation(str(event.email), effects=[str(event.email)])
        elif accepted != before and not (_is_idempotent(event) and event in first.events):
            name = shortened(apply_display_names(str(event["key"])), _MAX_WIDTH)
            yield Violation(f'the effect "{name}"', effects=[str(event["key"])])


def _is_idempotent(effect: Event) -> bool:
    """HTTP defines that sending such a request again changes nothing more."""
    return bool(request_target(effect)) and effect["key"].startswith(("PUT ", "DELETE "))


def _kind_of_output(event: Event) -> str:
    """A second order has another number in its charge and in its receipt."""
    if event.name == "effect":
        return without_values(request_target(event) or str(event["key"]))
    return without_values(event.email.subject) if event.email else ""


def _repeated_writes(
    serial: SerialExecutions, first: SoloRun, second: SoloRun
) -> Iterator[Violation]:
    """Yield the business data that both runs change, unless it ends as after the first alone."""
    writes = list(writes_between(*map(serial.contents, (serial.start, first.store_state))))
    for difference in serial.comparison.differences(second.store_state, first.store_state):
        record = difference.record
        if may_be_middleware(record) or not (repeat := _describe_repeat(difference, writes)):
            continue
        logs = [] if is_history(record) else [record]  # A history may be a ledger.
        if not leave_out(logs, is_log, serial.space.findings, "a second run may add to it again"):
            yield difference.as_violation().reworded(repeat)


def _describe_repeat(difference: Difference, earlier: list[Write]) -> str | None:
    """Name the change, unless the first run has left that key, table or column alone."""
    record, name = difference.record, pattern_for(difference.record)
    columns = {write.column for write in earlier if pattern_for(write.record) == name}
    if not columns:
        return None
    if not (record.table and difference.actual and difference.expected):
        is_insert = record.table and difference.actual
        return f"the insert into {name}" if is_insert else f"the change to {name}"
    changed = (record.cells[index].column for index in difference.cells)
    # An insert has written every column.
    repeated = (column for column in changed if not columns.isdisjoint({column, ""}))
    return next((f"the change to {name}.{column}" for column in repeated), None)


def _listed(repeats: list[Violation]) -> Violation:
    """Name the first few. Their facts let the report select the steps to show."""
    distinct: list[str] = list(dict.fromkeys(repeats))
    if (more := len(distinct) - _MAX_LISTED) > 0:
        distinct[_MAX_LISTED:] = [f"{more} more"]
    *others, last = distinct
    text = f"{', '.join(others)} and {last}" if others else last
    return reduce(Violation.including, repeats).reworded(text)


def _one_after_the_other(space: StateSpace, start: State, *order: str) -> Schedule | None:
    def current_worker(state: State) -> str | None:
        pending = space.pending(state)
        return next((name for name in order if not isinstance(pending[name], Ended)), None)

    def next_step(state: State) -> list[tuple[Move, State]]:
        for move in Move(moves.RUN, current_worker(state)), PASS_TIME:
            if (after := space.after(state, move)) is not None:
                return [(move, after)]
        return []

    return shortest_path(start, next_step, lambda state: current_worker(state) is None)
