"""The code review quiz. Both rounds keep the first attempt, and the closing one explains them."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import ipywidgets as widgets

from labkit import choices
from labkit.database_setting import my_language
from labkit.fold import fold
from labkit.stored_widget import StoredWidget
from lockcourse.bugs.quiz import explanation, numbered_code
from lockcourse.bugs.snippets import OPENING, RETIRED, Snippet, closing_round
from lockcourse.exercises.settings import LANGUAGES
from locklab.drawing.svg import escape
from locklab.engine.model.writing import write_atomically

#: Maps each title of the opening round to YES or NO, and `_LINES` to the line blamed for each NO.
#: Readers keep this file across upgrades, so it may lack the lines and have retired titles.
FILE = Path("my-review.json")
_LINES = "faulty lines"
#: The names in `labkit.choices` of an unfinished opening round, and of the closing round.
_OPENING_CHOICE, _CLOSING_CHOICE = "quiz-opening", "quiz-closing"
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

    def fill_in(self, answer: Answer) -> None:
        self.verdict.value = answer.verdict
        if answer.line in dict(self.line.options).values():
            self.line.value = answer.line

    def _ask_for_line(self, _: object) -> None:
        self.line.layout.display = "" if self.verdict.value == NO else "none"


def merge_or_not(*, answers: bool = False) -> StoredWidget:
    """Ask whether each of six pull requests is safe to merge, and if not, which line is faulty.

    Args:
        answers: show the closing round, in `my_language()`. It explains both rounds when complete.
    """
    language = LANGUAGES[my_language()] if answers else ""
    snippets = closing_round(language) if answers else OPENING
    quiz = _ClosingRound(language) if answers else _OpeningRound()
    questions = [question(number, snippet) for number, snippet in enumerate(snippets, 1)]
    return StoredWidget(
        quiz.controls,
        plain=f"Code review quiz: would you merge these {len(snippets)} pull requests?",
        static="".join(questions) + _static_footer(snippets, closing=answers),
    )


class _Round:
    """The ballots of one round, filled in with the answers that the reader has given before."""

    def __init__(self, snippets: Sequence[Snippet], given: _Answers) -> None:
        self._ballots = {snippet: _Ballot(snippet) for snippet in snippets}
        self._status = widgets.HTML()
        self._is_final = False
        self.controls = []
        for number, (snippet, ballot) in enumerate(self._ballots.items(), 1):
            if snippet in given:
                ballot.fill_in(given[snippet])
            ballot.verdict.observe(self._on_change, "value")
            ballot.line.observe(self._on_change, "value")
            self.controls += [widgets.HTML(question(number, snippet)), ballot]
        self.controls.append(self._status)

    @property
    def _chosen(self) -> _Answers:
        return {snippet: each.answer for snippet, each in self._ballots.items() if each.answer}

    @property
    def _is_complete(self) -> bool:
        return len(self._chosen) == len(self._ballots)

    def _submit(self) -> None:
        """Save the ballots, and tell the reader the outcome."""
        raise NotImplementedError

    def _on_change(self, _: object) -> None:
        if not self._is_final:
            self._submit()

    def _say(self, html: str) -> None:
        self._status.value = f'<div role="status" style="line-height:1.5">{html}</div>'

    def _say_what_is_missing(self, problem: str) -> None:
        message = f"You have answered {len(self._chosen)} of {len(self._ballots)}."
        for number, ballot in enumerate(self._ballots.values(), 1):
            if ballot.verdict.value and not ballot.answer:
                message += f" Choose the faulty line of pull request {number}."
        self._say(f"{message} {escape(problem)}".strip())

    def _finish(self, html: str) -> None:
        self._is_final = True
        for ballot in self._ballots.values():
            ballot.verdict.disabled = ballot.line.disabled = True
        self._say(html)


class _OpeningRound(_Round):
    """It reveals nothing, so the reader can change their answers until the cell runs again."""

    def __init__(self) -> None:
        self._file = FILE.absolute()
        first_attempt = _load(self._file)
        super().__init__(OPENING, first_attempt or _load_ballots(_OPENING_CHOICE, OPENING))
        if first_attempt:
            self._finish(
                "Chapter 10b will use the answers from your first attempt. To start over, "
                f"delete {escape(str(self._file))} and run this cell again."
            )

    def _submit(self) -> None:
        if self._is_complete:
            self._say(_save(self._file, self._chosen))
            choices.save(_OPENING_CHOICE, None)  # so that deleting the file starts over
        else:
            self._say_what_is_missing(_save_ballots(_OPENING_CHOICE, self._chosen))


class _ClosingRound(_Round):
    """Its last answer reveals the solutions, and so makes all the answers final."""

    def __init__(self, language: str) -> None:
        self._file = FILE.absolute()
        # Line numbers refer to the code in one language, so a round that has begun keeps its own.
        match choices.load(_CLOSING_CHOICE):
            case {"language": str(begun_in)} if begun_in in LANGUAGES.values():
                language = begun_in
        snippets = closing_round(language)
        super().__init__(snippets, _load_ballots(_CLOSING_CHOICE, snippets))
        if self._is_complete:
            self._show_results("")

    def _submit(self) -> None:
        saved = _load_ballots(_CLOSING_CHOICE, list(self._ballots))
        if len(saved) == len(self._ballots):  # The reader has finished in another notebook.
            self._finish(_results(saved, _load(self._file)))
            return
        problem = _save_ballots(_CLOSING_CHOICE, self._chosen)
        if self._is_complete:
            self._show_results(problem)
        else:
            self._say_what_is_missing(problem)

    def _show_results(self, problem: str) -> None:
        note = problem or (
            "Your first answers count. To start over, delete "
            f"{choices.FOLDER.as_posix()}/{_CLOSING_CHOICE}.json and run this cell again."
        )
        self._finish(f"{_results(self._chosen, _load(self._file))}<p>{escape(note)}</p>")


def _load_ballots(name: str, snippets: Sequence[Snippet]) -> _Answers:
    """Read what `_save_ballots` wrote, ignoring anything missing or damaged."""
    saved = choices.load(name)
    entries = saved.get("answers") if isinstance(saved, dict) else None
    answers = {}
    for snippet in snippets:
        match entries.get(snippet.title) if isinstance(entries, dict) else None:
            case {"verdict": verdict, "line": int() | None as line} if verdict in (YES, NO):
                answers[snippet] = Answer(verdict, line)
    return answers


def _save_ballots(name: str, chosen: _Answers) -> str:
    """Return a message for the reader if saving failed, and otherwise ""."""
    language = next((snippet.language for snippet in chosen), None)
    answers = {snippet.title: vars(answer) for snippet, answer in chosen.items()}
    return choices.save(name, {"language": language, "answers": answers})


def _load(file: Path) -> _Answers:
    """Read the opening answers, ignoring anything missing or damaged."""
    try:
        saved = json.loads(file.read_text("utf-8"))
    except OSError, ValueError:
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
