"""Grade an answer by running it, and explain the result to the learner."""

import contextlib
import inspect
import re
import threading
from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from lockcourse.exercises import code_errors, mark_html, source_lines
from lockcourse.search_limits import (
    OUT_OF_TIME,
    SECONDS_MAX,
    limited,
    ran_out_of_time,
    why_undecided,
)
from locklab.drawing.embedding import picture
from locklab.engine.explore import explore
from locklab.engine.invariants.builtin import Invariant
from locklab.engine.invariants.vacuity import REMOVED
from locklab.engine.model.commands import RAISED, RETURNED
from locklab.engine.model.errors import LabkitError, NotModelled
from locklab.engine.model.external import external_programs
from locklab.engine.model.formatting import fill
from locklab.engine.model.trace import Trace
from locklab.engine.model.transitions import Transition
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.program import Program
from locklab.engine.replay import simulate
from locklab.engine.report import HOLDS, Exploration
from locklab.engine.result_html import FAILED, INCONCLUSIVE, PASSED, Status, aside, result_html
from locklab.engine.runtime import interrupts
from locklab.stores.sql_commands import verb_of

#: SQLite's error while another connection is writing. It does not indicate a bug in the answer.
BUSY = "database is locked"
#: Search limits, ample for a worker that acquires a lock once.
LIMITS: dict[str, Any] = {"moves_max": 60, "seconds_max": SECONDS_MAX}
#: Hints for an undecided search, by reason.
_UNDECIDED_HINTS = {
    Reason.NO_DATA_CHANGED: "Your function does not change any data.",
    Reason.SECTION_NOT_ENTERED: (
        'Your function never reaches the block "with me.critical_section():". Do the work inside '
        "that block."
    ),
}
#: The reasons for an undecided search that are limits of the checker, not mistakes in the answer.
_CHECKER_LIMITS = {
    Reason.SIMULATION_ERROR,
    Reason.UNSIMULATED_RESOURCE,
    Reason.SHARED_FILE,
    Reason.UNSIMULATED_SQL,
    Reason.REAL_CLOCK,
    Reason.CLIENT_LIST,
    Reason.PARALLEL_READS,
    Reason.OPAQUE_VALUE,
}
#: What the engine adds to an error about each PHP process. The learner never started one.
_PHP_PROCESS = re.compile(
    r'Worker \w+, php .*?, is about to run ".*?"\. | It has printed nothing\.'
    r"| Its last lines:(\n    .*)+"
)
#: The maximum length of a run that is shown only for what it prints.
_EXAMPLE_STEPS = 16
#: What an answer printed is folded if it has more lines than this.
_UNFOLDED_OUTPUT_LINES = 6
_SOLVED = PASSED._replace(word="Solved")
_NOT_SOLVED = FAILED._replace(word="Not solved yet")
_UNDECIDED = INCONCLUSIVE._replace(word="Undecided")


