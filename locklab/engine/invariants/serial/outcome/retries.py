"""Decide by experiment whether a worker may be left out although it wrote before it was refused.

These two look alike until B, which found the lock busy, is run again in the final state:

    a cache fill                  a done marker
    GET prices:B -> nil           GET seen:B -> nil
    SETEX prices:B ...            SETEX seen:B ...
    SET lock NX -> nil            SET lock NX -> nil
    the retry does the work       the retry exits, so the work is lost

The writes are disregarded if all of this is true:

1. In the serial runs, the worker writes those keys and tables only before it asks for the lock.
2. The retry reaches the lock, does what a first attempt would do now, and leaves the same data.
3. The retry does not change the written values, as it would after a debit or a lost update.
4. Whatever the other workers' serial run lacks is a *fill*: a new value that the retry does not
   write again, and that expires or that another worker stores too. The status "paid" would be
   wrong until a retry comes, if one ever does.

A TTL alone does not tell a fill from the status "confirmed". So a value that no other worker stores
leaves a doubt, unless it repeats something that the worker has read since its miss.

Known gap: a reservation that quotes such a read, and that the retry reuses, looks like a fill. So
does a shared marker that only stops a program outside the check. A worker that has only added 1 to
counters needs no more than a retry that does the work, and is not retried at all if the other
workers use those counters too.
"""

import re
from collections.abc import Iterable, Iterator
from itertools import combinations

from locklab.engine.invariants.serial.cache_entries import without_key
from locklab.engine.invariants.serial.comparison.differences import Difference
from locklab.engine.invariants.serial.comparison.ignored import pattern_for
from locklab.engine.invariants.serial.comparison.records import Record
from locklab.engine.invariants.serial.late_arrivals import code_path
from locklab.engine.invariants.serial.net_changes import (
    NON_COUNTER_WRITE,
    TTL,
    Change,
    changed_locations,
    has_written,
)
from locklab.engine.invariants.serial.outcome.conflicts import Request
from locklab.engine.invariants.serial.outcome.endings import Baseline, FinalState
from locklab.engine.invariants.serial.outcome.history import is_within
from locklab.engine.invariants.serial.serializability import SerialResult, SoloRun
from locklab.engine.model.transitions import Transition
from locklab.engine.model.verdict import Doubt, Reason

#: The lengths in a Redis reply, which are not data.
_LENGTHS = re.compile(rb"[$*%]-?\d+\r\n")
_WORD = re.compile(rb"\w+")


