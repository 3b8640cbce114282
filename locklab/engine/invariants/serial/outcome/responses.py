"""Notice when printed output or a log looks like a result that no serial run gives.

A script may print its result, but programs also print logs, so output cannot simply be compared.
The serial runs show which lines matter. A line is *telling* if a worker prints it in some serial
runs and not in others. Take a single-use code:

    run               A prints                   B prints
    serial, A and B   started, logged in         started, already used
    serial, B and A   started, already used      started, logged in
    a schedule        started, logged in         started, retrying, logged in

"started" is in every serial run and "retrying" is in none, so neither is telling. By its telling
lines, A fits only the first serial run, and B only the second. No run fits both, which is a doubt.
A worker that fits no serial run is left out, because workers may divide a batch between them.

The same rule applies to each file that the workers append to, such as the log of a development
mailer. A log also records attempts, so it excuses a worker that logs "attempting" and is then
refused, and the lines about a cache lookup are left out. An email is never a mere attempt, so
emails are also counted, whether they are printed or logged. This covers the extra emails
that `duplicate_emails` does not prove wrong.

The answers to requests are compared by `AnswerChecks`.

Known gap: a line that only a race produces, such as "balance is negative", is in no serial run, so
it is ignored.
"""

import re
from collections import Counter
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence, Set
from typing import NamedTuple

from locklab.engine.invariants.serial.serializability import SerialResult
from locklab.engine.model.answer import answer_in
from locklab.engine.model.commands import Ended
from locklab.engine.model.emails import parse_emails
from locklab.engine.model.log import CAPTURED_EMAILS, SERVER_OUTPUT, Log
from locklab.engine.model.option_names import option
from locklab.engine.model.verdict import Doubt, Reason

#: How each worker ended, in one schedule or serial run.
Endings = Mapping[str, Ended]
_QUOTED_LENGTH = 100
_NUMBER = re.compile(r"\d+")


class _Line(NamedTuple):
    """A line's text, and which occurrence of that text it is."""

    text: str
    occurrence: int = 1


class _Printed:
    """Reads what a worker has printed."""

    verb = "prints"

    def lines(self, ended: Ended) -> list[_Line]:
        return [_Line(text) for text in ended.printed]

    def only_tried(self, ended: Ended, serial: Ended, telling: Set[_Line]) -> bool:
        return False


class _Logged(NamedTuple):
    """Reads what a worker has appended to one file."""

    file: str
    left_out: Container[str]
    masks_numbers: bool
    verb: str = "logs"

    def lines(self, ended: Ended) -> list[_Line]:
        """Repeated lines count, so workers may divide a batch and log the same for each item."""
        counts = Counter[str]()
        lines = []
        for line in _log(ended).lines:
            if line.file == self.file and line.text not in self.left_out:
                text = _NUMBER.sub("#", line.text) if self.masks_numbers else line.text
                counts[text] += 1
                lines.append(_Line(text, counts[text]))
        return lines

    def only_tried(self, ended: Ended, serial: Ended, telling: Set[_Line]) -> bool:
        """Whether a worker logs the `telling` lines of a `serial` run, but only made an attempt.

        It must have met a further refusal, which followed those lines or changed how it ended.
        """
        log = _log(ended)
        usual = dict(_log(serial).refusals)
        positions = [position for request, position in log.refusals if request not in usual]
        if not positions or not telling:
            return False
        before_refusal = _without_numbers(line.text for line in log.lines[: max(positions)])
        if before_refusal & _without_numbers(line.text for line in telling):
            return True
        ours, theirs = answer_in(ended), answer_in(serial)
        return not ours.resembles(theirs) if ours and theirs else ended != serial


class _Fit(NamedTuple):
    """The indexes of the serial runs that have a worker's telling lines, and a quote of those."""

    runs: set[int]
    quote: str


def find_impossible_responses(
    results: Sequence[SerialResult], endings: Endings, excused: Container[str]
) -> Doubt | None:
    """Compare what the workers in `endings` printed and logged with the serial runs of all workers.

    An `excused` worker gave up, so its output matters only if it claims to have done the work.
    """
    serial = [{run.worker: run.ended for run in each.runs} for each in results]
    if quotes := _contradiction(_Printed(), serial, endings, excused):
        return Doubt(Reason.OUTPUT_DIFFERS, {"responses": quotes}, retry_with={"output": "compare"})
    for log in _logs_in(serial):
        if quotes := _contradiction(log, serial, endings, excused):
            return Doubt(Reason.OUTPUT_DIFFERS, {"responses": quotes}, hint=_advice(log.file))
    return _more_emails(serial, endings)


