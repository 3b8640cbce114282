"""Notice when printed output or a log looks like a result that no serial run gives.

A controller's response is its only result, but programs also print logs, so output cannot simply
be compared. The serial runs show which lines matter: those that a worker prints in some serial
runs and not in others. Take a single-use code:

    serial run A, B     A prints "logged in"       B prints "already used"
    serial run B, A     A prints "already used"    B prints "logged in"

If both print "logged in" in a schedule, each gives one of its serial responses, but no serial run
has that combination. A line such as "lock busy, retrying" is in no serial run, and is ignored.

The same rule applies to each file that the workers append to, such as the log of a development
mailer. A log also records attempts, so it excuses a worker that logs "attempting" and is then
refused, and the lines about a cache lookup are left out. An email is never a mere attempt.
"""

from __future__ import annotations

import functools
import re
from collections import Counter
from collections.abc import Callable, Container, Iterable, Mapping, Sequence

from locklab.engine.invariants.serial.serializability import SerialResult
from locklab.engine.model.commands import Ended
from locklab.engine.model.log import SERVER_OUTPUT, Log
from locklab.engine.model.option_names import option
from locklab.engine.model.response import response_in
from locklab.engine.model.verdict import Doubt, Reason

#: A line's text, and which occurrence of that text it is.
Line = tuple[str, int]
#: The lines that distinguish one of a worker's serial runs from its others.
Response = frozenset[Line]
#: How each worker ended, in one schedule or serial run.
Endings = Mapping[str, Ended]
_QUOTED_LENGTH = 100
_NUMBER = re.compile(r"\d+")
_EMAIL_HEADER = "Subject: "


def find_impossible_responses(
    results: Sequence[SerialResult], endings: Endings, excused: Container[str]
) -> Doubt | None:
    """Compare what the workers in `endings` printed and logged with the serial runs of all workers.

    An `excused` worker gave up, so its output matters only if it claims to have done the work.
    """
    serial = [{run.worker: run.ended for run in each.runs} for each in results]
    if quotes := _impossible(serial, endings, excused, _printed, "prints"):
        return Doubt(Reason.OUTPUT_DIFFERS, {"responses": quotes}, retry_with={"output": "compare"})
    logs = [ended.log for each in serial for ended in each.values() if ended.log]
    lines = {line for log in logs for line in log.lines}
    caches = {target for log in logs for target in log.fills}
    about_caches = {line.text for line in lines}
    about_caches -= {line.text for line in lines if line.lookup not in caches}
    for file in sorted({line.file for line in lines}):
        for masks_numbers in (False, True):  # an ID that no serial run logs must not hide the rest
            view = functools.partial(_logged, file, about_caches, masks_numbers)
            if quotes := _impossible(serial, endings, excused, view, "logs", _was_refused):
                return Doubt(Reason.OUTPUT_DIFFERS, {"responses": quotes}, hint=_advice(file))
    return _excess_emails(serial, endings)


def _impossible(
    serial: Sequence[Endings],
    endings: Endings,
    excused: Container[str],
    lines_of: Callable[[Ended], Sequence[Line]],
    verb: str,
    only_tried: Callable[[Ended, Ended, Response], bool] = lambda *_: False,
) -> str:
    """Quote the workers' responses if no serial run has them all, and otherwise return ""."""
    fitting, quotes = set(range(len(serial))), []
    for worker, ended in sorted(endings.items()):
        ours, theirs = lines_of(ended), [frozenset(lines_of(each[worker])) for each in serial]
        if not any(theirs):
            continue
        known = frozenset[Line]().union(*theirs)
        telling = known - known.intersection(*theirs)
        response = telling.intersection(ours)
        # Without a telling line, a message that no serial run has is a response of its own.
        is_new = not response and not known.issuperset(ours)
        same = {index for index, lines in enumerate(theirs) if lines & telling == response}
        claims_success = response and any(next(iter(serial[index])) == worker for index in same)
        if not telling or is_new or (worker in excused and not claims_success):
            continue
        if not all(only_tried(ended, serial[index][worker], response) for index in same):
            fitting &= same
            quotes.append(f"worker {worker} {verb} {_quote(ours, response, telling)}")
    return "" if fitting else " and ".join(quotes)


def _printed(ended: Ended) -> list[Line]:
    return [(text, 1) for text in ended.printed]


def _logged(file: str, left_out: Container[str], masks_numbers: bool, ended: Ended) -> list[Line]:
    """Repeated lines count, so that workers may divide a batch and log the same for each item."""
    counts, lines = Counter[str](), []
    for line in (ended.log or Log()).lines:
        if line.file == file and line.text not in left_out:
            text = _NUMBER.sub("#", line.text) if masks_numbers else line.text
            counts[text] += 1
            lines.append((text, counts[text]))
    return lines


def _was_refused(ended: Ended, serial: Ended, response: Response) -> bool:
    """Whether a worker logs the same as in a `serial` run, but only made an attempt.

    It must have met a further refusal, either after those lines or with another ending as a result.
    """
    log, usual = ended.log or Log(), dict((serial.log or Log()).refusals)
    positions = [position for request, position in log.refusals if request not in usual]
    if not positions or not response:
        return False
    earlier = _without_numbers(line.text for line in log.lines[: max(positions)])
    ours, theirs = response_in(ended), response_in(serial)
    ends_alike = ours.resembles(theirs) if ours and theirs else ended == serial
    return not ends_alike or not earlier.isdisjoint(_without_numbers(text for text, _ in response))


def _without_numbers(texts: Iterable[str]) -> set[str]:
    return {_NUMBER.sub("#", text) for text in texts}


def _excess_emails(serial: Sequence[Endings], endings: Endings) -> Doubt | None:
    """Count the emails, since neither a refusal nor a retry takes one back."""

    def count(run: Endings) -> Counter[str]:
        lines = (line for ended in run.values() if ended.log for line in ended.log.lines)
        return Counter(line.file for line in lines if line.text.startswith(_EMAIL_HEADER))

    for file, actual in sorted(count(endings).items()):
        if actual > (most := max((count(each)[file] for each in serial), default=actual)):
            difference = (
                f"the number of emails that the workers log is {actual}, but would be at most "
                f"{most} if they ran one at a time"
            )
            return Doubt(Reason.OUTCOME_DIFFERS, {"difference": difference}, hint=_advice(file))
    return None


def _advice(file: str) -> str:
    if file == SERVER_OUTPUT:
        place, switch = "the server's output", option("output", '"ignore"')
        switch += ", which also ignores the responses except for their status"
    else:
        place, switch = file, option("ignore_files", repr(file))
    return (
        f"The lines are in {place}. If they stand for an action, such as an email, the race "
        f"repeats or loses it. If they are harmless, add {switch}."
    )


def _quote(lines: Sequence[Line], response: Response, telling: Response) -> str:
    text = " / ".join(line[0] for line in lines if line in response) or min(telling)[0]
    shortened = text if len(text) <= _QUOTED_LENGTH else f"{text[:_QUOTED_LENGTH]}..."
    return f'"{shortened}"' if response else f'no "{shortened}"'
