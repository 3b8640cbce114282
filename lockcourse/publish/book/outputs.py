"""Turn code and its saved results into HTML for a page."""

import ast
import re
from contextlib import redirect_stdout
from functools import partial
from io import StringIO
from typing import Any

import mistune
from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import get_lexer_by_alias

from lockcourse import demonstration
from lockcourse.crowd import picture as crowd
from lockcourse.publish.book.widgets import Place, Widget
from lockcourse.publish.browser import pictures
from lockcourse.workbook.cells import CodeCell
from locklab.drawing import timeline as drawing
from locklab.drawing.svg import escape

#: A recording begins with advice on running it in the notebook.
_RECORDING_LABEL = re.compile(r"\A<p><b>Recorded result\.</b>.*?</p>")
_WORKBOOK = '<a href="../docs/install.html">workbook</a>'
#: Follows a listing that has neither a Run button nor a labelled output.
READ_ONLY = f'<p class="read-only">Read-only here. You can edit this code in the {_WORKBOOK}.</p>'


def timeline(place: Place, *arguments: Any, **options: Any) -> Widget:
    """Draw a timeline in the page's colours."""
    draw = partial(drawing.timeline, *arguments, theme="live", **options)
    return _picture(pictures.in_column(lambda width: draw(width=width).svg))


def demonstrate(place: Place, *arguments: Any, **options: Any) -> Widget:
    """Search once, and draw the result at every width."""
    result = demonstration.demonstrate(*arguments, **options)
    return _picture(pictures.redraw(result))


def many_requests(place: Place, *arguments: Any, **options: Any) -> Widget:
    """Send the requests once, and show what they print above their picture."""
    with redirect_stdout(StringIO()) as printed:
        picture = crowd.many_requests(*arguments, **options)
    return _picture(pictures.redraw(picture), printed.getvalue())


def _picture(html: str, printed: str = "") -> Widget:
    text = _output({"text": printed}) if printed else ""
    return Widget(text + html, ("widgets.css",))


def listing(source: str) -> str:
    """Highlight Python code. A PHP script that is only assigned to a variable is shown as PHP."""
    match ast.parse(source).body:
        case [ast.Assign(value=ast.Constant(str(script)))] if script.startswith("<?php"):
            source, language = script, "php"
        case _:
            language = "python"
    return _listing(source, language)


def _listing(source: str, language: str) -> str:
    code = highlighted(source.strip("\n"), language)
    return f'<div class="listing highlight"><pre>{code}</pre></div>'


def highlighted(source: str, language: str) -> str:
    """Return code as HTML with the same lines. PHP needs no opening tag."""
    lexer = get_lexer_by_alias(language, stripnl=False, startinline=not source.startswith("<?php"))
    return highlight(f"{source}\n", lexer, HtmlFormatter(nowrap=True)).removesuffix("\n")


def saved(cell: CodeCell) -> str:
    """Return what the cell printed and displayed when the notebook was saved."""
    return "".join(map(_output, cell.outputs))


def figure(cell: CodeCell) -> str:
    """Return the saved output of a cell that has no Run button, with a label."""
    return (
        f'<figure class="saved"><figcaption>{_label(cell)}</figcaption>'
        f'<div class="cell_output">{saved(cell)}</div></figure>'
    )


def fixed_picture(cell: CodeCell, picture: str) -> str:
    """Label a picture that has no Run button. A frame would leave it less room on a phone."""
    return f'{picture}<p class="read-only">{_label(cell)}</p>'


def _label(cell: CodeCell) -> str:
    origin = f" from {escape(cell.needs)}" if cell.needs else ""
    return f"Saved output{origin}. You can run it in the {_WORKBOOK}."


class _MarkdownOutput(mistune.HTMLRenderer):
    def heading(self, text: str, level: int, **attrs: Any) -> str:
        """An output's headings are not sections of the chapter."""
        return f"<p><strong>{text}</strong></p>"

    def block_code(self, code: str, info: str | None = None) -> str:
        return _listing(code, info or "text")


def _output(output: dict[str, Any]) -> str:
    match output:
        case {"data": {"text/html": html}}:
            return _RECORDING_LABEL.sub("", html)
        case {"data": {"text/markdown": markdown}}:
            html = mistune.create_markdown(renderer=_MarkdownOutput(escape=False))(markdown)
            return f'<div class="markdown-output">{html}</div>'
        case {"data": {"image/png": png, "text/plain": text}}:
            return f'<img src="data:image/png;base64,{png.strip()}" alt="{escape(text)}">'
        case {"data": {"text/plain": text}} | {"text": text}:
            return f"<pre>{escape(text.rstrip())}</pre>"
    raise ValueError("the website cannot show its saved output")
