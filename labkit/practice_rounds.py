"""The practice rounds of chapter 11, which explain each pull request as soon as it is answered."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import ipywidgets as widgets

from labkit.database_setting import my_language
from labkit.fold import fold
from labkit.merging import CODE_STYLE, NO, YES, Answer, question
from labkit.stored_widget import StoredWidget
from lockcourse.bugs.quiz import explanation, with_code
from lockcourse.bugs.rounds import ASSUMPTIONS, CONVENTIONS, LANGUAGES, ROUNDS, Round
from lockcourse.bugs.snippets import Snippet
from locklab.drawing.svg import escape
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.writing import write_atomically

#: Maps each pull request's key to the first answer: {"language": ..., "verdict": ..., "line": ...}.
#: Readers keep this file across upgrades.
FILE = Path("my-practice.json")

_DIFF_COLOURS = {"-": "rgba(220,50,50,.15)", "+": "rgba(40,170,70,.15)", " ": "none"}
_ROW = {"flex_flow": "row wrap", "align_items": "center"}


class _Attempt(NamedTuple):
    """An answer, and the language of the code that its line number refers to."""

    language: str
    answer: Answer


class _Card(widgets.VBox):
    """One pull request. It uses buttons, because the arrow keys would submit a list's answer."""

    def __init__(self, submit: Callable[[Answer], None]) -> None:
        self._submit = submit
        self.question, self.result = widgets.HTML(), widgets.HTML()
        self.merge = _button(YES.capitalize(), lambda: submit(Answer(YES)))
        self.reject = _button(NO.capitalize(), self._ask_for_line)
        self.lines = widgets.HBox(layout=_ROW)
        self._controls = widgets.VBox(
            [widgets.HBox([self.merge, self.reject], layout=_ROW), self.lines]
        )
        super().__init__([self.question, self._controls, self.result])

    def show(self, number: int, snippet: Snippet, result: str) -> None:
        """Show the code, followed by the HTML `result`, or by the buttons if that is empty."""
        self._snippet = snippet
        self.question.value = _text(question(number, snippet))
        self.result.value = _text(result, live=True)
        self.lines.children = ()
        self._controls.layout.display = "none" if result else ""

    def _ask_for_line(self) -> None:
        def blame(line: int) -> widgets.Button:
            return _button(f"Line {line}", lambda: self._submit(Answer(NO, line)))

        prompt = widgets.HTML('<span role="status">Which line is faulty?</span>')
        self.lines.children = (prompt, *map(blame, self._snippet.statements))


class _Practice(StoredWidget):
    def __init__(self, content: Round, language: str) -> None:
        self._snippets = content.snippets
        self._keys = [snippet.key for snippet in content.snippets[language]]
        self._file = FILE.absolute()
        self._attempts: dict[int, _Attempt] = {}
        self._problem = ""
        self.language = widgets.ToggleButtons(
            options=[(name, key) for key, name in LANGUAGES.items()],
            value=language,
            style={"button_width": "auto"},
        )
        self.language.observe(lambda _: self._redraw(), "value")
        self.assumptions, self.status = widgets.HTML(), widgets.HTML()
        self.cards = [self._card(index) for index in range(len(self._keys))]
        follow_up = widgets.HTML(_text(_follow_up(content)))
        super().__init__(
            [self.language, self.assumptions, *self.cards, self.status, follow_up],
            plain=f"{content.title}: would you merge these {len(self.cards)} pull requests?",
            static=_static(content, language),
        )
        self._synchronize()
        self._redraw()

    def _card(self, index: int) -> _Card:
        def submit(answer: Answer) -> None:
            self._attempts.setdefault(index, _Attempt(self.language.value, answer))
            self._synchronize()
            self._redraw()

        return _Card(submit)

    def _synchronize(self) -> None:
        """Merge our answers with the file's, which take precedence because they came first."""
        try:
            saved = _read(self._file)
            new = {}
            for index, key in enumerate(self._keys):
                if first := _parse(saved.get(key)):
                    self._attempts[index] = first
                elif index in self._attempts:
                    language, answer = self._attempts[index]
                    new[key] = {"language": language, **vars(answer)}
            if new:
                write_atomically(self._file, json.dumps(saved | new, indent=1) + "\n")
        except OSError as error:
            self._problem = f"Your answers cannot be saved in {self._file}: {error.strerror}."
        except ValueError:
            self._problem = f"Your answers cannot be saved, because {self._file} is damaged. "
            self._problem += "Repair or delete it."
        else:
            self._problem = ""

    def _redraw(self) -> None:
        language = self.language.value
        self.assumptions.value = _text(_assumptions(language))
        for index, snippet in enumerate(self._snippets[language]):
            answered = index in self._attempts
            result = self._mark(index) + _solution(snippet) if answered else ""
            self.cards[index].show(index + 1, snippet, result)
        self.status.value = _text(f"<p>{self._summary()}</p>", live=True)

    def _is_correct(self, index: int) -> bool:
        language, answer = self._attempts[index]
        return answer.is_correct(self._snippets[language][index])

    def _mark(self, index: int) -> str:
        language, answer = self._attempts[index]
        if self._is_correct(index):
            mark = "✓ Correct."
        elif answer.has_right_verdict(self._snippets[language][index]):
            mark = "✗ That is the right verdict, but the wrong line."
        else:
            mark = "✗ Not correct."
        line = f", because of line {answer.line}" if answer.line else ""
        if line and language != self.language.value:
            line += f" of the {LANGUAGES[language]} code"
        return f"<p><b>{mark}</b> You said: {answer.verdict}{line}.</p>"

    def _summary(self) -> str:
        answered, total = len(self._attempts), len(self.cards)
        if answered < total:
            return f"You have answered {answered} of {total}. {escape(self._problem)}"
        score = sum(map(self._is_correct, self._attempts))
        note = f"Your first answers are saved. To repeat both rounds, delete {FILE} and run the "
        note += "cells again."
        return f"<b>You scored {score} of {total}.</b> {escape(self._problem or note)}"


