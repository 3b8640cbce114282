"""The quiz's listings and explanations as HTML, shared by the website and the notebook widget."""

from __future__ import annotations

import re

from lockcourse.bugs.snippets import Snippet
from locklab.drawing.svg import escape


def explanation(snippet: Snippet) -> str:
    """Render the verdict, the reason, the faulty lines and the fix as inline HTML."""
    verdict = "Safe to merge" if snippet.safe else "Do not merge"
    fix = "" if snippet.safe else f" <b>Fix:</b> {escape(snippet.fix)}"
    html = f"<b>{verdict}: {escape(snippet.concept)}.</b> {escape(snippet.reason)}"
    html += _faulty_lines(snippet) + fix
    return re.sub("`(.+?)`", r"<code>\1</code>", html) + f" See chapter {snippet.chapter}."


def numbered_code(snippet: Snippet) -> str:
    """Render the code with line numbers, as the content of a `pre` element."""
    lines = enumerate(snippet.code.splitlines(), 1)
    return escape("\n".join(f"{number}  {line}" for number, line in lines))


def _faulty_lines(snippet: Snippet) -> str:
    if not snippet.faulty_lines:
        return ""
    *others, last = map(str, snippet.faulty_lines)
    if not others:
        return f" The bug is in line {last}."
    return f" The bug spans lines {', '.join(others)} and {last}."