@dataclass(frozen=True)
class Mark:
    """The result of grading one answer.

    Attributes:
        sentence: the feedback, which may have several lines.
        trace: the learner's own schedule, or a counterexample to the learner's code.
        source: a preformatted listing of the lines of the answer that ran the trace's steps.
        undecided: whether the checker could neither confirm nor refute the answer.
        excerpt: a preformatted listing of the lines at which an error occurred.
        output: what the answer printed, unless the trace has it.
        graded: a sentence that names what was graded, such as the file and the database.
        is_about_file: whether a file was graded. Then `graded` comes first, or the verdict would
            seem to be about the code in the cell.
        php: the content of the PHP file that was graded, because the cell shows only Python.
        explains_errors: whether the sentence describes an unusual situation, without which an
            error in the code would make no sense to the learner.
        blamed: the number and the label of the step to mark, if the timeline finds none itself.
    """

    solved: bool
    sentence: str
    trace: Trace | None = None
    source: str = ""
    undecided: bool = False
    excerpt: str = ""
    output: str = ""
    graded: str = ""
    php: str = ""
    explains_errors: bool = False
    blamed: tuple[int, str] | None = None
    is_about_file: bool = False

    def __post_init__(self) -> None:
        interrupts.raise_if_cell_interrupted()  # an incomplete search must not lead to a mark

    @property
    def _status(self) -> Status:
        if self.undecided:
            return _UNDECIDED
        return _SOLVED if self.solved else _NOT_SOLVED

    def led_by(self, error: code_errors.CodeError) -> Mark:
        """Start with an error in the code, and keep the rest only if the schedule may matter."""
        trace = self.trace
        stands_alone = trace is None or error.in_lua or code_errors.is_sequential(trace)
        if stands_alone and not self.explains_errors:
            output = self.output or (trace.output if trace else "")
            return Mark(False, error.sentence, excerpt=error.excerpt, output=output)
        return replace(self, sentence=f"{error.sentence}\n{self.sentence}", excerpt=error.excerpt)

    def __repr__(self) -> str:
        prose = f"{self._status.word}. {self.sentence}\n{self.graded}".split("\n")
        parts = [*map(fill, prose), self.excerpt, self._trace_text(), self.source, self.output]
        return "\n".join(filter(None, parts))

    def _repr_html_(self) -> str:
        heading = mark_html.file_heading(self.graded) if self.is_about_file else ""
        parts = ["" if heading else aside(self.graded), mark_html.listing(self.excerpt)]
        output, has_timeline = self.output, False
        if self.trace is not None and self.trace.steps and not self.solved:
            output, has_timeline = output or self.trace.output, True
            parts.append(picture(self.trace, self.blamed))
            parts.append(mark_html.fold("Lines of your code", self.source))
        elif not self.excerpt:
            parts.append(mark_html.listing(self.source))
        is_short = output.count("\n") < _UNFOLDED_OUTPUT_LINES
        parts.append(mark_html.fold("Output", output, is_open=is_short))
        parts.append(mark_html.graded_php(self.php))
        return heading + result_html(
            self._status,
            self.sentence,
            trace=self._trace_text(),
            folded=has_timeline,
            evidence="".join(parts),
        )

    def _trace_text(self) -> str:
        """The trace, without the violation if the feedback already states it."""
        trace = self.trace
        if trace is None:
            return ""
        if not trace.steps and not trace.about_to:
            return trace.output
        if trace.broken is None or trace.broken not in self.sentence:
            return str(trace)
        if trace.broken_at == len(trace.steps):
            return trace.steps_text
        return f"{trace.steps_text}\nInvariant violated at step {trace.broken_at}."


def undecided_mark(reason: str) -> Mark:
    """Return the mark for an answer that may be correct, but that the checker cannot judge."""
    reason = _PHP_PROCESS.sub("", reason)
    sentence = f"The checker cannot tell whether your answer is correct.\n{reason}"
    return Mark(False, sentence, undecided=True)


def with_alternative(mark: Mark, alternative: str) -> Mark:
    """If the answer made the mark undecided, add what the checker can judge instead."""
    if not mark.undecided or OUT_OF_TIME in mark.sentence:
        return mark
    return replace(mark, sentence=f"{mark.sentence}\n{alternative}")


def mark_for_error(error: LabkitError) -> Mark:
    """Return the mark for an error that stopped the search."""
    return undecided_mark(str(error)) if isinstance(error, NotModelled) else Mark(False, str(error))


def mark_for_non_function(answer: object) -> Mark | None:
    """Refuse anything but a function, in an exercise that has no PHP form."""
    if callable(answer):
        return None
    return Mark(False, "This exercise has no PHP form. Pass a Python function, without calling it.")


def mark_for_mutex(function: Any) -> Mark | None:
    """Refuse a function that names a `threading.Lock`, because the search would hang on it.

    All workers share one thread, so a worker that waits for such a lock also blocks its holder.
    """
    if not inspect.isfunction(function):
        return None
    variables = inspect.getclosurevars(function)
    for name, value in {**variables.globals, **variables.nonlocals}.items():
        if isinstance(value, type(threading.Lock())):
            return Mark(
                False,
                f"Your function uses {name}, a threading.Lock. It protects only one process, but "
                "in production each worker is a separate process. Remove it, and let the database "
                "protect the data.",
            )
    return None


