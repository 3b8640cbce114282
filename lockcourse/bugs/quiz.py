"""The quiz as HTML, shared by its own page, the book's chapters and the notebook widget."""

import re
from collections.abc import Callable, Sequence
from itertools import groupby

from lockcourse.bugs.snippets import OPENING, Snippet
from locklab.drawing.svg import escape


def practice_round(link: Callable[[Snippet], str]) -> str:
    """Render the opening round for quiz.js, which explains each answer at once.

    Released links point to the questions as #q1, #q2 and so on. The answers have keys of their
    own, because chapter 00 lets readers change theirs, and explains them only in chapter 10b.

    Args:
        link: returns HTML to add to the explanation of a bug.
    """
    questions = ""
    for number, snippet in enumerate(OPENING, 1):
        result = f"{explanation(snippet)} {'' if snippet.safe else link(snippet)}"
        html = question(number, snippet, result, key=f"{snippet.title}:page")
        questions += f'<div id="q{number}">{html}</div>'
    return (
        f'<lab-quiz>{questions}<p id="score" class="score" role="status"></p>'
        '<button type="button" name="reset" hidden>Start this quiz again</button></lab-quiz>'
    )


def question(
    number: int,
    snippet: Snippet,
    result: str,
    heading: str = "h2",
    *,
    key: str = "",
    details: str = "",
    highlighted: Sequence[str] = (),
) -> str:
    """Render a pull request with its buttons, and the HTML `result` that quiz.js can reveal.

    Args:
        key: the name under which its answer is saved, if that is not its title.
        details: HTML to reveal below the result, which a screen reader does not announce.
        highlighted: the HTML of each line of code, in place of its plain text.
    """
    right = "yes" if snippet.safe else " ".join(map(str, snippet.faulty_lines))
    title = escape(snippet.title)
    more = f'<div class="answer" hidden>{details}</div>' if details else ""
    return (
        f'<section data-title="{escape(key) or title}" data-right="{right}" aria-label="{title}">'
        f"<{heading}>{number}. {title} ({snippet.language})</{heading}>"
        f"<p><b>Requirement:</b> {escape(snippet.requirement)}</p>"
        '<div class="lines"><p class="prompt" tabindex="-1" hidden>'
        "Which line is faulty? Choose it in the code.</p>"
        f'<pre class="highlight">{_selectable_lines(snippet, highlighted)}</pre>'
        '</div><div class="row verdicts"><button type="button" value="yes">Merge it</button>'
        '<button type="button" value="no">Do not merge it</button></div>'
        f'<div role="status"><p class="answer" hidden><b class="mark"></b> {result} '
        '<b class="warning"></b></p></div>'
        f"{more}</section>"
    )


def code_line(line: str, html: str, label: str, *, button: str = "", tag: str = "span") -> str:
    """Render a line of code for quiz.css, with `label` in the margin. `html` is its markup."""
    indent = len(line) - len(line.lstrip())
    html = re.sub(r"^((?:<[^>]*>)*)( +)", r'\1<span class="indent">\2</span>', html)
    html = html.replace("-&gt;", '<wbr><span class="arrow">-&gt;</span>')  # wrap before the arrow
    return (
        f'<{tag} class="line" data-label="{label}" style="--indent:{indent}ch">'
        f"<span>{html}\n</span>{button}</{tag}>"
    )


def explanation(snippet: Snippet, with_fix: bool = True) -> str:
    """Render the verdict, the reason, the faulty lines and the fix as inline HTML."""
    verdict = "Safe to merge" if snippet.safe else "Do not merge"
    fix = f" <b>Fix:</b> {escape(snippet.fix)}" if with_fix and snippet.fix else ""
    html = f"<b>{verdict}: {escape(snippet.concept)}.</b> {escape(snippet.reason)}"
    html += _faulty_lines(snippet) + fix
    return with_code(html) + f" See chapter {snippet.chapter}."


def with_code(html: str) -> str:
    """Mark up the text between backticks as code."""
    return re.sub("`(.+?)`", r"<code>\1</code>", html)


def numbered_code(snippet: Snippet) -> str:
    """Render the code with line numbers, as the content of a `pre` element."""
    lines = snippet.code.splitlines()
    width = len(str(len(lines)))
    return escape("\n".join(f"{number:{width}}  {line}" for number, line in enumerate(lines, 1)))


def _selectable_lines(snippet: Snippet, highlighted: Sequence[str]) -> str:
    html = ""
    for number, line in enumerate(snippet.code.splitlines(), 1):
        button = ""
        if number in snippet.statements:
            name = escape(f"Line {number}: {line.strip()}")
            button = f'<button type="button" value="{number}" aria-label="{name}" hidden></button>'
        markup = highlighted[number - 1] if highlighted else escape(line)
        html += code_line(line, markup, str(number), button=button)
    return html


def _faulty_lines(snippet: Snippet) -> str:
    if not snippet.faulty_lines:
        return ""
    if len(snippet.faulty_lines) == 1:
        return f" The bug is in line {snippet.faulty_lines[0]}."
    parts = []
    # Consecutive numbers are equally far from their positions.
    for _, pairs in groupby(enumerate(snippet.faulty_lines), lambda pair: pair[1] - pair[0]):
        run = [str(number) for _, number in pairs]
        parts += [f"{run[0]} to {run[-1]}"] if len(run) > 2 else run
    *others, last = parts
    return f" The bug spans lines {', '.join(others)}{' and ' if others else ''}{last}."
