"""The code review quiz. The opening round saves its answers; the closing round explains both."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from pathlib import Path

import ipywidgets as widgets

from labkit.fold import fold
from labkit.stored_widget import StoredWidget
from lockcourse.bugs.snippets import CLOSING, OPENING, Snippet
from lockcourse.site.quiz import explanation
from locklab.drawing.svg import escape
from locklab.engine.model.writing import write_atomically

#: Maps each title of the opening round to YES or NO. Readers keep this file across upgrades.
FILE = Path("my-review.json")
YES, NO = "merge it", "do not merge it"

_CODE_STYLE = (
    "font-family:monospace;line-height:1.35;white-space:pre-wrap;margin:0;padding:.5em;"
    "background:rgba(128,128,128,.1)"
)


def merge_or_not(*, answers: bool = False) -> StoredWidget:
    """Ask whether each of six pull requests is safe to merge.

    Args:
        answers: show the closing round, which explains all twelve pull requests when complete.
    """
    snippets = CLOSING if answers else OPENING
    file = FILE.absolute()
    first_attempt = not _load(file)
    status = widgets.HTML()
    choices = {
        snippet.title: widgets.RadioButtons(options=[YES, NO], value=None, layout={"width": "auto"})
        for snippet in snippets
    }

    def update(_: object) -> None:
        chosen = {title: choice.value for title, choice in choices.items() if choice.value}
        if len(chosen) < len(snippets):
            message = f"You have answered {len(chosen)} of {len(snippets)}."
        elif answers:
            message = _results(chosen, _load(file))
        elif first_attempt:
            message = _save(file, chosen)
        else:
            message = (
                "Chapter 10 will use the answers from your first attempt. To start over, "
                f"delete {FILE} and run this cell again."
            )
        status.value = f'<div role="status" style="line-height:1.5">{message}</div>'

    questions = [_question(number, snippet) for number, snippet in enumerate(snippets, 1)]
    controls = []
    for question, choice in zip(questions, choices.values(), strict=True):
        choice.observe(update, "value")
        controls += [widgets.HTML(question), choice]
    return StoredWidget(
        [*controls, status],
        plain=f"Code review quiz: would you merge these {len(snippets)} pull requests?",
        static="".join(questions) + _static_footer(answers),
    )


def _load(file: Path) -> dict[str, str]:
    """Read the opening answers, ignoring anything missing or damaged."""
    try:
        saved = json.loads(file.read_text("utf-8"))
    except (OSError, ValueError):
        return {}
    if not isinstance(saved, dict):
        return {}
    titles = (snippet.title for snippet in OPENING)
    return {title: saved[title] for title in titles if saved.get(title) in (YES, NO)}


def _save(file: Path, chosen: Mapping[str, str]) -> str:
    """Write the opening answers and return a message for the reader."""
    try:
        write_atomically(file, json.dumps(chosen, indent=1) + "\n")
    except OSError as error:
        return escape(
            f"Could not save your answers to {file}: {error.strerror}. "
            "Write them down to compare them in chapter 10."
        )
    return "Your answers are saved. In chapter 10, you will see which were correct, and why."


def _question(number: int, snippet: Snippet) -> str:
    return (
        f'<p style="margin:.8em 0 .3em"><b>{number}. {escape(snippet.title)}</b> '
        f"({snippet.language}). {escape(snippet.requirement)}</p>{_code(snippet)}"
    )


def _code(snippet: Snippet) -> str:
    return f'<pre style="{_CODE_STYLE}">{escape(snippet.code)}</pre>'


def _is_correct(snippet: Snippet, chosen: Mapping[str, str]) -> bool:
    return chosen.get(snippet.title) == (YES if snippet.safe else NO)


def _score(snippets: Sequence[Snippet], chosen: Mapping[str, str]) -> str:
    return f"{sum(_is_correct(snippet, chosen) for snippet in snippets)} of {len(snippets)}"


def _review(snippet: Snippet, chosen: Mapping[str, str]) -> str:
    heading = escape(snippet.title)
    if snippet.title in chosen:
        mark = "✓" if _is_correct(snippet, chosen) else "✗"
        heading = f"{mark} {heading}. You said: {chosen[snippet.title]}."
    # The opening round's code is in another notebook, so repeat it.
    code = _code(snippet) if snippet in OPENING else "<br>"
    return f'<li style="margin-bottom:.8em">{heading}{code}{explanation(snippet)}</li>'


def _answer_key(snippets: Sequence[Snippet], chosen: Mapping[str, str]) -> str:
    return f"<ol>{''.join(_review(snippet, chosen) for snippet in snippets)}</ol>"


def _opening_answer_key(saved: Mapping[str, str]) -> str:
    return fold("Show the answers to the quiz in chapter 00", _answer_key(OPENING, saved))


def _results(chosen: Mapping[str, str], saved: Mapping[str, str]) -> str:
    score = f"You scored {_score(CLOSING, chosen)}."
    if saved:
        score += f" In chapter 00, you scored {_score(OPENING, saved)}."
    return f"<p><b>{score}</b></p>{_answer_key(CLOSING, chosen)}{_opening_answer_key(saved)}"


def _static_footer(closing: bool) -> str:
    if closing:
        return fold("Show the answers", _answer_key(CLOSING, {})) + _opening_answer_key({})
    return "<p>Run this cell to vote, or write your choices down. Chapter 10 has the answers.</p>"