@dataclass(frozen=True)
class Criterion:
    """One requirement that a fix must meet.

    Attributes:
        feedback: the feedback if it is not met, shown before the failing schedule.
        bounds: the arguments for `explore`: check, setup, pauses, faults, workers.
        unbounded_retry_feedback: replaces the default advice to limit the retries.
    """

    feedback: str
    bounds: dict[str, Any]
    unbounded_retry_feedback: str = ""

    def explore(self, worker: Any) -> Exploration:
        """Check every schedule of the worker within the bounds."""
        with interrupts.propagating():
            result = limited(explore, worker, **{**LIMITS, **self.bounds})
        doubt = next((each for each in result.found_doubts if each not in result.gaps), None)
        if doubt and doubt.reason is Reason.LEASE_OUTLASTED and doubt.schedule:
            # That schedule needs a late start, for which a grader has a criterion of its own.
            return _without(doubt, result)
        # A correct answer may expect a duplicate key, and the learner cannot accept a risk. If a
        # slip keeps the answer from doing its work, the grader's own invariants notice that.
        slip = next((each for each in result.doubts if each.reason is Reason.POSSIBLE_SLIP), None)
        return _without(slip, result) if slip else result

    def failure(self, exploration: Exploration) -> Mark | None:
        """Return a failing mark, or None if the exploration meets the criterion."""
        if error := _error_in_normal_run(exploration).rstrip("."):
            return Mark(
                False, f"In a normal run, with no failures injected, your function raised {error}."
            )
        if (failure := exploration.counterexample) is not None:
            if not failure.schedule:
                return Mark(False, f"{self.feedback}\nBefore any command runs, {failure.reason}.")
            legend = f" ({failure.schedule.legend})" if failure.schedule.legend else ""
            evidence = f'Failing schedule "{failure.schedule}"{legend}: {failure.reason}.'
            return Mark(False, f"{self.feedback}\n{evidence}", failure.trace)
        if exploration.verdict != HOLDS:
            endless = self.unbounded_retry_feedback if exploration.cut else ""
            doubt = exploration.cause
            hint = _hint_for(doubt) if doubt else None
            explanation = why_undecided(exploration, advice=False)
            is_checker_limit = doubt.reason in _CHECKER_LIMITS if doubt else not endless
            if is_checker_limit or ran_out_of_time(exploration):
                return undecided_mark(explanation)
            if doubt and doubt.schedule is not None:
                explanation = f"{self.feedback}\n{explanation}"
            return Mark(False, endless or hint or explanation)
        return None


class ErrorsAreRetried(Criterion):
    """Accepts an exception without an injected fault, such as a deadlock or a duplicate key."""

    def failure(self, exploration: Exploration) -> Mark | None:
        return super().failure(replace(exploration, raised=Counter()))


def _without(doubt: Doubt, result: Exploration) -> Exploration:
    return replace(result, found_doubts=tuple(e for e in result.found_doubts if e != doubt))


def _error_in_normal_run(exploration: Exploration) -> str:
    """Return the first exception that a worker raised although nothing was injected, or ""."""
    if exploration.bounds.pauses or any(exploration.bounds.faults.values()):
        return ""
    return next((reason for reason in exploration.raised if BUSY not in reason), "")


def _with_evidence(mark: Mark, criterion: Criterion, worker: Any, exploration: Exploration) -> Mark:
    """Add what helps to debug an answer: a trace with its output, and its source lines."""
    option = criterion.bounds.get
    workers, setup = option("workers"), option("setup")
    lag, evict, deadline = option("lag", 1), option("evict"), option("deadline")
    program = Program(worker, workers, setup, None, lag=lag, evict=evict, deadline=deadline)
    mentioned = [error for error in exploration.raised if error.rstrip(".") in mark.sentence]
    mark = replace(mark, sentence=code_errors.readable(mark.sentence))
    # The mark stands even if the answer cannot be run again, as when it is not deterministic.
    with contextlib.suppress(LabkitError):
        if mark.trace is None and mentioned:
            trace = _steps_until(partial(_raises, mentioned[0]), criterion, worker)
            mark = replace(mark, trace=trace)
        doubt = exploration.cause
        if mark.trace is None and doubt and doubt.reason is Reason.COMMAND_REJECTED:
            mark = replace(mark, trace=_steps_until(_is_rejected, criterion, worker))
        if external_programs(program.functions):
            return mark  # `php_feedback` does the rest for PHP
        if mark.trace is None and exploration.printed:
            example = simulate(worker, workers=workers, setup=setup, moves_max=_EXAMPLE_STEPS)
            mark = replace(mark, trace=example)
        if (trace := mark.trace) is not None and not mark.solved:
            origins = source_lines.of_trace(program, trace)
            error = code_errors.rejected_command(trace, origins)
            error = error or code_errors.python_error(trace, origins)
            mark = mark.led_by(error) if error else mark
            return with_origins(mark, origins)
    return mark


