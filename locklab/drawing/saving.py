"""Export a trace as an SVG image, an HTML page or a Markdown comment.

Importing this module registers the three formats with `Trace.save`.
"""

import re
from string import Template

from locklab.drawing.sequence import sequence
from locklab.drawing.svg import escape, html_table, read_asset, show_control_characters
from locklab.drawing.timeline import outcome, timeline
from locklab.engine.model.formatting import clock_time
from locklab.engine.model.trace import RENDERERS, Trace

_COLUMNS = ("#", "step", "time", "command", "reply", "notes")
#: Mentions, math, entities, issue references, autolinks and emoji. Code hosts look for most of them
#: after the Markdown is parsed, so they need a code span instead of a backslash.
_NEEDS_CODE_SPAN = re.compile(r"[@$&]|[#!]\d|\bGH-\d|://|\bwww\.|:[\w+-]+:", re.IGNORECASE)


def as_svg(trace: Trace) -> str:
    """Render the timeline between the verdict and the instructions for replaying it."""
    foot = (f"Schedule: {trace.schedule}", trace.call)
    return timeline(trace, caption=heading(trace), foot=foot).svg + "\n"


def as_html(trace: Trace) -> str:
    """Render a self-contained page with the timeline, the steps and the replay command."""
    return html_page(
        heading(trace),
        timeline(trace, theme="live").svg,
        # The picture itself describes the violation.
        "" if trace.broken else f"<p>{escape(outcome(trace))}.</p>",
        '<div class="scroll" tabindex="0" role="region" aria-label="The steps">',
        steps_table(trace),
        "</div>",
        f"<p>{escape(trace.spoken)}</p>",
        f"<h2>Replay it</h2>\n<pre>{escape(trace.call)}</pre>",
    )


def html_page(title: str, *markup: str) -> str:
    """Wrap markup in a self-contained page with a light and a dark theme."""
    return Template(read_asset("page.html")).substitute(title=escape(title), body="\n".join(markup))


def as_markdown(trace: Trace) -> str:
    """Render Markdown for a pull request comment or a CI job summary."""
    blocks = (
        f"**{escape_markdown(heading(trace))}**",
        f"Schedule `{trace.schedule}`: {escape_markdown(trace.spoken)}",
        code_block("mermaid", sequence(trace)),
        code_block("text", str(trace)),
        code_block("python" if trace.call.startswith("replay(") else "sh", trace.call),
    )
    return "\n\n".join(blocks) + "\n"


def code_block(language: str, text: str) -> str:
    """Return a Markdown code block with a fence that the text cannot close."""
    fence = "`" * 3
    while fence in text:
        fence += "`"
    return f"{fence}{language}\n{show_control_characters(text)}\n{fence}"


def heading(trace: Trace) -> str:
    """The invariant and whether it was violated, as one line."""
    if trace.rule is None:
        return f"{trace.worker}: {trace.schedule}"
    if trace.doubt:
        return f"{trace.rule}: undecided in this schedule"
    return f"{trace.rule}: " + ("violated" if trace.broken else "not violated in this schedule")


def steps_table(trace: Trace) -> str:
    """The steps as an HTML table."""
    rows = (
        (s.number, s.move, clock_time(s.at_ms), s.command, s.reply, "; ".join(s.notes))
        for s in trace.steps
    )
    return html_table(_COLUMNS, rows)


def escape_markdown(text: str) -> str:
    """Escape text so that Markdown displays it literally, on one line."""
    return " ".join(map(_escape_word, show_control_characters(text).split()))


def _escape_word(word: str) -> str:
    if "`" in word:
        delimiter = "`" * (max(map(len, re.findall("`+", word))) + 1)
        return f"{delimiter} {word} {delimiter}"
    if _NEEDS_CODE_SPAN.search(word):
        code = word.rstrip(".,;")
        return f"`{code}`{word.removeprefix(code)}"
    return re.sub(r"[\\*_<>\[\]|#~]", r"\\\g<0>", word)


RENDERERS.update({".svg": as_svg, ".html": as_html, ".md": as_markdown})
