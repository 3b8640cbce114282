"""Shorten and highlight code."""

import re
import textwrap

from pygments import highlight as pygmentize
from pygments.formatters import HtmlFormatter
from pygments.lexers import get_lexer_by_alias

from lockcourse.workbook.files import WorkbookError
from locklab.drawing.stepper.page import in_php_words

_COMMENT_STARTS = ("#", "//", "/**")


def highlight(code: str, language: str, numbered: bool = False, mark: str = "") -> str:
    """Render a listing. The slides' style sheet derives the font size from its dimensions.

    Args:
        mark: a regular expression for the lines to emphasize.
    """
    code = textwrap.dedent(code).strip("\n").rstrip()
    lines = code.splitlines()
    lexer = get_lexer_by_alias(language, startinline=True)
    html = pygmentize(code, lexer, HtmlFormatter(nowrap=True)).rstrip()
    if mark:
        html = "\n".join(
            f"<mark>{markup}</mark>" if re.search(mark, line) else markup
            for line, markup in zip(lines, html.splitlines(), strict=True)
        )
        if "<mark>" not in html:
            raise WorkbookError(
                f"the kit expects a line that matches {mark!r} in {lines[0]!r}. "
                "Update the `mark` in lockcourse/publish/kit/outlines."
            )
    columns = max(map(len, lines))
    if numbered:
        digits = len(str(len(lines)))
        columns += digits + 2
        html = "\n".join(
            f'<span class="line-number">{number:>{digits}}  </span>{line}'
            for number, line in enumerate(html.splitlines(), 1)
        )
    return (
        f'<pre style="--lines:{len(lines)};--columns:{columns}" data-language="{language.lower()}">'
        f'<span class="listing">{html}</span></pre>\n'
    )


def in_both_languages(html: str) -> str:
    """Let the deck's switch spell a worker's results, such as `returned True`, as PHP does."""

    def switched(line: str) -> str:
        versions = {"python": line, "php": in_php_words(line)}
        if versions["php"] == line:
            return line
        return "".join(
            f'<span data-switched data-language="{language}">{text}</span>'
            for language, text in versions.items()
        )

    return re.sub(r"[^<>\n]+", lambda text: switched(text[0]), html)


def compact(code: str) -> str:
    """Remove blank lines, and lines that contain only a comment."""
    lines = (line for line in code.splitlines() if line.strip())
    return "\n".join(line for line in lines if not line.lstrip().startswith(_COMMENT_STARTS))


def plain_phpredis(code: str) -> str:
    """Call phpredis directly, without `callRedis()` and `_pack()`.

    The result needs a connection of its own that has no serializer and is discarded after an
    exception. Whatever prints it must say so.
    """
    wrapped = r"(?m)^ *(\$\w+) = fn \(\) => (.*);\n(.*)callRedis\(\$redis, \1\)"
    return re.sub(r"\$redis->_pack\((.*?)\)", r"\1", re.sub(wrapped, r"\3\2", code))


def excerpt(code: str, first: str, last: str, comment: str = "//") -> str:
    """Keep the lines from the one that contains `first` to the next one that contains `last`.

    A final comment says that the listing is incomplete.
    """
    start = code.find(first)
    end = code.find(last, start)
    if start < 0 or end < 0:
        raise WorkbookError(
            f"the kit expects code from {first!r} to {last!r} in {code.splitlines()[0]!r}. "
            "Update the excerpt in lockcourse/publish/kit/outlines."
        )
    lines = code.splitlines()[code.count("\n", 0, start) : code.count("\n", 0, end + len(last)) + 1]
    return textwrap.dedent("\n".join(lines)) + f"\n{comment} Excerpt. The workbook has the rest."
