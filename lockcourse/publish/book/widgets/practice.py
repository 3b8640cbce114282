"""A practice round: the code review quiz in both languages, which explains each answer at once."""

from lockcourse.bugs.quiz import code_line, explanation, question, with_code
from lockcourse.bugs.rounds import ASSUMPTIONS, CONVENTIONS, LANGUAGES, ROUNDS, FollowUp
from lockcourse.bugs.snippets import Snippet
from lockcourse.publish.book.outputs import highlighted
from lockcourse.publish.book.widgets import Place, Widget, backup, quiz
from lockcourse.publish.book.widgets.progress import chapter_page
from locklab.drawing.svg import escape

_CHANGES = {"-": "del", "+": "ins", " ": "span"}


def practice(place: Place, name: str) -> Widget:
    """Render the round "week" or "month". Trainers send links to its name, as a fragment."""
    chosen = ROUNDS[name]
    buttons = "".join(
        f'<button type="button" name="language" value="{key}">{label}</button>'
        for key, label in LANGUAGES.items()
    )
    versions = "".join(_version(key, snippets) for key, snippets in chosen.snippets.items())
    html = (
        f'<lab-practice class="widget" id="{name}">'
        f'<div class="row" role="group" aria-label="Language">Show the code in {buttons}</div>'
        f"<p>{_text(ASSUMPTIONS)}</p>{versions}"
        f"{_follow_up(chosen.follow_up) if chosen.follow_up else ''}{backup.CONTROLS}"
        "</lab-practice>"
    )
    return quiz.widget(html, "practice.js", *backup.SCRIPTS)


def _version(language: str, snippets: tuple[Snippet, ...]) -> str:
    questions = "".join(
        _question(number, snippet, language) for number, snippet in enumerate(snippets, 1)
    )
    return (
        f'<details data-language="{language}">'
        f"<summary>Show the pull requests in {LANGUAGES[language]}</summary>"
        f"<p>{_text(CONVENTIONS[language])}</p>"
        f'<lab-review><div class="current">{questions}</div>'
        '<p class="result card" role="status"></p></lab-review></details>'
    )


def _question(number: int, snippet: Snippet, language: str) -> str:
    chapter = f"chapter {snippet.chapter}"
    link = f'<a href="{chapter_page(snippet.chapter)}">{chapter}</a>'
    result = explanation(snippet, with_fix=False).replace(f"See {chapter}.", f"See {link}.")
    details = "" if snippet.safe else _schedule(snippet) + _fix(snippet, language)
    key = f"{snippet.key}:{language}"  # the languages number their lines differently
    lines = highlighted(snippet.code, language).split("\n")
    return (
        question(number, snippet, result, "h3", key=key, details=details, highlighted=lines)
        + "<noscript><details><summary>Show the answer</summary>"
        f"<p>{result}</p>{details}</details></noscript>"
    )


def _schedule(snippet: Snippet) -> str:
    steps = "".join(
        f'<li data-worker="{step.worker}">{_text(step.text)}'
        + (f' <span class="note">(line&nbsp;{step.line})</span>' if step.line else "")
        + "</li>"
        for step in snippet.schedule
    )
    return f'<p><b>A failing schedule:</b></p><ol class="schedule">{steps}</ol>'


def _fix(snippet: Snippet, language: str) -> str:
    code = "\n".join(line[1:] for line in snippet.diff)
    rows = zip(snippet.diff, highlighted(code, language).split("\n"), strict=True)
    lines = "".join(
        code_line(line[1:], html, line[0], tag=_CHANGES[line[0]]) for line, html in rows
    )
    return (
        f"<p><b>Fix:</b> {_text(snippet.fix)}</p>"
        f'<div class="lines"><pre class="highlight">{lines}</pre></div>'
    )


def _follow_up(task: FollowUp) -> str:
    questions = "".join(f"<li>{_text(text)}</li>" for text in task.questions)
    return (
        f"<div><h3>{escape(task.title)}</h3><p>{_text(task.introduction)}</p>"
        '<p><a href="../decide.html">Open the checklist</a> and choose "Open a saved record". If '
        'this browser still has your answers, it also offers "Continue with them".</p>'
        f"<ol>{questions}</ol><p>{_text(task.conclusion)}</p></div>"
    )


def _text(text: str) -> str:
    return with_code(escape(text))