class Retries:
    """The experiments on one final state. A retry may cost a run of a program, so it comes last."""

    def __init__(self, baseline: Baseline, final: FinalState) -> None:
        self._baseline, self._serial, self._final = baseline, baseline.serial, final

    def matches(self) -> Iterator[tuple[frozenset[str], SerialResult, list[str]]]:
        """Yield further `matching_results`, each with the disregarded keys and tables."""
        serial = self._serial
        if serial.options.any_job_order:  # In those serial runs, an omitted worker takes a job too.
            return
        early = {
            worker: targets
            for worker in sorted(serial.worker_names)
            if (targets := self._early_writes(worker)) is not None
        }
        now_ms = serial.now_ms(self._final.store_state)
        for size in range(len(early)):
            for omitted in map(frozenset, combinations(early, size + 1)):
                if not (written := {each: early[each] for each in sorted(omitted) if early[each]}):
                    continue
                targets = set[str]().union(*written.values())
                for result in serial.possible_results(serial.worker_names - omitted, now_ms):
                    if self._are_harmless(list(written), targets, result):
                        yield omitted, result, sorted(targets)

    def doubt(self, omitted: frozenset[str], result: SerialResult) -> Doubt | None:
        """Object to one of the `matches` if only its TTL suggests that a value is a fill."""
        runs = [run for worker in sorted(omitted) for run in self._baseline.runs[worker]]
        extra = self._serial.comparison.differences(self._final.store_state, result.store_state)
        loaded = {e.record.location[0] for e in extra if any(_loads(r, e.record) for r in runs)}
        for each in extra:
            if not (each.record.location[0] in loaded or self._is_shared(each.record)):
                pattern = pattern_for(each.record)
                details = {"data": pattern, "difference": f"{each.subject} stays until it expires"}
                retry, hint = {"ignore": (pattern,)}, "Do the same if it is only a cache entry."
                return Doubt(Reason.REFUSAL_RECORDED, details, retry_with=retry, hint=hint)
        return None

    def is_stopped_by_counter(self, worker: str, result: SerialResult) -> bool:
        """Whether a counter of its own is a done marker, as in `if INCR seen:7 > 1: return`."""
        serial = self._serial
        is_private = any(
            change.location[1] != TTL and serial.value(result.store_state, change.location) is None
            for change in self._changes(worker)
            if change.delta == 1 and not self._final.history.has_fault
        )
        if not (is_private and self._early_writes(worker)):
            return False
        retry, first = (serial.try_alone(worker, state) for state in self._starts(result))
        return bool(retry and first and len(self._work(retry)) < len(self._work(first)))

    def _changes(self, worker: str) -> Iterator[Change]:
        """Yield the changes that are compared."""
        serial, final = self._serial, self._final
        for change in final.history.changes:
            if (
                change.worker == worker
                and change.location not in (NON_COUNTER_WRITE, *serial.locks)
                and not serial.comparison.ignores(final.store_state, change)
            ):
                yield change

    def _early_writes(self, worker: str) -> set[str] | None:
        """Return the keys and tables that a worker has written, or None if one breaks rule 1."""
        early, late, found = set[str](), set[str](), set[str]()
        for run in self._baseline.runs[worker]:
            if (position := self._refusal_in(run)) is not None:
                early.update(_targets(run.steps[:position]))
                late.update(_targets(run.steps[position:]))
        for change in self._changes(worker):
            targets = {f"{change.location[0]}.{table}".lower() for table in change.tables}
            targets |= {each for each in early if is_within(change.location, each)}
            if not targets or not targets <= early - late:
                return None
            found |= targets
        zeros = {name for name, _ in self._serial.free_valued_data}  # These leave no `Change`.
        return found | (zeros & (early - late))

    def _refusal_in(self, run: SoloRun) -> int | None:
        """Return the position of the step that the worker did not get past in the schedule."""
        own, locks = self._final.history.conflicts_of(run.worker), self._serial.locks
        usual = (dict(each.refusals) for each in self._baseline.runs[run.worker].values())
        refused = set(dict(own.refusals)).difference(*usual)
        if own.faulted or own.contended & locks:
            for position, step in enumerate(run.steps):
                if changed_locations(step) & locks:
                    return position
        requests = [step.command and Request.of(step.command) for step in run.steps if refused]
        return max((requests.index(each) for each in refused if each in requests), default=None)

    def _are_harmless(self, workers: list[str], targets: set[str], result: SerialResult) -> bool:
        """Check rules 2 to 4, for the workers that have written to the `targets`."""
        serial, store_state = self._serial, self._final.store_state
        compare = serial.comparison.differences
        extra = compare(store_state, result.store_state)
        if not all(_is_in(each, targets) and self._may_be_fill(each) for each in extra):
            return False
        fills = {each.record.location for each in extra}
        actual, expected = self._starts(result)
        for worker in workers:
            retry, first = serial.try_alone(worker, actual), serial.try_alone(worker, expected)
            if not (retry and first and (work := self._work(first)) and self._work(retry) == work):
                return False
            actual, expected = retry.store_state, first.store_state
            outputs = serial.origin.outputs_of(retry), serial.origin.outputs_of(first)
            rewritten = set(_targets(retry.steps))
            is_refilled = any(_is_in(each, rewritten) for each in extra)
            if is_refilled or compare(actual, expected, fills, outputs):
                return False
        is_changed = any(_is_in(each, targets) for each in compare(store_state, actual))
        return not (is_changed or compare(actual, expected))

    def _may_be_fill(self, difference: Difference) -> bool:
        """Whether a value is new, and expires or is stored by two workers when each runs alone."""
        if difference.expected:
            return False
        return difference.record.expires_at_ms is not None or self._is_shared(difference.record)

    def _is_shared(self, record: Record) -> bool:
        serial = self._serial
        alone = filter(None, map(self._baseline.alone, sorted(serial.worker_names)))
        unlike = (
            serial.comparison.differences(self._final.store_state, e.store_state) for e in alone
        )
        return sum(all(each.actual != record for each in found) for found in unlike) > 1

    def _starts(self, result: SerialResult) -> tuple[int, int]:
        """Return the store states for a retry and for a first attempt at the same time.

        A lock that a fault has left behind is deleted, because waiting could expire a marker too.
        """
        serial, state = self._serial, self._final.store_state
        stores, contents = serial.space.store_states, serial.contents(state)
        for name in sorted({name for name, _ in serial.locks if name in contents}):
            if contents[name].expires_at_ms and name not in serial.contents(result.store_state):
                state = without_key(serial, state, name)
        now_ms = max(map(serial.now_ms, (state, result.store_state)))
        return (
            stores.advance_time(state, now_ms).store_state,
            stores.advance_time(result.store_state, now_ms).store_state,
        )

    def _work(self, run: SoloRun) -> list[object]:
        """Return the commands and events from the lock on. Some, such as emails, leave no data."""
        if (position := self._refusal_in(run)) is None:
            return []
        steps = run.timeline[run.timeline.index(run.steps[position]) :]
        events = (event for step in steps for turn in step.turns for event in turn.events)
        return [*code_path(steps), *((event.name, event.output) for event in events)]


def _loads(run: SoloRun, record: Record) -> bool:
    """Whether a value has a word from a reply between the key's first use and its write."""
    name, read, has_missed = record.location[0], set[bytes](), False
    for step in run.steps:
        if name in step.after:
            break
        if any(each.key == name for each in step.accesses):
            has_missed = True
        elif has_missed and step.reply:
            read.update(_WORD.findall(_LENGTHS.sub(b" ", step.reply)))
    text = " ".join(cell.text or "" for cell in record.cells)
    return not read.isdisjoint(_WORD.findall(text.encode(errors="replace")))


def _targets(steps: Iterable[Transition]) -> Iterator[str]:
    """Yield the keys and tables that these steps write, even without changing them."""
    for step in steps:
        if not (step.command and step.command.statement):
            yield from step.overwritten_keys.union(*step.changes)
        elif step.reply and has_written(step.reply):
            tables = step.command.statement.access.tables_written or ()
            yield from (f"{step.command.store}.{table}".lower() for table in tables)


def _is_in(difference: Difference, targets: Iterable[str]) -> bool:
    return any(is_within(difference.record.location, target) for target in targets)
