"""Render the evidence below a mark's sentence: source lines and printed output."""

from locklab.drawing.svg import escape

#: A listing of a whole file scrolls beyond this height, so that a mark fits on one screen.
_FILE_HEIGHT_PX = 340


def listing(text: str) -> str:
    """Return a block of preformatted text, or "" if there is no text."""
    if not text:
        return ""
    return (
        '<pre tabindex="0" style="margin:.6em 0 0;background:none;font-family:monospace;'
        f'white-space:pre;overflow-x:auto">{escape(text)}</pre>'
    )


def fold(title: str, text: str, *, is_open: bool = False) -> str:
    """Return a listing that the reader can unfold, or "" if there is no text."""
    if not text:
        return ""
    return (
        f'<details{" open" if is_open else ""}><summary style="cursor:pointer">{title}</summary>'
        f"{listing(text)}</details>"
    )


def file_heading(graded: str) -> str:
    """Return the line above a mark, given the sentence that names the graded file."""
    return (
        f'<p style="margin:0 0 .4em"><b>{escape(graded)}</b> '
        "The result is for the file as you last saved it, not for the code in this cell.</p>"
    )


def graded_php(code: str) -> str:
    """Return the listing of a PHP file, in the page's own colors, or "" if there is none."""
    if not code:
        return ""
    return (
        '<details open><summary style="cursor:pointer">The PHP that was graded</summary>'
        '<pre tabindex="0" style="margin:.4em 0;padding:.5em;border:1px solid #8888;'
        "background:none;color:inherit;font-family:monospace;white-space:pre;"
        f'max-height:{_FILE_HEIGHT_PX}px;overflow:auto">{escape(code)}</pre></details>'
    )
