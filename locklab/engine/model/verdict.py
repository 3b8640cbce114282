"""Verdicts, and the reasons why a search is undecided or stops early.

These are plain data. Text is produced only on display, so each front end can spell options in its
own way (see `option_names`) or omit the advice. The enum values appear in the JSON output of
`locklab explore`, so renaming a member breaks compatibility.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum, auto

from locklab.engine.model.option_names import option
from locklab.engine.model.schedule import Schedule


class Verdict(StrEnum):
    """The outcome of a search. Each member compares and prints as its plain string."""

    VIOLATED = "violated"
    HOLDS = "holds within bounds"
    GAVE_UP = "gave up"  # the search stopped early; see `Stop`
    UNDECIDED = "undecided"  # finding no violation was inconclusive; see `Doubt`

    def __repr__(self) -> str:
        return repr(self.value)


class StopReason(StrEnum):
    """Why a search stopped before it had visited every state."""

    STEP_LIMIT = auto()
    STATE_LIMIT = auto()
    TIME_LIMIT = auto()
    COUNTING_LIMIT = auto()
    INTERRUPTED = auto()
    FIRST_VIOLATION = auto()


@dataclass(frozen=True, slots=True)
class Stop:
    """The early end of a search.

    Attributes:
        limit: the value of the limit that was reached.
        activity: a sentence about what was in progress when the time ran out, if that is known.
    """

    reason: StopReason
    limit: float | None = None
    activity: str | None = None

    def __str__(self) -> str:
        match self.reason:
            case StopReason.STEP_LIMIT:
                return option("moves_max", self.limit)
            case StopReason.STATE_LIMIT:
                return f"states_max={self.limit:,} was reached"
            case StopReason.TIME_LIMIT:
                reached = option("seconds_max", f"{self.limit:g}") + " was reached"
                return reached if self.activity is None else f"{reached}. {self.activity}"
            case StopReason.COUNTING_LIMIT:
                return f"counting stopped {self.limit:g} s after the first violation"
            case StopReason.INTERRUPTED:
                return "it was interrupted"
            case StopReason.FIRST_VIOLATION:
                return "it stopped at the first violation"


@dataclass(frozen=True, slots=True)
class Coverage:
    """The schedules without injected faults that passed before the exhaustive search began.

    Attributes:
        context_switches: the bound on preemptions at conflicting commands, without pauses.
        with_pauses: the same bound when a preempted worker may also pause, or None if no such
            search finished.
    """

    context_switches: int
    with_pauses: int | None = None

    def __str__(self) -> str:
        if not self.context_switches:
            return "no violation without preemption, pauses or injected failures"
        switches = "context switch" if self.context_switches == 1 else "context switches"
        pauses = f"up to {self.with_pauses} with a pause" if self.with_pauses else "no pauses"
        return (
            f"no violation with up to {self.context_switches} preemptive {switches} at "
            f"conflicting commands ({pauses}, no injected failures)"
        )


class Phase(StrEnum):
    """The parts of a search, in order. Each value completes "The search was ..."."""

    STARTING = "preparing the initial data and starting the workers"
    FEW_SWITCHES = "trying the schedules with few context switches, which come first"
    EXHAUSTIVE = "trying all schedules, shortest first"
    PROBING = "running its last checks, after every schedule within the bounds had passed"


@dataclass(frozen=True, slots=True)
class Effort:
    """How far a search got.

    Attributes:
        final_states: how many different final states were checked, in any phase.
        seconds_per_run: the real time for each start of an external program, including the
            checker's own work, or None if there was no start to measure.
    """

    phase: Phase = Phase.STARTING
    final_states: int = 0
    seconds_per_run: float | None = None


class Reason(StrEnum):
    """The kind of a `Doubt`. The messages below explain each one."""

    # The checker could not simulate everything.
    SIMULATION_ERROR = auto()
    UNSIMULATED_RESOURCE = auto()
    SHARED_FILE = auto()
    UNSIMULATED_SQL = auto()
    DATABASE_UNUSED = auto()
    REAL_CLOCK = auto()
    COMMAND_REJECTED = auto()
    CLIENT_LIST = auto()
    PARALLEL_READS = auto()
    STUB_UNUSED = auto()
    STUB_READ_AFTER_WRITE = auto()
    SIMILAR_EFFECTS = auto()
    OPAQUE_VALUE = auto()

    # The workers have a problem that the invariants do not detect.
    WORKER_ALWAYS_FAILS = auto()
    SECTION_ALWAYS_FAILS = auto()
    WORKERS_FAIL_ALONE = auto()
    UNFINISHED_ALONE = auto()  # only in a dry run
    NO_WORK_COMPLETED = auto()
    PROCESS_ID_AS_VALUE = auto()
    IGNORED_FAILURE = auto()
    SWALLOWED_FAILURE = auto()
    WORK_MISSING = auto()
    UNEXPLAINED_STOP = auto()
    OUTCOME_DIFFERS = auto()
    OUTPUT_DIFFERS = auto()
    ORDER_UNKNOWN = auto()
    TIMED_OUT = auto()
    UNBOUNDED_RETRY = auto()
    LEASE_OUTLASTED = auto()
    UNGUARDED_WORK = auto()
    LOCK_BYPASSED = auto()
    EMPTY_WHEN_REFUSED = auto()
    LOCK_GUARDS_NOTHING = auto()
    WORK_WHEN_REFUSED = auto()
    CRASH_WHEN_REFUSED = auto()
    WORK_AFTER_RELEASE = auto()
    DIFFERENT_LOCKS = auto()
    REFUSAL_RECORDED = auto()
    FORMATTED_TIME = auto()
    STORED_DURATION = auto()
    LOG_OR_WORK = auto()
    REPEATED_CALL = auto()
    ITEM_SKIPPED = auto()
    ITEM_RETURNED = auto()
    JOB_ALTERED = auto()
    OTHER_LEASE = auto()

    # Only data that may be unimportant differs.
    BOOKKEEPING_DIFFERS = auto()
    JOB_ORDER_DIFFERS = auto()

    # An invariant holds vacuously.
    NO_DATA_CHANGED = auto()
    DATA_NOT_REACHED = auto()  # no worker accessed the data that is being checked
    WORK_NOT_DUE = auto()
    START_TOO_LATE = auto()
    EVERYTHING_IGNORED = auto()
    KEY_OPERATION_MISSING = auto()
    EVENT_MISSING = auto()
    CAUSE_MISSING = auto()
    NO_LOCK = auto()
    KEY_PER_WORKER = auto()
    LOCK_NOT_CONTENDED = auto()
    NO_CRASH = auto()
    NO_FAILURE = auto()
    SECTION_NOT_ENTERED = auto()
    SECTION_EMPTY = auto()
    TOO_FEW_CONTENDERS = auto()
    CUSTOM_NEED = auto()  # a custom invariant's precondition never occurred

    # The bounds are too narrow.
    TIME_NEVER_PASSED = auto()
    LEASE_NEVER_EXPIRED = auto()
    WAIT_UNFINISHED = auto()
    LATE_REPLY_TRUSTED = auto()
    RELEASED_WHILE_OCCUPIED = auto()
    RELEASE_WITHOUT_ENTRY = auto()
    VIOLATED_WITH_LONGER_PAUSE = auto()
    VIOLATED_WITH_EXTRA_WORKER = auto()


@dataclass(frozen=True, slots=True)
class Doubt:
    """A reason why the absence of a counterexample does not show that the invariants hold.

    >>> doubt = Doubt(Reason.NO_CRASH, retry_with={"faults": "!"})
    >>> print(doubt)
    The invariant was not exercised: no worker crashed. To try a crash, add faults="!".
    >>> print(doubt.describe(advice=False))
    The invariant was not exercised: no worker crashed.

    Attributes:
        details: the facts that the message mentions, such as the worker or the key.
        schedule: a counterexample outside the bounds, if a probe found one.
        retry_with: the options to set or add for a more conclusive search.
        hint: a closing sentence that is specific to a front end or to a kind of worker.
        row: the row of the table of excuses that raised it, if one did.
    """

    reason: Reason
    details: Mapping[str, str | int] = field(default_factory=dict)
    schedule: Schedule | None = None
    retry_with: Mapping[str, str | int | tuple[str, ...]] = field(default_factory=dict)
    hint: str | None = None
    row: int | None = field(default=None, compare=False)

    def describe(self, *, advice: bool = True) -> str:
        """Return the message. Pass `advice=False` if the reader cannot change the options."""
        problem, remedy = self._parts()
        return _joined(problem, remedy, self._suggestion if advice else "", self.hint)

    @property
    def problem(self) -> str:
        """What happened, without what to do about it."""
        return _joined(self._parts()[0], self.hint if self._hint_explains else "")

    @property
    def next_step(self) -> str:
        """What to do about `problem`."""
        hint = "" if self._hint_explains else self.hint
        specific = _joined(self._suggestion, hint)
        return _joined(self._parts()[1], specific or _USUAL_STEPS.get(self.reason))

    @property
    def _hint_explains(self) -> bool:
        return self.reason in _EXPLAINED_BY_HINT and bool(self.retry_with or self._parts()[1])

    def _parts(self) -> tuple[str, str]:
        problem, _, remedy = _MESSAGES[self.reason].partition("\n")
        return problem.format(**self.details, schedule=self.schedule), remedy

    @property
    def _suggestion(self) -> str:
        if not self.retry_with:
            return ""
        options = ", ".join(
            option(name, f'"{value}"' if name in _QUOTED_OPTIONS else value)
            for name, value in self.retry_with.items()
        )
        opposite = _OPPOSITES.get(self.reason)
        return _ADVICE[self.reason].format(options, opposite and option(*opposite))

    def __str__(self) -> str:
        return self.describe()


def _joined(*sentences: str | None) -> str:
    return " ".join(filter(None, sentences))


_QUOTED_OPTIONS = {"after", "faults", "output", "start", "workers"}
#: The option that dismisses a doubt, where `retry_with` would confirm it.
_OPPOSITES = {
    Reason.OUTPUT_DIFFERS: ("output", '"ignore"'),
    Reason.ORDER_UNKNOWN: ("after", '"none"'),
}
_VACUOUS = "The invariant was not exercised: "
#: The hints of these doubts say more about the problem. Other hints say what to do.
_EXPLAINED_BY_HINT = {
    Reason.BOOKKEEPING_DIFFERS,
    Reason.JOB_ORDER_DIFFERS,
    Reason.NO_LOCK,
    Reason.LOCK_BYPASSED,
}
#: What happened and, after a line break, what to do.
_MESSAGES = {
    Reason.SIMULATION_ERROR: "{message}",
    Reason.UNSIMULATED_RESOURCE: (
        "The program uses resources that Lock Lab does not simulate or reset between runs: "
        "{resources}.\n"
        "Replace them with stubs. For an HTTP service, locklab explore has --http "
        "VARIABLE=FILE."
    ),
    Reason.SHARED_FILE: (
        "The workers may share state through files, which Lock Lab does not schedule or reset "
        "between runs: {files}.\n"
        "Keep that state in Redis or the database, and restore the files before the next "
        "search."
    ),
    Reason.UNSIMULATED_SQL: "{message}",
    Reason.DATABASE_UNUSED: "The program has never sent a statement to {database}.",
    Reason.COMMAND_REJECTED: (
        '{server} rejected "{command}": {error}. The code that depends on it was not checked.'
    ),
    Reason.CLIENT_LIST: (
        "The program sends CLIENT LIST, which shows only its own connection here, so its "
        "behaviour with other clients was not checked.\n"
        "If it does not depend on them, skip the call for this check."
    ),
    Reason.PARALLEL_READS: (
        'The program sends "{first}" and "{second}" concurrently. Both results can change, and '
        "only this order was checked.\n"
        "Send one after the other, or use a single connection."
    ),
    Reason.STUB_UNUSED: (
        "No worker sent a request to the stub in {variable}.\n"
        "Make the program read the service's URL from that environment variable, or remove the "
        "--http option."
    ),
    Reason.STUB_READ_AFTER_WRITE: (
        '"{request}" can follow a request that changes the service, but the stub always returns '
        "the same file.\n"
        "If the real response would not change either, give this call its own response with "
        '--http "VARIABLE METHOD /PATH=FILE". If a worker writes to the same path, the call '
        "needs its own variable."
    ),
    Reason.SIMILAR_EFFECTS: (
        '"{first}" and "{second}" count as different operations, but one may repeat the other.\n'
        "Add --check serializable-outcome, which compares the number of effects with a serial "
        "run. If a serial run would repeat the work too, as with a scheduled job, also print "
        '"labkit: effect NAME" in that work.'
    ),
    Reason.OPAQUE_VALUE: (
        '"{data}" contains binary data that differs in every run, so it cannot be compared with '
        "a serial run.\n"
        "Select a text format such as JSON for this check, or exclude it with --ignore if it "
        "does not matter."
    ),
    Reason.REAL_CLOCK: (
        "The program {evidence}, but it ran on the real clock, which a simulated pause does not "
        "advance. Checking it needs virtual time ({why})."
    ),
    Reason.WORKER_ALWAYS_FAILS: "Worker {worker} failed in every schedule: {error}.",
    Reason.SECTION_ALWAYS_FAILS: "Every worker that entered the critical section failed: {error}.",
    Reason.WORKERS_FAIL_ALONE: "Each worker fails, even when it runs alone: {error}.",
    Reason.UNFINISHED_ALONE: "{message}",
    Reason.NO_WORK_COMPLETED: "No worker completed its work in any schedule.",
    Reason.PROCESS_ID_AS_VALUE: (
        "A worker uses its process ID alone as a value.\n"
        "Processes in different containers often have the same ID, so add a random part."
    ),
    Reason.IGNORED_FAILURE: (
        '"{command}" changed nothing, but worker {worker} continued as if it had succeeded.\n'
        "Check the reply or the affected-row count, and raise an error or return a different "
        'value in that case (a program can print "labkit: returned busy").'
    ),
    Reason.SWALLOWED_FAILURE: (
        "Worker {worker} caught {failure} ({command}) and did not retry, so it did not finish as "
        "it would if the workers ran one at a time."
    ),
    Reason.WORK_MISSING: (
        "Worker {worker} continued as if it had succeeded, but its work is missing.\n"
        "When a lock or a write is refused, stop and raise an error or return a different value "
        '(a program can print "labkit: returned busy").'
    ),
    Reason.UNEXPLAINED_STOP: (
        "Worker {worker} stopped without doing its work, although {circumstance} (it {ending})."
    ),
    Reason.OUTCOME_DIFFERS: (
        "The stored data is right. However, {difference}.\n"
        "Unless that difference is harmless, it is a race that you must fix."
    ),
    Reason.OUTPUT_DIFFERS: (
        "In one schedule, {responses}. That combination never "
        "occurs if the workers run one at a time."
    ),
    Reason.ORDER_UNKNOWN: (
        "In one schedule, worker {worker} starts after worker {sender}'s request to {target}, but "
        "the result matches only a serial run in which {worker} comes first. That run is "
        "impossible if the request causes {worker}, as it causes a webhook."
    ),
    Reason.TIMED_OUT: (
        "If worker {worker} stalls, {cause}, and {worker} then changes "
        "nothing more. No serial run has such a timeout, so {difference}.\n"
        'If the timeout is intended, check the final state instead: add --check "SELECT ...", '
        "with a query for the rows that must never exist, such as a job that is both finished "
        "and refunded."
    ),
    Reason.CAUSE_MISSING: (
        "Worker {worker} never started, because no schedule that was tried contains {cause}.\n"
        "Check its spelling, and that the initial data lets the program get that far."
    ),
    Reason.UNBOUNDED_RETRY: (
        'Worker {worker} may repeat "{command}" forever, so the search cannot finish.\n'
        "Add a retry limit or a timeout."
    ),
    Reason.NO_DATA_CHANGED: _VACUOUS + "no worker changed any data.",
    Reason.EVERYTHING_IGNORED: (
        "The invariant was not exercised: ignoring {patterns} excludes all the data that the "
        "workers changed.\n"
        "Use a narrower pattern."
    ),
    Reason.BOOKKEEPING_DIFFERS: (
        "The data differs from a serial run only in what looks like a log, a queue, a cache or a "
        "session ({data}): {difference}."
    ),
    Reason.JOB_ORDER_DIFFERS: (
        "A later job can overtake an earlier one, which changes the result: {difference}."
    ),
    Reason.START_TOO_LATE: (
        "The start time, {start}, was chosen from the names in the initial data, and may be too "
        'late. At {time}, worker {worker} also sends "{command}".'
    ),
    Reason.WORK_NOT_DUE: (
        "Some work is not due at the start time. At {time}, worker {worker} also changes {data}."
    ),
    Reason.DATA_NOT_REACHED: _VACUOUS + "{cause}.",
    Reason.KEY_OPERATION_MISSING: _VACUOUS + "no worker {operation} {target}.",
    Reason.EVENT_MISSING: (
        _VACUOUS + 'no worker reported "{event}", either with me.event("{event}", ...) or by '
        'printing "labkit: {event}".'
    ),
    Reason.NO_LOCK: (
        "No lock was found: no worker uses {target}.\n"
        "If there is one, name its key, including any prefix, as in --check "
        '"correct-lock:*orders*" or correct_lock.on("*orders*"). To find a cache stampede, start '
        'without the entry, and print "labkit: effect NAME" where it is computed.'
    ),
    Reason.KEY_PER_WORKER: (
        "The workers use different keys, so none keeps another out: {keys}.\n"
        "They must share one key. Build it only from the data that they share, without a task's "
        "ID or a random value. A scheduled job's key must also contain its period."
    ),
    Reason.LOCK_NOT_CONTENDED: (
        "The workers do not share a lock: none asked for {key} while another held it.\n"
        "Use the same key in all workers that must not overlap."
    ),
    Reason.DIFFERENT_LOCKS: (
        "Workers can overlap, because they hold different keys or share a semaphore. Worker "
        "{worker} does this while another holds {key}: {work}.\n"
        "For a lock per item, give them the same item. For a semaphore, check at-most."
    ),
    Reason.UNGUARDED_WORK: (
        "Worker {worker} did not get {key}, but went on as if it had: {work}.\n"
        "If that is the work, stop when the lock is busy. Otherwise, show where the work is: print "
        '"labkit: effect NAME" in it.'
    ),
    Reason.LOCK_BYPASSED: (
        "Worker {worker} did a holder's work without asking for {key}: {work}.\n"
        "Acquire the lock on every path to that work. For a cache, read the entry once and use "
        "that value, because a second read can miss."
    ),
    Reason.EMPTY_WHEN_REFUSED: (
        "Worker {worker} did not get {key}, and its response has status {status} but no data in "
        "{part}. It would have data if the workers ran one at a time.\n"
        "Wait for the value, serve an old copy, or answer with 503."
    ),
    Reason.WORK_WHEN_REFUSED: (
        "Worker {worker} did not get {key}, and then did something that no holder does: {work}.\n"
        "If that is part of the work, do it only under the lock. If it just reports that the lock "
        "is busy, switch it off for this check."
    ),
    Reason.CRASH_WHEN_REFUSED: (
        "Worker {worker} did not get {key}, and then {ending}. That exception suggests a bug, such "
        "as using a value that the holder has not stored yet.\n"
        "Wait for the value, use a default, or throw an exception that says that the lock is busy."
    ),
    Reason.WORK_AFTER_RELEASE: (
        "The holder of {key} only reads, prints or sleeps, and does this after the release: "
        "{work}.\n"
        "If that is the work, hold the lock until it has finished. Otherwise, show where the work "
        'is: print "labkit: effect NAME" in it.'
    ),
    Reason.LOCK_GUARDS_NOTHING: (
        "No work is visible under {key}.\n"
        'Print "labkit: effect NAME" where the work happens. If the worker found nothing to do, '
        "add the initial data that it needs."
    ),
    Reason.REFUSAL_RECORDED: (
        "A worker that skipped the work still wrote to {data}, so {difference}."
    ),
    Reason.FORMATTED_TIME: (
        "The value in {data} depends on the clock, so it could not be compared: {difference}."
    ),
    Reason.STORED_DURATION: (
        "The value in {data} depends on how long a worker takes, and the checker has delayed one: "
        "{difference}."
    ),
    Reason.LOG_OR_WORK: (
        "In one schedule, {difference}. Because of its name, {data} may be only a log."
    ),
    Reason.REPEATED_CALL: (
        "The lock does not save a call: {difference}.\n"
        "If that call is the work, make it under the lock, after checking again that it is needed. "
        "If every worker may make it, switch it off for this check."
    ),
    Reason.ITEM_RETURNED: "A refused worker put an item back into {data}, so {difference}.",
    Reason.JOB_ALTERED: (
        "Worker {worker} found the lock busy and requeued `{payload}`, which is not the job that "
        "it took.\n"
        "Requeue the job exactly as it came from the queue."
    ),
    Reason.ITEM_SKIPPED: (
        "Worker {worker} got one lock but not {key}, so it may have done only part of its work: "
        "{difference}.\n"
        "If it may skip a busy item, run the check with a single item. Otherwise acquire all "
        "locks before the first write."
    ),
    Reason.OTHER_LEASE: (
        "The result differs from a serial run, possibly because of {key}, which was not checked "
        "as a lock: {difference}.\n"
        "If it is a lock, use a key pattern that matches all your locks. If it is a throttle, "
        "set it without a TTL in the setup, so that every worker skips that work."
    ),
    Reason.WAIT_UNFINISHED: (
        "Worker {worker} was still waiting for {key} after {attempts} attempts, so what it does "
        "on giving up was not checked.\n"
        "Use a shorter wait or TTL for this check."
    ),
    Reason.LEASE_OUTLASTED: (
        "A lease can expire although its holder does not stall: {cause}. A worker that starts "
        "then acquires the lock too.\n"
        "Choose a longer TTL, or renew the lock."
    ),
    Reason.NO_CRASH: _VACUOUS + "no worker crashed.",
    Reason.NO_FAILURE: _VACUOUS + "no worker failed.",
    Reason.SECTION_NOT_ENTERED: _VACUOUS + "worker {worker} never entered the critical section.",
    Reason.SECTION_EMPTY: (
        "The critical section contains no command or sleep, so the checker cannot switch to "
        "another worker inside it."
    ),
    Reason.TOO_FEW_CONTENDERS: (
        "At most {limit} of the workers ever reached the critical section, so the invariant could "
        "not be violated."
    ),
    Reason.CUSTOM_NEED: "{message}",
    Reason.TIME_NEVER_PASSED: (
        "A worker's command contains a timestamp, but time never passed because no key expires and "
        "no worker sleeps."
    ),
    Reason.LEASE_NEVER_EXPIRED: (
        "{key} never expired while a worker was using it, because another timer always ran out "
        "first."
    ),
    Reason.LATE_REPLY_TRUSTED: (
        "{key} never expired while a worker was using it, but {worker} would enter the critical "
        "section even if the reply to its acquire arrived after the expiry."
    ),
    Reason.RELEASED_WHILE_OCCUPIED: (
        "A worker released the lock while another was still in the critical section, so the next "
        "worker could enter too."
    ),
    Reason.RELEASE_WITHOUT_ENTRY: (
        "A worker that never entered the critical section runs the same {command} as one that "
        "leaves it, which may admit another worker too early."
    ),
    Reason.VIOLATED_WITH_LONGER_PAUSE: (
        "With a longer pause, the invariant is violated by {schedule}."
    ),
    Reason.VIOLATED_WITH_EXTRA_WORKER: (
        "With one more worker, the invariant is violated by {schedule}."
    ),
}
_FIX_ERROR = "Fix this error in the program or its initial data, and run the check again."
_REACH_CODE = "Check that the initial data lets the workers reach the code that you want to test."
#: The next step in a report, if a doubt has no options to suggest and no hint.
_USUAL_STEPS = {
    Reason.SIMULATION_ERROR: "Fix the problem above, at least for this check, and run it again.",
    Reason.REAL_CLOCK: "Run the check with virtual time; see docs/limits.md#platforms.",
    Reason.WORKER_ALWAYS_FAILS: _FIX_ERROR,
    Reason.SECTION_ALWAYS_FAILS: _FIX_ERROR,
    Reason.WORKERS_FAIL_ALONE: _FIX_ERROR,
    Reason.NO_WORK_COMPLETED: _REACH_CODE,
    Reason.SWALLOWED_FAILURE: "Retry the work after that error.",
    Reason.UNEXPLAINED_STOP: "Retry its work or, if it may be dropped, check a query instead.",
    Reason.OUTCOME_DIFFERS: (
        "If it is harmless, check the invariant serializable, which compares only the data."
    ),
    Reason.KEY_OPERATION_MISSING: "Check that the invariant's key pattern matches your keys.",
    Reason.EVENT_MISSING: "Report that event at the place in your code where it happens.",
    Reason.NO_FAILURE: "Inject a failure, such as a crash, or make a worker raise an error.",
    Reason.SECTION_EMPTY: "Put the work between the start and the end of the critical section.",
    Reason.TOO_FEW_CONTENDERS: "Add a worker that reaches the critical section.",
}
#: The placeholders receive the options in `retry_with`, and then the one in `_OPPOSITES`.
_ADVICE = {
    Reason.EMPTY_WHEN_REFUSED: "If your clients expect an empty answer, add {}.",
    Reason.SHARED_FILE: "If a file cannot affect any worker, exclude it: {}.",
    Reason.BOOKKEEPING_DIFFERS: (
        "If your application relies on this data, fix the race. Only if your application is "
        "correct whatever it contains, add {} and run it again. Ignoring this data also hides any "
        "bug in it, such as a stale cache entry or a lost job, and lets the jobs of an ignored "
        "queue run in any order."
    ),
    Reason.JOB_ORDER_DIFFERS: (
        "If the jobs may run in any order, add {} and run it again. That also hides a job that "
        "is dropped from the queue or left in it."
    ),
    Reason.OUTPUT_DIFFERS: (
        "If the output is the result, add {} to see the steps of this race. If it is only a log, "
        "add {}."
    ),
    Reason.REFUSAL_RECORDED: (
        "If that write is part of the work, move it under the lock. If it only records the "
        "attempt, add {}."
    ),
    Reason.FORMATTED_TIME: (
        "If only a time differs, store it as a Unix time or in ISO 8601, or add {}."
    ),
    Reason.ITEM_RETURNED: (
        "If that requeues its job, add {}. That also hides a job that is dropped from the queue."
    ),
    Reason.JOB_ALTERED: (
        "If the change is intended, such as a count of attempts, add {}. That also hides a job "
        "that is dropped from the queue."
    ),
    Reason.STORED_DURATION: "If it only records a duration, add {}.",
    Reason.LOG_OR_WORK: (
        "If that write is the work, make it only under the lock, and only if it is still needed. "
        "If it is a log, add {}."
    ),
    Reason.ORDER_UNKNOWN: "If it does, add {}. If the workers are independent, add {}.",
    Reason.START_TOO_LATE: "Set the time at which your program should run, such as {}.",
    Reason.WORK_NOT_DUE: (
        "Make that work due in the initial data. If its dates are fixed, and not computed as "
        "with NOW(), you can set the start time instead: {}."
    ),
    Reason.UNSIMULATED_RESOURCE: "If one of them is its database, give it a private copy with {}",
    Reason.NO_CRASH: "To try a crash, add {}.",
    Reason.TIME_NEVER_PASSED: "Specify a time that the clock can advance to: {} (ms).",
    Reason.LEASE_NEVER_EXPIRED: "Add a pause: {}.",
    Reason.LATE_REPLY_TRUSTED: "Allow a late reply: {}.",
    Reason.RELEASED_WHILE_OCCUPIED: "Try one more worker: {}.",
    Reason.RELEASE_WITHOUT_ENTRY: "Try one more worker: {}.",
    Reason.VIOLATED_WITH_LONGER_PAUSE: "Add pauses: {}.",
    Reason.VIOLATED_WITH_EXTRA_WORKER: "Try one more worker: {}.",
}
