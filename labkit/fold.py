"""Collapsible notebook output, built on the HTML `details` element."""

from locklab.drawing.svg import escape


def pre(text: object) -> str:
    """Escape text as a monospace block. JupyterLab would otherwise use the surrounding font."""
    return f'<pre style="font-family:monospace">{escape(text)}</pre>'


def fold(title: str, content: str) -> str:
    """Wrap `content`, which must already be HTML, in a collapsed section."""
    return f"<details><summary>{escape(title)}</summary>{content}</details>"
