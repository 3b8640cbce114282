"""The default report of a failure, which fits a screen.

It has the damage, the cause, the few steps behind it, the fix, and the command that shows the rest.
The steps get the lines that the other parts leave. If they need more, a line number replaces the
code of each step, then steps are cut to one line, and then the least important ones are left out. A
step that the text refers to always stays, even if the report then grows beyond its limit.
"""

import os
import re
from collections import Counter
from collections.abc import Iterator, Sequence, Set
from dataclasses import dataclass

from locklab.command.replay_line import variables_in
from locklab.command.report.content import Failure, Report
from locklab.command.report.locks import locks_in
from locklab.command.report.races import Operation, operations
from locklab.command.report.ranking import has_event, ranked_steps
from locklab.command.report.shortening import clipped
from locklab.command.report.step_summary import shows_error, summarize
from locklab.command.report.terminal import Style, source_line, step_label, step_lines, title_lines
from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import IDLE_END, RETURNED, Ended
from locklab.engine.model.formatting import shortened
from locklab.engine.model.redaction import without_secrets
from locklab.engine.model.trace import Step, end_note
from locklab.web.responses.response import response_in

_MAX_LINES, _MAX_LINES_WITH_LOCK = 20, 25
#: The steps get this many lines even if the text leaves fewer, as on a narrow terminal.
_MIN_STEP_LINES = 6
_STEP_REFERENCE = re.compile(r"\bsteps? (\d+)(?: and (\d+))?")


def as_brief_text(report: Report, failure: Failure, style: Style, is_final: bool = True) -> str:
    """Only the final report has the fix and the commands, because source lines can change them."""
    details = [each for each in [*report.facts, *report.notes] if each not in report.routine]
    head = title_lines(report, style)
    head += (style.labelled(style.fill(line)) for line in failure.causes)
    head += (style.labelled(style.fit(line)) for line in details)
    tail = [style.labelled(style.fill(line)) for line in failure.remedies] if is_final else []
    if is_final:
        tail += (style.labelled(style.fill(line)) for line in failure.diagnosis.alternative)
        if failure.other_mistake:
            tail += style.labelled(style.fill(failure.lock_caption)), failure.lock_command
        tail += style.labelled(_replay_caption(failure.trace.call)), failure.trace.call
    has_lock = failure.diagnosis.lock or failure.diagnosis.cause or locks_in(failure.trace)
    limit = _MAX_LINES_WITH_LOCK if has_lock else _MAX_LINES
    room = limit - _height([*head, "", "", *tail])
    references = _STEP_REFERENCE.findall(" ".join([report.title, *failure.summary, *details]))
    cited = {int(number) for pair in references for number in pair if number}
    try:
        steps = _fitted_steps(failure, cited, style, max(room, _MIN_STEP_LINES))
    except Exception:  # As in `Failure.of`, an analysis that fails must not cost the verdict.
        steps = list(step_lines(failure.excerpt, style, all_steps=False))
    return "\n\n".join("\n".join(section) for section in (head, steps, tail) if section)


def _replay_caption(command: str) -> str:
    """Say which variables the command needs.

    >>> _replay_caption('locklab explore key="${KEY:?}"')
    'Replay it (set KEY to the secret that it replaces; add --trace to see every step):'
    """
    names = variables_in(command)
    secrets = "secret that it replaces" if len(names) == 1 else "secrets that they replace"
    first = f"set {', '.join(names)} to the {secrets}; " if names else ""
    return f"Replay it ({first}add --trace to see every step):"


def _height(lines: Sequence[str]) -> int:
    return sum(line.count("\n") + 1 for line in lines)


def _fitted_steps(failure: Failure, cited: Set[int], style: Style, room: int) -> list[str]:
    accesses = operations(failure.trace)
    kept, optional = ranked_steps(failure.trace, failure.diagnosis, accesses, cited)
    del optional[max(room - len(kept), 0) :]  # Each takes at least a line.
    while True:
        steps = sorted([*kept, *optional], key=lambda step: step.number)
        table = _Table(failure, steps, accesses, style)
        shorter = map(table.with_line_numbers, range(len(steps), -1, -1))
        for layout in (table.with_code(), *shorter):
            if _height(lines := list(layout)) <= room:
                return lines
        if not optional:
            return lines
        optional.pop()


@dataclass(frozen=True)
class _Table:
    """The layouts of the steps to be shown."""

    failure: Failure
    steps: Sequence[Step]
    accesses: list[Operation]
    style: Style

    def with_code(self) -> Iterator[str]:
        for step in self.steps:
            yield self._row(step, may_wrap=True)
            indent = self._indent(step)
            for location, code in self.failure.excerpt.source_lines(step):
                room = self.style.columns - len(f"{indent}{location}  ")
                shown = clipped(without_secrets(code), room)  # Half a secret is not recognized.
                yield source_line(location, shown, self.style, indent)
            yield from self._notes(step, are_all=True)

    def with_line_numbers(self, wrapped: int) -> Iterator[str]:
        """Only the first `wrapped` steps may take a second line."""
        sources = {step.number: self.failure.excerpt.main_source(step) for step in self.steps}
        shown = list(filter(None, sources.values()))
        # In a tie, the later file wins, because the first reads are often a middleware's.
        files = Counter(each.file for each in reversed(shown) if not each.is_library)
        main_file = max(files, key=files.__getitem__, default="")
        digits = max((len(str(each.line)) for each in shown if each.file == main_file), default=0)
        if main_file:
            yield self.style.fill(f"In {main_file}:")
        for index, step in enumerate(self.steps):
            source, prefix, suffix = sources[step.number], "", ""
            if source and source.file == main_file:
                prefix = f":{source.line}"
            elif source and (index < wrapped or not source.is_library):
                suffix = f" ({os.path.basename(source.file)}:{source.line})"
            yield self._row(step, index < wrapped, prefix.ljust(digits and digits + 3), suffix)
            yield from self._notes(step, are_all=False)

    def _row(self, step: Step, may_wrap: bool, prefix: str = "", suffix: str = "") -> str:
        label, painted = step_label(step, self.failure.trace, self.style)
        indent = " " * len(label + prefix)
        width = self.style.columns - len(indent)
        if may_wrap or shows_error(step):
            width = width * 7 // 4  # Wrapping at spaces wastes some of each line.
        text = summarize(step, self.accesses, width - len(suffix)) + suffix
        return painted + self.style.fill(text, label + prefix, indent + "  ").removeprefix(label)

    def _indent(self, step: Step) -> str:
        return " " * len(step_label(step, self.failure.trace, self.style)[0])

    def _notes(self, step: Step, are_all: bool) -> Iterator[str]:
        """An ordinary end is left out, and the notes of a pause are in its row."""
        ends = {end_note(t.worker, t.ended): t.ended for t in step.transition.turns if t.ended}
        ordinary = {note for note, ended in ends.items() if _is_ordinary(ended)}
        indent = self._indent(step)
        for note in step.notes if step.move.kind != moves.TIME else ():
            if note not in ordinary and (are_all or has_event(step) or note in ends):
                text = shortened(without_secrets(note), (self.style.columns - len(indent)) * 7 // 4)
                yield self.style.fill(text, indent, indent + "  ")


def _is_ordinary(ended: Ended) -> bool:
    """The report's first lines show the responses."""
    has_no_news = ended.value is None or response_in(ended) is not None
    return ended == IDLE_END or (ended.how == RETURNED and has_no_news)
