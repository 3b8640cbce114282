"""The quiz's explanations as HTML, shared by the website and the notebook widget."""

from __future__ import annotations

import re

from lockcourse.bugs.snippets import Snippet
from locklab.drawing.svg import escape


def explanation(snippet: Snippet) -> str:
    """Render the verdict, the reason and the fix as inline HTML."""
    verdict = "Safe to merge" if snippet.safe else "Do not merge"
    fix = "" if snippet.safe else f" <b>Fix:</b> {escape(snippet.fix)}"
    html = f"<b>{verdict}: {escape(snippet.concept)}.</b> {escape(snippet.reason)}{fix}"
    return re.sub("`(.+?)`", r"<code>\1</code>", html) + f" See chapter {snippet.chapter}."