def practice(name: str, *, language: str | None = None) -> StoredWidget:
    """Ask whether each of four pull requests is safe to merge, and explain each answer at once.

    Args:
        name: the round, "week" or "month".
        language: "python" or "php". The default is `my_language()`.

    Raises:
        LabkitError: if there is no such round or language.
    """
    language = language or my_language()
    for kind, given, known in (("round", name, ROUNDS), ("language", language, LANGUAGES)):
        if given not in known:
            choices = " or ".join(f'"{key}"' for key in known)
            raise LabkitError(f"practice() has no {kind} {given!r}. Choose {choices}.")
    return _Practice(ROUNDS[name], language)


def _read(file: Path) -> dict[str, Any]:
    """Return the saved entries, including any that this edition does not know."""
    try:
        saved = json.loads(file.read_bytes())
    except FileNotFoundError:
        return {}
    if not isinstance(saved, dict):
        raise ValueError("The file does not contain a JSON object.")
    return saved


def _parse(entry: object) -> _Attempt | None:
    match entry:
        case {"language": str(language), "verdict": verdict, "line": line} if language in LANGUAGES:
            if (verdict, line) == (YES, None) or (verdict == NO and isinstance(line, int)):
                return _Attempt(language, Answer(verdict, line))
    return None


def _button(label: str, action: Callable[[], None]) -> widgets.Button:
    button = widgets.Button(description=label, layout={"width": "auto"})
    button.on_click(lambda _: action())
    return button


def _text(html: str, *, live: bool = False) -> str:
    role = ' role="status"' if live else ""
    return f'<div{role} style="line-height:1.5;max-width:50em">{html}</div>'


def _prose(text: str) -> str:
    return with_code(escape(text))


def _assumptions(language: str) -> str:
    return f"<p>{_prose(ASSUMPTIONS)} {_prose(CONVENTIONS[language])}</p>"


def _solution(snippet: Snippet) -> str:
    html = f"<p>{explanation(snippet, with_fix=False)}</p>"
    if snippet.safe:
        return html
    steps = "".join(
        f"<li>{_prose(step.text)}{f' (Line&nbsp;{step.line})' if step.line else ''}</li>"
        for step in snippet.schedule
    )
    diff = "".join(
        f'<span style="display:block;background:{_DIFF_COLOURS[line[0]]}">'
        f"{line[0]} {escape(line[1:])}</span>"
        for line in snippet.diff
    )
    return (
        f"{html}<p><b>A failing schedule:</b></p><ol>{steps}</ol>"
        f'<p><b>Fix:</b> {_prose(snippet.fix)}</p><pre style="{CODE_STYLE}">{diff}</pre>'
    )


def _follow_up(content: Round) -> str:
    if not (task := content.follow_up):
        return ""
    questions = "".join(f"<li>{_prose(text)}</li>" for text in task.questions)
    return (
        f"<p><b>{escape(task.title)}.</b> {_prose(task.introduction)}</p>"
        f"<ol>{questions}</ol><p>{_prose(task.conclusion)}</p>"
    )


def _static(content: Round, language: str) -> str:
    questions = "".join(
        question(number, snippet) + fold("Show the answer", _solution(snippet))
        for number, snippet in enumerate(content.snippets[language], 1)
    )
    return _assumptions(language) + questions + _follow_up(content)
