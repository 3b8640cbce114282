"""Repairs the colors of IPython's tracebacks.

IPython 9.19 highlights a traceback's code, and then passes it through Pygments again. Pygments 3.0
escapes control characters, so the reader would see `^[[38;5;28;01mdef^[[39;00m` instead of `def`.
"""

import re
import sys
from typing import Any

_ESCAPED_COLOR = re.compile(r"\^\[(\[[\d;]*m)")


def restore_colors() -> None:
    """Make the running IPython, if there is one, unescape the colors in its tracebacks."""
    ipython = sys.modules.get("IPython")
    shell = ipython and ipython.get_ipython()
    if not shell:
        return
    render = shell.InteractiveTB.structured_traceback

    def render_with_colors(*arguments: Any, **options: Any) -> list[str]:
        return [_ESCAPED_COLOR.sub("\x1b\\1", part) for part in render(*arguments, **options)]

    shell.InteractiveTB.structured_traceback = render_with_colors
