"""The result of `explore`, and its report as text and HTML.

The result holds only data. The verdict and all sentences are derived from it on demand.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace

from locklab.engine.invariants.locks.findings import Flaw, Mistake
from locklab.engine.invariants.locks.review import CheckedLocks
from locklab.engine.invariants.serial.outcome.excuses import AFTER_CONFLICT, ROWS, Ruling
from locklab.engine.model import schedule as moves
from locklab.engine.model.doubts import independent_doubts, is_about_the_code, most_specific_first
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.option_names import has_flag, option
from locklab.engine.model.redaction import without_secrets
from locklab.engine.model.schedule import Schedule
from locklab.engine.model.start_time import format_start
from locklab.engine.model.timestamps import EPOCH_S
from locklab.engine.model.trace import Step, Trace
from locklab.engine.model.verdict import Coverage, Doubt, Effort, Stop, StopReason, Verdict
from locklab.engine.result_html import FAILED, INCONCLUSIVE, PASSED, Status, result_html

VIOLATED = Verdict.VIOLATED
HOLDS = Verdict.HOLDS
GAVE_UP = Verdict.GAVE_UP
UNDECIDED = Verdict.UNDECIDED

#: What remains to be checked after the search without pauses.
WITH_PAUSES = "schedules with pauses"

_CHANGES_MAX = 6
_FAULT_NAMES = {
    moves.LOST_REPLY: ("lost reply", "lost replies"),
    moves.LOST_REQUEST: ("lost request", "lost requests"),
    moves.LATE_REPLY: ("late reply", "late replies"),
    moves.LATE_REQUEST: ("late request", "late requests"),
    moves.CRASH: ("crash", "crashes"),
    moves.FAILOVER: ("failover", "failovers"),
    moves.EVICTION: ("eviction", "evictions"),
    moves.DOWN: ("server outage", "server outages"),
    moves.UP: ("server recovery", "server recoveries"),
}
#: The worker faults that `Bounds.not_tried` suggests.
_COMMON_FAULTS = (moves.LOST_REPLY, moves.LOST_REQUEST, moves.CRASH)
_NAMES_MAX = 5
_NEXT_ORDINAL = {1: "a second", 2: "a third", 3: "a fourth", 4: "a fifth"}
_GUESSED_START = ", a time chosen from the names of the timestamps in the initial data"
_SHARED_MEMORY = "shared memory (each request had its own server process)"
#: The exception that a simulated store raises for a lost request or reply.
_NO_REPLY = re.compile(r"(?:ConnectionLost|Lost|ServiceTimeout): no reply from (\w+):")


@dataclass(frozen=True, slots=True)
class Bounds:
    """The limits of a search; see the arguments of `explore`.

    Attributes:
        lasting: whether consecutive time steps (`t t`) count as one long pause.
    """

    workers: tuple[str, ...]
    pauses: int
    faults: Mapping[str, int]
    moves_max: int
    states_max: int
    seconds_max: float | None
    lag: int = 1
    lasting: bool = False

    def __str__(self) -> str:
        tried = [_count(len(self.workers), "worker", "workers")]
        long = "long " if self.lasting else ""
        tried.append(_count(self.pauses, f"{long}pause", f"{long}pauses"))
        tried += [_count_faults(fault, n) for fault, n in self.faults.items() if n]
        if self.faults.get(moves.FAILOVER) and self.lag > 1:
            tried[-1] += f" (a failover loses up to {self.lag} writes)"
        return ", ".join(tried if any(self.faults.values()) else [*tried, "no injected failures"])

    @property
    def out_of_time(self) -> str:
        """The message for a search that reached its time limit."""
        return str(Stop(StopReason.TIME_LIMIT, self.seconds_max))

    @property
    def after_lock_search(self) -> str:
        """What remains to be checked once the search of `correct_lock` has finished."""
        return "the data and results" + f", and {WITH_PAUSES}" * bool(self.pauses)

    @property
    def not_tried(self) -> str:
        """A comma-separated list of what lies just outside these bounds."""
        missing = [
            f"{_NEXT_ORDINAL.get(self.pauses, 'another')} pause" if self.pauses else "pauses"
        ]
        for kind in _COMMON_FAULTS:
            unaffected = [
                worker for worker in self.workers if not self.faults.get(f"{worker}{kind}")
            ]
            if unaffected and not self.faults.get(kind):
                qualifier = (
                    f" of {' and '.join(unaffected)}" if len(unaffected) < len(self.workers) else ""
                )
                missing.append(_FAULT_NAMES[kind][1] + qualifier)
        if not self.faults.get(moves.FAILOVER):
            missing.append("failover")
        missing.append(f"{_NEXT_ORDINAL.get(len(self.workers), 'another')} worker")
        return ", ".join(missing)


@dataclass(frozen=True, slots=True)
class Counterexample:
    """A schedule that violates an invariant.

    Attributes:
        trace: the commands and replies of each step.
        reason: a description of the violation.
        confirmed: whether a second, independent run gave the same trace.
        shortest: whether the search has established that no shorter schedule fails.
    """

    schedule: Schedule
    trace: Trace
    reason: str
    confirmed: bool = True
    shortest: bool = True

    def __str__(self) -> str:
        return f"{self.trace}\n{self.trace.call}"

    __repr__ = __str__


@dataclass(frozen=True, slots=True)
class RepeatedPath:
    """A passing schedule in which two workers send writes that only one sends in a serial run.

    Attributes:
        steps: the numbers of the steps with those writes.
    """

    trace: Trace
    steps: tuple[int, ...]

    @property
    def workers(self) -> list[str]:
        return sorted({str(self.trace.steps[number - 1].move.worker) for number in self.steps})

    @property
    def writes(self) -> dict[str, Step]:
        """The first step for each different command."""
        writes: dict[str, Step] = {}
        for number in self.steps:
            step = self.trace.steps[number - 1]
            writes.setdefault(step.command, step)
        return writes

    @property
    def warning(self) -> str:
        commands = (step.transition.command for step in self.writes.values())
        may_be_cache = all(command and command.store == "redis" for command in commands)
        return (
            f"Warning: {' and '.join(self.workers)} can both take the branch below, which only the "
            "first takes if they run one at a time. The data ends up the same, but anything else "
            "in that branch, such as sending an email, happens twice. If that matters, claim the "
            "work first with a conditional write."
        ) + " If it fills a cache, check it for a stampede with correct-lock." * may_be_cache

    def __str__(self) -> str:
        return "\n  ".join([self.warning, *self.writes])


@dataclass(frozen=True, slots=True)
class BlindSpots:
    """What a passing search of external programs could not see.

    Attributes:
        ttls: the compared keys that end with a TTL that a worker set.
        shared_memory: whether requests that had a server each may share one in production.
        warnings: a sentence for each piece of code that the search may not have reached.
        uncompared: what else changed but was not compared, such as an encrypted session.
    """

    repeated_path: RepeatedPath | None = None
    ttls: tuple[str, ...] = ()
    shared_memory: bool = False
    warnings: tuple[str, ...] = ()
    uncompared: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class WithoutPauses:
    """The result of a complete search without pauses, in which no schedule failed.

    Attributes:
        holds: whether it raised no doubt either.
        locks: the keys with a TTL that a worker failed to acquire.
        timed: the keys and tables with a TTL or a time that a pause could outlast.
        uses_clock: whether a worker may make decisions that depend on its clock.
    """

    holds: bool
    locks: frozenset[str]
    timed: frozenset[str]
    uses_clock: bool = True

    def __str__(self) -> str:
        return f"Without pauses, {'the invariant holds' if self.holds else 'no schedule fails'}"

    @property
    def fairness(self) -> str:
        """Say whether this result is enough for the code."""
        check = f"Fair check: {option('pauses', 0)} is"
        if self.locks:
            return f"{check} not enough, because a pause can outlast {_some(self.locks)}."
        if self.timed:
            return (
                f"{check} enough, unless the code relies on a lease, a cooldown or a deadline, as "
                f"it might in {_some(self.timed)}. A login session or a cache does not count."
            )
        if self.uses_clock:
            return f"{check} enough, unless the code has a timeout or compares a stored time."
        return f"{check} enough, because the code sets no TTL and compares no times."


@dataclass(frozen=True, slots=True, order=True)
class SerialPart:
    """What one worker did in a serial run, as predicates such as "got 200"."""

    worker: str
    ending: str
    changes: tuple[str, ...]

    def __str__(self) -> str:
        changes = list(self.changes) or ["changed nothing"]
        if len(changes) > _CHANGES_MAX:
            changes[_CHANGES_MAX - 1 :] = [f"made {len(changes) - _CHANGES_MAX + 1} more changes"]
        return f"{self.worker} {', '.join([self.ending, *changes[:-1]])}, and {changes[-1]}."


@dataclass(slots=True)
class Exploration:
    """The result of `explore`. Print it for a report, or read `verdict`.

    Attributes:
        program: the names of the worker functions.
        rule: a description of the invariants.
        dangers: for each `Danger`, the number of passing schedules in which it occurred.
        schedules: the number of complete schedules. It is a lower bound unless `exact` is true.
        violating: how many of them violate an invariant.
        left: in how many of them a worker left the critical section.
        returned: in how many of them a worker returned normally.
        sections: whether any worker entered a critical section.
        states: the number of states visited.
        cut: the number of unfinished schedules that were cut off at `moves_max`.
        stop: why the search stopped early.
        retry_loop: a loop that may be the reason why it could not finish.
        error: an unsupported feature or internal error that ended the search.
        unsimulated: evidence that the workers used resources outside the simulation.
        probe_doubt: the first doubt that the soundness probes raised.
        locked: whether a worker ever failed to acquire a key, which suggests a lock.
        time_passed: whether virtual time ever advanced.
        start_time_s: the Unix time at which the virtual clock started.
        real_clock: whether an external program ran on the real clock instead.
        short_pauses: whether the probe for longer pauses stopped at a limit.
        reduced: whether worker states were merged; see `reductions` in `explore`.
        raised: the number of schedules for each uncaught exception.
        runs: how many times a worker function was run.
        rejected: a command that a server rejected as unknown or malformed.
        servers: the product and version of each server. The printed report omits them, so that
            it is the same on every machine.
        server_notices: a caveat for each server that stood in for another product.
        compared: the tables and keys that the invariants about stored data covered.
        excused: the workers that, in some schedule, were refused and stopped without an effect.
        seed: the seed from which external programs drew random values, if any did.
        unobserved: why their files and connections could not be observed, or "".
        ignored: the patterns for the data that was not compared.
        unmatched_patterns: those of them that excluded nothing.
        coverage: what a search that gave up has nevertheless checked.
        reads_reduced: whether reads of data that no worker writes were tried in only one order.
        program_runs: how many processes of external programs were started, for any purpose.
        printed: whether a Python worker called `print`. Only a trace shows what it printed.
        fails_without_pause: whether one of the `violating` schedules has no pause.
        other_doubts: further doubts, possibly with repetitions; `doubts` is the list to report.
        agreeing, differing: the tables and keys that agreed with a serial run in every schedule
            that was checked, and those that did not. Recorded only for external programs.
        effort: how far the search got.
        uncompared_output: the workers whose output differed from the serial run in a schedule
            that passed.
        idle: the queue workers that ended idle in some schedule, instead of exiting.
        nonempty_queues: the tables and keys in which such a schedule may have left a job.
        blind_spots: what the search could not see, although every schedule passed.
        guesses: a sentence for each guess from a name on which "holds" depends.
        start_is_guessed: whether names in the initial data chose the start time.
        without_pauses: the result of the first stage, if it completed and found no violation.
        pauses_reduced: whether pauses that cannot change what a worker does were left out.
        locks: what each `correct_lock` invariant covered.
        serial_runs: what external programs do in one or two serial orders, after a pass.
        excuses: each program that was excused in some schedule, with the row of the table of
            excuses and how it ended.
        reductions_off: whether the user switched the reductions off.
        released_keys: the keys whose release `only_the_owner_releases` checked.
        likely_locks: the keys that appear to be locks. Only advice depends on them.
    """

    program: str
    rule: str
    bounds: Bounds
    dangers: dict[str, int]
    schedules: int = 0
    violating: int = 0
    left: int = 0
    returned: int = 0
    sections: bool = False
    states: int = 0
    cut: int = 0
    stop: Stop | None = None
    retry_loop: Doubt | None = None
    error: Doubt | None = None
    unsimulated: Doubt | None = None
    probe_doubt: Doubt | None = None
    locked: bool = False
    time_passed: bool = False
    short_pauses: bool = False
    reduced: bool = False
    raised: Counter[str] = field(default_factory=Counter)
    runs: int = 0
    counterexample: Counterexample | None = None
    start_time_s: int = EPOCH_S
    real_clock: bool = False
    rejected: Doubt | None = None
    servers: tuple[str, ...] = ()
    compared: tuple[str, ...] = ()
    excused: tuple[str, ...] = ()
    seed: int | None = None
    unobserved: str = ""
    ignored: tuple[str, ...] = ()
    unmatched_patterns: tuple[str, ...] = ()
    server_notices: tuple[str, ...] = ()
    coverage: Coverage | None = None
    reads_reduced: bool = False
    program_runs: int = field(default=0, compare=False)  # a repeated search needs fewer
    printed: bool = False
    fails_without_pause: bool = False
    other_doubts: tuple[Doubt, ...] = ()
    agreeing: tuple[str, ...] = ()
    differing: tuple[str, ...] = ()
    effort: Effort = field(default=Effort(), compare=False)
    uncompared_output: tuple[str, ...] = ()
    idle: tuple[str, ...] = ()
    nonempty_queues: tuple[str, ...] = ()
    blind_spots: BlindSpots = BlindSpots()
    guesses: tuple[str, ...] = ()
    start_is_guessed: bool = False
    without_pauses: WithoutPauses | None = None
    pauses_reduced: bool = False
    locks: tuple[CheckedLocks, ...] = ()
    serial_runs: tuple[tuple[SerialPart, ...], ...] = ()
    excuses: tuple[tuple[str, int, str], ...] = ()
    reductions_off: bool = False
    released_keys: tuple[str, ...] = ()
    likely_locks: frozenset[str] = frozenset()

    @property
    def worked(self) -> int:
        """In how many schedules a worker left the critical section or, without one, returned."""
        return self.left if self.sections else self.returned

    @property
    def tried(self) -> Bounds:
        """The bounds to report. A search that found nothing claims pauses only if time passed."""
        if self.time_passed or self.counterexample is not None:
            return self.bounds
        return replace(self.bounds, pauses=0, lasting=False)

    @property
    def counted_bounds(self) -> Bounds:
        """The bounds of a failed search, without pauses if time passed in none of its schedules."""
        if self.exact and self.fails_without_pause and not self.time_passed:
            return replace(self.bounds, pauses=0, lasting=False)
        return self.bounds

    @property
    def exact(self) -> bool:
        """Whether the search counted every schedule, so that its counts are exact."""
        return not (self.stop or self.error or self.reads_reduced)

    @property
    def verdict(self) -> Verdict:
        """One of "violated", "holds within bounds", "gave up" and "undecided"."""
        if self.counterexample is not None:
            return VIOLATED
        if self.error or self.rejected or self.unsimulated or (self.probe_doubt and not self.stop):
            return UNDECIDED
        return GAVE_UP if self.stop else HOLDS

    @property
    def cause(self) -> Doubt | None:
        """The doubt that makes the verdict "undecided", or None for any other verdict."""
        if self.verdict != UNDECIDED:
            return None
        return self.error or self.rejected or self.unsimulated or self.probe_doubt

    @property
    def doubts(self) -> tuple[Doubt, ...]:
        """All known doubts, starting with `cause`. There are none after a violation."""
        if self.counterexample is not None:
            return ()
        doubts = independent_doubts(
            [self.error, self.rejected, self.unsimulated, self.probe_doubt, *self.other_doubts],
            is_complete=not (self.stop or self.error),
        )
        cause = self.cause
        return doubts if cause is None or cause in doubts else (cause, *doubts)

    @property
    def repeated_path(self) -> RepeatedPath | None:
        """The winner's path that two workers took, if the verdict is nevertheless "holds"."""
        return self.blind_spots.repeated_path if self.verdict == HOLDS else None

    @property
    def deciding_row(self) -> int | None:
        """The row of the table of excuses that made the verdict "violated" or "undecided"."""
        if self.counterexample and isinstance(self.counterexample.reason, Ruling):
            return self.counterexample.reason.row
        return self.cause.row if self.cause else None

    @property
    def evidence(self) -> list[str]:
        """The paragraphs from which a reader can tell whether a pass means what they think."""
        if self.verdict != HOLDS:
            return []
        paragraphs = [line for locks in self.locks for line in locks.describe_pass()]
        paragraphs += (f"Warning: {warning}" for warning in self.blind_spots.warnings)
        if self._is_about_lock:  # The review says what the workers do.
            return paragraphs
        headings = "One at a time (check that this is what you intend):", "In another order:"
        for heading, order in zip(headings, self.serial_runs, strict=False):
            paragraphs.append("\n  ".join([heading, *map(str, order)]))
        return [*paragraphs, *self._excuse_lines()]

    @property
    def lock_reviews(self) -> list[str]:
        """What is known about each lock, if the verdict is not "holds"."""
        return self.lock_reviews_with(None)

    def lock_reviews_with(self, cause: Flaw | None) -> list[str]:
        """Return `lock_reviews`, given the mistake that a diagnosis has found in the trace."""
        violation = self.counterexample.reason if self.counterexample else None
        is_finished = not (self.stop or self.error or violation)
        return [
            each.review(violation, self.doubts, is_finished=is_finished, cause=cause)
            for each in self.locks
            if each.keys and self.verdict != HOLDS and self._is_about_lock
        ]

    @property
    def _is_about_lock(self) -> bool:
        """Whether `correct_lock` is the only invariant."""
        return len(self.locks) == 1 and self.locks[0].rule == self.rule

    def _excuse_lines(self) -> Iterator[str]:
        """Say which workers stopped without their work, and why that did not prevent a pass."""
        workers: dict[str, set[str]] = {}
        for worker, row, ending in self.excuses:
            story = f"stopped early {ROWS[row - 1].circumstance}".rstrip()
            story += "" if ending == "finished" else f", and {ending}"
            workers.setdefault(story, set()).add(worker)
        if others := set(self.excused).difference(*workers.values()):
            workers[f"stopped early {AFTER_CONFLICT}"] = others
        if stories := [f"{' or '.join(sorted(names))} {story}" for story, names in workers.items()]:
            yield (
                f"Allowed: in some schedules, {'; or '.join(stories)}. Make sure that its work "
                "is retried, or may be skipped."
            )

    @property
    def _leading_doubt(self) -> Doubt | None:
        """The doubt that a report starts with. It can be more specific than `cause`."""
        doubts = most_specific_first(self.doubts)
        if self.verdict == GAVE_UP:
            return next(filter(is_about_the_code, doubts), self.retry_loop)
        return next(iter(doubts), None)

    @property
    def guidance(self) -> list[str]:
        """The lines after an undecided headline: the next step, and then the other doubts."""
        leading = self._leading_doubt
        step = leading.next_step if leading else self._way_to_finish()
        others = filter(None, [*most_specific_first(self.doubts), self.retry_loop])
        lines = [f"Also: {' '.join(each.problem.split())}" for each in others if each != leading]
        return list(filter(None, [step and f"Next: {step}", self._other_check(), *lines]))

    @property
    def _has_searched_lock(self) -> bool:
        return self._is_about_lock and self.locks[0].is_complete

    def _other_check(self) -> str:
        """Offer a check that is more likely to finish, and say what it leaves out."""
        if self.verdict != GAVE_UP:
            return ""
        if self._has_searched_lock and self.bounds.pauses:
            return (
                f"Quicker check: {option('pauses', 0)} still tries a slow holder and an expired "
                "lock. It leaves out all other stalls, so it can miss a mistake that shows only "
                "after a cache entry expires or a deadline passes."
            )
        keys = self.likely_locks.union(self.without_pauses.locks if self.without_pauses else ())
        if keys and self.program_runs and not self.locks:
            check = "--check correct-lock" if has_flag("pauses") else "check=correct_lock"
            return (
                f"Quicker check: If you use {apply_display_names(_some(keys))} as a lock, {check} "
                "may find a mistake in it sooner. It leaves out the damage that an expired lock "
                "can do to your data."
            )
        return ""

    @property
    def undecided(self) -> str:
        """`cause` as text, or "" if there is none."""
        return str(self.cause or "")

    @property
    def stopped(self) -> str:
        """`stop` as text, or "" if there is none."""
        return str(self.stop or "")

    @property
    def endless(self) -> str:
        """`retry_loop` as text, or "" if there is none."""
        return str(self.retry_loop or "")

    @property
    def failed(self) -> str:
        """`error` as text, or "" if there is none."""
        return str(self.error or "")

    @property
    def unseen(self) -> str:
        """`unsimulated` as text, or "" if there is none."""
        return str(self.unsimulated or "")

    @property
    def doubt(self) -> str:
        """`probe_doubt` as text, or "" if there is none."""
        return str(self.probe_doubt or "")

    def why_inconclusive(self, *, advice: bool = True) -> str:
        """Explain the verdict "undecided" or "gave up". For other verdicts, return `summary`.

        Args:
            advice: whether to suggest other bounds. Exercises omit this, as theirs are fixed.
        """
        if self.cause is not None:
            return self.cause.describe(advice=advice)
        if self.verdict != GAVE_UP:
            return self.summary
        if self.cut:
            return (
                f"Some schedules exceed {self.bounds.moves_max} steps. If your worker retries in "
                "a loop, limit the number of attempts."
            )
        return f"The search stopped early: {self.stop}."

    @property
    def summary(self) -> str:
        """The verdict and the counts, as one sentence."""
        at_least = "" if self.exact else "at least "
        if self.counterexample and not (self.counterexample.shortest or self.violating):
            return f"violated, failing schedules not counted ({self.bounds})"
        if self.verdict == VIOLATED and not self.schedules:
            return f"violated, before any schedule was complete ({self.bounds})"
        if self.verdict == VIOLATED and not self.violating:
            return f"violated, before any such schedule was complete ({self.bounds})"
        if self.verdict == VIOLATED:
            counts = f"{at_least}{self.violating:,} of {at_least}{self.schedules:,} schedules"
            return f"violated in {counts} ({self.counted_bounds})"
        if self.verdict == HOLDS:
            return f"holds within bounds: {self._nothing_found}"
        if self.verdict == UNDECIDED:
            return f"undecided. {self.undecided}"
        return f"gave up, {self._nothing_found}"

    @property
    def _nothing_found(self) -> str:
        """Schedules are counted late in a search, so a count of 0 does not mean that none ran."""
        if not self.schedules and (self.stop or self.error):
            return f"no failing schedule before the search stopped ({self.tried})"
        so_far = "so far " if self.verdict == GAVE_UP else ""
        return f"no failing schedule {so_far}among {self.schedules:,} ({self.tried})"

    @property
    def _result(self) -> str:
        """The counts, worded so that only a pass reads like one."""
        if self.verdict == UNDECIDED:
            after = f" after {_schedules(self.schedules)}" if self.schedules else ""
            return f"undecided{after} ({self.tried})"
        return self._nothing_found if self.verdict == HOLDS else self.summary

    def outline(self) -> tuple[str, str, list[str]]:
        """Return the report without the trace: its status word, headline and further lines."""
        status, headline = self._headline()
        return status.word, headline, list(self._details())

    def _redacted(self) -> tuple[Status, str, list[str]]:
        status, headline = self._headline()
        return status, without_secrets(headline), list(map(without_secrets, self._details()))

    def __str__(self) -> str:
        status, headline, details = self._redacted()
        return "\n".join(filter(None, [f"{status.word}: {headline}", *details, self._trace_text()]))

    __repr__ = __str__

    def _repr_html_(self) -> str:
        return result_html(*self._redacted(), self._trace_text())

    def _headline(self) -> tuple[Status, str]:
        if self.counterexample is not None:
            return FAILED, f"{self.counterexample.reason.rstrip('.')}."
        if self.verdict == HOLDS:
            if self._is_about_lock:
                return PASSED, self.locks[0].headline
            return PASSED, "the invariant holds within bounds."
        if doubt := self._leading_doubt:
            return INCONCLUSIVE, f"{doubt.problem.rstrip('.')}."
        if self._has_searched_lock:
            remaining = WITH_PAUSES if self.without_pauses else self.bounds.after_lock_search
            return INCONCLUSIVE, f"no mistake found so far. Still to check: {remaining}."
        if self.without_pauses:
            known = str(self.without_pauses)
            return INCONCLUSIVE, f"w{known[1:]}, but the search with pauses gave up."
        return INCONCLUSIVE, "the search gave up before it had checked every schedule."

    def _details(self) -> Iterator[str]:
        """The lines between the headline and the trace."""
        counterexample = self.counterexample
        yield from self._lead()
        yield f"Invariant: {self.rule}."
        yield f"Result: {self._result}."
        yield from self._caveats()
        yield from self._clock_notes()
        if counterexample is None:
            if self.verdict == HOLDS:
                yield from self._omissions()
                yield from self._uncompared_output()
            yield from self._idle_notes()
            for danger, count in self.dangers.items():
                yield f"In {_schedules(count)} {danger}."
        yield from self._exceptions()

    def _exceptions(self) -> Iterator[str]:
        """List the workers' uncaught exceptions, and say what they mean for a program's pass."""
        for reason, count in self.raised.items():
            yield f"In {_schedules(count)} {self._describe_exception(reason)}."
        if self.raised and self.verdict == HOLDS and self.program_runs:
            stall = f" To see whether a stall causes it, use {option('pauses', 0)}."
            yield (
                "The invariant also held where a worker failed, but make sure that your "
                f"application handles the error.{stall if self.tried.pauses else ''}"
            )

    def _lead(self) -> Iterator[str]:
        """Yield what the reader needs most after the headline."""
        if counterexample := self.counterexample:
            schedule = counterexample.schedule
            legend = f" ({schedule.legend})" if schedule.legend else ""
            label = "Shortest failing schedule" if counterexample.shortest else "Failing schedule"
            yield f"{label}: {schedule or '(no steps)'}{legend}"
            if isinstance(mistake := counterexample.reason, Mistake):
                offer = f" {mistake.acceptance.offer}" if mistake.acceptance else ""
                yield f"Fix: {mistake.fix}{offer}"
        if self.repeated_path:
            yield str(self.repeated_path)
        yield from self.evidence
        yield from self.guidance
        yield from self.lock_reviews
        if self.verdict == GAVE_UP and self.without_pauses and not (self.locks or self.doubts):
            yield self.without_pauses.fairness

    def _omissions(self) -> Iterator[str]:
        longer = "longer pauses, " if self.short_pauses else ""
        memory = f", {_SHARED_MEMORY}" if self.blind_spots.shared_memory else ""
        seeds = ""
        if self.seed is not None:
            seeds = f", other random values ({option('seed', self.seed + 1)})"
        untried = self.tried.not_tried
        if self.bounds.pauses and not (self.time_passed or self.program_runs or self.serial_runs):
            untried = untried.removeprefix("pauses, ")  # They were allowed, but nothing can expire.
        if not all(each.fail_open for each in self.locks):
            untried = re.sub("lost requests[^,]*", r"\g<0> (except to acquire the lock)", untried)
        yield f"Not tried: {longer}{untried}{memory}{seeds}."
        uncompared = list(self.blind_spots.uncompared)
        ignored = [each for each in self.ignored if each not in self.unmatched_patterns]
        if ignored and self.serial_runs:
            uncompared.append(f"the changes to {', '.join(ignored)}, which you chose to ignore")
        if ttls := self.blind_spots.ttls:
            uncompared.append(f"the length of the TTL of {', '.join(ttls)}")
        if uncompared:
            yield f"Not compared: {'; '.join(uncompared)}."
        yield from self.guesses

    def _idle_notes(self) -> Iterator[str]:
        if self.idle:
            workers = f"Worker{'s' * (len(self.idle) > 1)} {' and '.join(self.idle)}"
            yield (
                f"{workers} ended idle, which means that polling found no more work. The output "
                "of an idle worker is not compared."
            )
        if self.nonempty_queues:
            yield (
                f"In some schedules entries remained in {', '.join(self.nonempty_queues)}. If "
                "they are jobs, no worker took them."
            )

    def _uncompared_output(self) -> Iterator[str]:
        if self.uncompared_output:
            switch = option("output", '"compare"')
            yield (
                f"In some schedules worker {' or '.join(self.uncompared_output)} printed "
                "different output than in the matching serial run. It was treated as a log. "
                f"If it is a result, use {switch}."
            )

    def _describe_exception(self, reason: str) -> str:
        """Describe an uncaught exception, briefly if it is only an injected failure."""
        no_reply = _NO_REPLY.match(reason)
        if no_reply and self.verdict == HOLDS and any(self.bounds.faults.values()):
            return f"a worker stopped after getting no reply from {no_reply[1]}; the invariant held"
        return f"a worker raised {reason}"

    def _caveats(self) -> Iterator[str]:
        """Yield anything that limits the confidence in the verdict or the counts."""
        if self.error and self.verdict != UNDECIDED:
            yield f"The search ended early: {self.error}"
        if self.stop:
            cut = f", and {self.cut:,} longer schedules were left out" if self.cut else ""
            yield f"The search is not complete: {self.stop}{cut}."
            yield from self._progress(self.stop)
        yield from self._coverage_caveats()
        yield from self.server_notices
        yield from self._sandbox_caveats()
        yield from (
            f'The ignore pattern "{pattern}" matches no table, column (TABLE.COLUMN) or key '
            "that the workers changed."
            for pattern in self.unmatched_patterns
        )
        if self.reduced:
            switch = option("reductions", '"off"')
            yield (
                "Worker states that appear equivalent were merged to speed up the search. "
                f"To check without merging, use {switch}."
            )
        if self.counterexample is not None:
            if not self.counterexample.confirmed:
                yield "There was no time left to confirm this schedule with a second run."
            for doubt in filter(None, (self.rejected, self.unsimulated)):
                yield f"The violation may have another cause. {doubt}"

    def _progress(self, stop: Stop) -> Iterator[str]:
        """Say how far a search got before it stopped."""
        if self.counterexample is not None:
            return
        effort = self.effort
        if self.program_runs or stop.reason is StopReason.TIME_LIMIT:
            counts = []
            if self.program_runs:
                counts.append(_count(self.program_runs, "program run", "program runs"))
            if effort.final_states:
                checked = _count(effort.final_states, "final state", "different final states")
                counts.append(f"{checked} checked")
            done = f" ({', '.join(counts)})" if counts else ""
            yield f"Progress: the search was {effort.phase}{done}."

    def _way_to_finish(self) -> str:
        """The next step after a search that gave up, or "" after any other."""
        if self.stop is None or self.verdict != GAVE_UP:
            return ""
        match self.stop.reason:
            case StopReason.TIME_LIMIT:
                seconds = max(5 * (self.stop.limit or 0), 60)
                return f"Allow more time, such as {option('seconds_max', f'{seconds:g}')}."
            case StopReason.STEP_LIMIT:
                more = option("moves_max", 5 * max(self.bounds.moves_max, 1))
                return f"Give the workers less data to process, or use {more}."
            case StopReason.STATE_LIMIT:
                return "Make the search smaller, with fewer workers, pauses or injected failures."
        return "Run the check again, and let it finish."

    def _coverage_caveats(self) -> Iterator[str]:
        if self.coverage:
            yield f"Covered so far: {self.coverage}."
        skipped = []
        if self.reads_reduced:
            skipped.append("other orders of reads of data that no worker writes")
        if self.pauses_reduced and self.time_passed:
            skipped.append("pauses that changed nothing in trial runs")
        if skipped and self.verdict in (HOLDS, GAVE_UP):
            switch = option("reductions", '"off"')
            yield f"Skipped: {', and '.join(skipped)} ({switch} tries them)."

    def _sandbox_caveats(self) -> Iterator[str]:
        if self.unobserved:
            yield f"Shared files and connections cannot be detected here ({self.unobserved})."

    def _clock_notes(self) -> Iterator[str]:
        if self.start_time_s != EPOCH_S:
            origin = _GUESSED_START if self.start_is_guessed else ""
            yield f"The virtual clock started at {format_start(self.start_time_s)}{origin}."
        if self.real_clock and self.verdict == HOLDS:
            yield "The program ran on the real clock, so timeouts in its own code were not tested."

    def _trace_text(self) -> str:
        """The counterexample's trace and the call that replays it, or "" if there is none."""
        if self.counterexample is None:
            return ""
        trace = self.counterexample.trace.redacted()
        return f"{trace}\nSchedule counts are not probabilities. To see it again:\n{trace.call}"


def _count_faults(fault: str, number: int) -> str:
    """Describe a fault budget. For example, ("A!", 1) gives "1 crash of A"."""
    qualifier = f" of {fault[0]}" if len(fault) > 1 else ""
    return _count(number, *_FAULT_NAMES[fault[-1]]) + qualifier


def _some(names: frozenset[str]) -> str:
    rest = len(names) - _NAMES_MAX
    return ", ".join(sorted(names)[:_NAMES_MAX]) + (f" or {rest} more" if rest > 0 else "")


def _schedules(number: int) -> str:
    return f"{number:,} schedule{'' if number == 1 else 's'}"


def _count(number: int, singular: str, plural: str) -> str:
    return f"{number or 'no'} {singular if number == 1 else plural}"
