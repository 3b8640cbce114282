"""The code review quiz. The opening round saves its answers; the closing round explains both."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import ipywidgets as widgets

from labkit.database_setting import my_language
from labkit.fold import fold
from labkit.stored_widget import StoredWidget
from lockcourse.bugs.snippets import OPENING, RETIRED, Snippet, closing_round
from lockcourse.exercises.settings import LANGUAGES
from lockcourse.site.quiz import explanation, numbered_code
from locklab.drawing.svg import escape
from locklab.engine.model.writing import write_atomically

#: Maps each title of the opening round to YES or NO, and `_LINES` to the line blamed for each NO.
#: Readers keep this file across upgrades, so it may lack the lines and have retired titles.
FILE = Path("my-review.json")
_LINES = "faulty lines"
YES, NO = "merge it", "do not merge it"

CODE_STYLE = (
    "font-family:monospace;line-height:1.35;white-space:pre-wrap;margin:0;padding:.5em;"
    "background:rgba(128,128,128,.1)"
)


@dataclass(frozen=True)
class Answer:
    """A verdict on one pull request. `line` is None for YES, and if no line was asked for."""

    verdict: str
    line: int | None = None

    def has_right_verdict(self, snippet: Snippet) -> bool:
        return self.verdict == (YES if snippet.safe else NO)

    def is_correct(self, snippet: Snippet) -> bool:
        return self.has_right_verdict(snippet) and self.line in (None, *snippet.faulty_lines)


_Answers = Mapping[Snippet, Answer]


class _Ballot(widgets.VBox):
    """The controls for one pull request. Rejecting it reveals the choice of a line."""

    def __init__(self, snippet: Snippet) -> None:
        self.verdict = widgets.RadioButtons(options=[YES, NO], value=None, layout={"width": "auto"})
        self.line = widgets.Dropdown(
            options=[(f"{number}: {text}", number) for number, text in snippet.statements.items()],
            value=None,
            description="Faulty line",
            layout={"width": "95%", "max_width": "46em", "display": "none"},
        )
        self.verdict.observe(self._ask_for_line, "value")
        super().__init__([self.verdict, self.line])

    @property
    def answer(self) -> Answer | None:
        """The answer, once it is complete."""
        if self.verdict.value == YES:
            return Answer(YES)
        return Answer(NO, self.line.value) if self.verdict.value and self.line.value else None

    def _ask_for_line(self, _: object) -> None:
        self.line.layout.display = "" if self.verdict.value == NO else "none"


def merge_or_not(*, answers: bool = False) -> StoredWidget:
    """Ask whether each of six pull requests is safe to merge, and if not, which line is faulty.

    Args:
        answers: show the closing round, in `my_language()`. It explains both rounds when complete.
    """
    snippets = closing_round(LANGUAGES[my_language()]) if answers else OPENING
    file = FILE.absolute()
    first_attempt = not _load(file)
    status = widgets.HTML()
    ballots = {snippet: _Ballot(snippet) for snippet in snippets}

    def update(_: object) -> None:
        chosen = {snippet: ballot.answer for snippet, ballot in ballots.items() if ballot.answer}
        if len(chosen) < len(snippets):
            message = f"You have answered {len(chosen)} of {len(snippets)}."
            for number, ballot in enumerate(ballots.values(), 1):
                if ballot.verdict.value and not ballot.answer:
                    message += f" Choose the faulty line of pull request {number}."
        elif answers:
            message = _results(chosen, _load(file))
        elif first_attempt:
            message = _save(file, chosen)
        else:
            message = (
                "Chapter 10b will use the answers from your first attempt. To start over, "
                f"delete {FILE} and run this cell again."
            )
        status.value = f'<div role="status" style="line-height:1.5">{message}</div>'

    questions = [question(number, snippet) for number, snippet in enumerate(snippets, 1)]
    controls = []
    for html, ballot in zip(questions, ballots.values(), strict=True):
        ballot.verdict.observe(update, "value")
        ballot.line.observe(update, "value")
        controls += [widgets.HTML(html), ballot]
    return StoredWidget(
        [*controls, status],
        plain=f"Code review quiz: would you merge these {len(snippets)} pull requests?",
        static="".join(questions) + _static_footer(snippets, closing=answers),
    )


def _load(file: Path) -> _Answers:
    """Read the opening answers, ignoring anything missing or damaged."""
    try:
        saved = json.loads(file.read_text("utf-8"))
    except (OSError, ValueError):
        return {}
    if not isinstance(saved, dict):
        return {}
    lines = saved[_LINES] if isinstance(saved.get(_LINES), dict) else {}
    known = {snippet.title: snippet for snippet in OPENING + RETIRED}
    answers = {}
    for title, verdict in saved.items():
        if title in known and verdict in (YES, NO):
            line = lines.get(title)
            has_line = verdict == NO and isinstance(line, int)
            answers[known[title]] = Answer(verdict, line if has_line else None)
    return answers


def _save(file: Path, chosen: _Answers) -> str:
    """Write the opening answers and return a message for the reader."""
    verdicts = {snippet.title: answer.verdict for snippet, answer in chosen.items()}
    lines = {snippet.title: answer.line for snippet, answer in chosen.items() if answer.line}
    try:
        write_atomically(file, json.dumps({**verdicts, _LINES: lines}, indent=1) + "\n")
    except OSError as error:
        return escape(
            f"Could not save your answers to {file}: {error.strerror}. "
            "Write them down to compare them in chapter 10b."
        )
    return "Your answers are saved. In chapter 10b, you will see which were correct, and why."


def question(number: int, snippet: Snippet) -> str:
    """Render a pull request with its requirement and numbered code."""
    return (
        f'<p style="margin:.8em 0 .3em"><b>{number}. {escape(snippet.title)}</b> '
        f"({snippet.language}). {escape(snippet.requirement)}</p>{_code(snippet)}"
    )


def _code(snippet: Snippet) -> str:
    return f'<pre style="{CODE_STYLE}">{numbered_code(snippet)}</pre>'


def _score(chosen: _Answers) -> str:
    return (
        f"{sum(answer.is_correct(snippet) for snippet, answer in chosen.items())} of {len(chosen)}"
    )


def _review(snippet: Snippet, answer: Answer | None) -> str:
    heading = escape(snippet.title)
    if answer is not None:
        correct = answer.is_correct(snippet)
        line = f", because of line {answer.line}" if answer.line else ""
        heading = f"{'✓' if correct else '✗'} {heading}. You said: {answer.verdict}{line}."
        if answer.has_right_verdict(snippet) and not correct:
            heading += " That is the right verdict, but the wrong line."
    # The opening round's code is in another notebook, so repeat it.
    code = _code(snippet) if snippet in OPENING + RETIRED else "<br>"
    return f'<li style="margin-bottom:.8em">{heading}{code}{explanation(snippet)}</li>'


def _answer_key(snippets: Sequence[Snippet], chosen: _Answers) -> str:
    return f"<ol>{''.join(_review(snippet, chosen.get(snippet)) for snippet in snippets)}</ol>"


def _opening_answer_key(saved: _Answers) -> str:
    """Explain the pull requests that the reader answered, and then any that were added since."""
    snippets = list(dict.fromkeys([*saved, *OPENING]))
    return fold("Show the answers to the quiz in chapter 00", _answer_key(snippets, saved))


def _results(chosen: _Answers, saved: _Answers) -> str:
    score = f"You scored {_score(chosen)}."
    if saved:
        score += f" In chapter 00, you scored {_score(saved)}."
    html = f"<p><b>{score}</b></p>"
    if Answer(NO) in saved.values():
        html += "<p>Your first round did not ask for the faulty line, so it was easier.</p>"
    return html + _answer_key(list(chosen), chosen) + _opening_answer_key(saved)


def _static_footer(snippets: Sequence[Snippet], *, closing: bool) -> str:
    if closing:
        return fold("Show the answers", _answer_key(snippets, {})) + _opening_answer_key({})
    return (
        "<p>Run the notebook to vote, or write down your choices and the faulty lines. "
        "Chapter 10b has the answers.</p>"
    )