def _logs_in(serial: Sequence[Endings]) -> Iterator[_Logged]:
    logs = [_log(ended) for run in serial for ended in run.values()]
    lines = {line for log in logs for line in log.lines}
    caches = {target for log in logs for target in log.fills}
    about_work = {line.text for line in lines if line.lookup not in caches}
    about_caches = {line.text for line in lines} - about_work
    for file in sorted({line.file for line in lines}):
        yield _Logged(file, about_caches, masks_numbers=False)
        # An ID that no serial run logs must not hide the rest of its line.
        yield _Logged(file, about_caches, masks_numbers=True)


def _contradiction(
    source: _Printed | _Logged, serial: Sequence[Endings], endings: Endings, excused: Container[str]
) -> str:
    """Quote the workers' telling lines if no serial run has them all, and otherwise return ""."""
    possible = set(range(len(serial)))
    quotes = []
    for worker, ended in sorted(endings.items()):
        if fit := _fit(source, serial, worker, ended, worker in excused):
            possible &= fit.runs
            quotes.append(f"worker {worker} {source.verb} {fit.quote}")
    return "" if possible else " and ".join(quotes)


def _fit(
    source: _Printed | _Logged,
    serial: Sequence[Endings],
    worker: str,
    ended: Ended,
    is_excused: bool,
) -> _Fit | None:
    """Find the serial runs that a worker's lines point to. Return None if they prove nothing."""
    lines = source.lines(ended)
    serial_lines = [set(source.lines(run[worker])) for run in serial]
    known = set[_Line]().union(*serial_lines)
    telling = known - known.intersection(*serial_lines)
    shown = telling.intersection(lines)
    runs = {index for index, each in enumerate(serial_lines) if each & telling == shown}
    if not telling or not runs:
        return None
    if not shown and not known.issuperset(lines):  # It has a message of its own, such as "busy".
        return None
    first_workers = {next(iter(serial[index])) for index in runs}
    claims_success = shown and worker in first_workers
    if is_excused and not claims_success:
        return None
    if all(source.only_tried(ended, serial[index][worker], shown) for index in runs):
        return None
    if not shown:
        return _Fit(runs, f"no {_quoted(min(telling).text)}")
    return _Fit(runs, _quoted(" / ".join(line.text for line in lines if line in shown)))


def _more_emails(serial: Sequence[Endings], endings: Endings) -> Doubt | None:
    """Count the emails, since neither a refusal nor a retry takes one back."""
    for file, actual in Counter(_email_files(endings)).items():
        most = max((Counter(_email_files(run))[file] for run in serial), default=actual)
        if actual > most:
            verb = "print" if file is None else "log"
            difference = (
                f"the number of emails that the workers {verb} is {actual}, but would be at most "
                f"{most} if they ran one at a time"
            )
            return Doubt(Reason.OUTCOME_DIFFERS, {"difference": difference}, hint=_advice(file))
    return None


def _email_files(endings: Endings) -> Iterator[str | None]:
    """Yield the file of each email. None stands for the printed output."""
    for ended in endings.values():
        texts: dict[str | None, list[str]] = {None: list(ended.printed)}
        for line in _log(ended).lines:
            texts.setdefault(line.file, []).append(line.text)
        for file, lines in texts.items():
            yield from (file for _ in parse_emails(lines, file))


def _advice(file: str | None) -> str:
    if file == CAPTURED_EMAILS:
        return (
            "Lock Lab has captured the program's emails as a log. Fix the race that repeats, loses "
            f"or changes one. If that is harmless, add {option('ignore_files', repr(file))}."
        )
    if file is None:
        place, switch = "the program's output", option("output", '"ignore"')
    elif file == SERVER_OUTPUT:
        place, switch = "the server's output", option("output", '"ignore"')
        switch += ", which also ignores the responses except for their status"
    else:
        place, switch = file, option("ignore_files", repr(file))
    return (
        f"Look at what writes these lines to {place}. If they stand for an action, such as an "
        f"email, fix the race that repeats or loses it. If they are harmless, add {switch}."
    )


def _log(ended: Ended) -> Log:
    return ended.log or Log()


def _without_numbers(texts: Iterable[str]) -> set[str]:
    return {_NUMBER.sub("#", text) for text in texts}


def _quoted(text: str) -> str:
    return f'"{text}"' if len(text) <= _QUOTED_LENGTH else f'"{text[:_QUOTED_LENGTH]}..."'