def with_origins(mark: Mark, origins: source_lines.Origins) -> Mark:
    """Add the lines behind the trace. An exception that the sentence names is shown first."""
    if mark.trace is None:
        return mark
    named = {
        origins.exceptions[worker]: [f"raised {type(error).__name__}"]
        for worker, error in source_lines.raised_in(mark.trace).items()
        if worker in origins.exceptions and type(error).__name__ in mark.sentence
    }
    excerpt = mark.excerpt or source_lines.listing(named)
    return replace(mark, excerpt=excerpt, source=origins.listing(mark.trace))


def _raises(error: str, transition: Transition) -> bool:
    outcomes = (turn.ended for turn in transition.turns if turn.ended)
    return any(outcome.how == RAISED and outcome.reason == error for outcome in outcomes)


def _is_rejected(transition: Transition) -> bool:
    return bool(transition.command and code_errors.rejection(transition.command, transition.reply))


def _steps_until(
    fails: Callable[[Transition], bool], criterion: Criterion, worker: Any
) -> Trace | None:
    """Find a shortest schedule whose last step fails."""

    def observe(invariant: Invariant, memory: Any, transition: Transition) -> Any:
        return memory, "a step failed" if fails(transition) else None

    bounds = criterion.bounds | {"check": Invariant("No step fails", observe), "counting_s": 0}
    failure = Criterion("", bounds).explore(worker).counterexample
    # This is not an invariant of the exercise, so the trace does not present it as one.
    return replace(failure.trace, broken=None, broken_at=None, rule=None) if failure else None


def _hint_for(doubt: Doubt) -> str | None:
    """Explain an undecided search in terms of the learner's function, if possible."""
    if doubt.reason is Reason.KEY_OPERATION_MISSING and doubt.details["operation"] == REMOVED:
        return "Your function never releases its lock."
    return _UNDECIDED_HINTS.get(doubt.reason)


def mark_fix(worker: Any, criteria: Iterable[Criterion], praise: str) -> Mark:
    """Grade a fixed worker, reporting the first criterion that it does not meet.

    Args:
        praise: the feedback on success. It should describe what the criteria have shown rather
            than one implementation, because there are many correct answers.
    """
    count = 0
    printing: tuple[Criterion, Exploration] | None = None
    for criterion in criteria:
        try:
            exploration = criterion.explore(worker)
        except LabkitError as error:
            return mark_for_error(error)
        missed = criterion.failure(exploration)
        if missed is not None:
            return _with_evidence(missed, criterion, worker, exploration)
        if exploration.printed and not printing:
            printing = criterion, exploration
        count += exploration.schedules
    schedules = "the only possible schedule" if count == 1 else f"all {count:,} schedules"
    mark = Mark(True, f"{praise} The invariant holds in {schedules}.")
    return _with_evidence(mark, printing[0], worker, printing[1]) if printing else mark


def _track_open_transactions(
    invariant: Invariant, begun: frozenset[str], transition: Transition
) -> Any:
    worker, command = transition.move.worker or "", transition.command
    if command is not None and not (transition.reply or b"-").startswith(b"-"):
        verb = verb_of(str(command))
        begun = begun | {worker} if verb in ("BEGIN", "START") else begun
        begun = begun - {worker} if verb in ("COMMIT", "END", "ROLLBACK") else begun
    for turn in transition.turns:
        if turn.ended and turn.ended.how == RETURNED and turn.worker in begun:
            return begun, f"{turn.worker} returned with its transaction still open"
    return begun, None


ends_its_transaction = Invariant(
    "Every transaction is committed or rolled back", _track_open_transactions
)
#: The simulator rolls back when a worker ends, but a persistent connection would not.
LEFT_OPEN = (
    "A worker leaves its transaction open. On a persistent connection, it would keep its locks "
    "and block other writers."
)
