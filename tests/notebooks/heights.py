"""Estimate how tall JupyterLab draws a Markdown cell on a 1366 by 768 screen.

The sizes are in pixels, and were fitted to the course's cells in Chromium, with the file browser
open. The notebook's panel is then 647 high, and its text is 907 wide.
"""

import math
import re

#: Less than the panel's height, to allow for the estimate's error and a learner's extra heading.
SCREEN = 620
_CHARACTERS_PER_LINE = 125
_CELL, _GAP, _LINE, _CODE_LINE, _HEADING, _ROW_PADDING, _PICTURE = 14, 14, 22.4, 17, 48, 8, 245
_BLOCK = re.compile(r"(?ms)^```.*?^```|\S.*?(?=\n\n|\n```|\Z)")


def height(markdown: str) -> int:
    """Return the height of a cell whose folds are closed."""
    visible = re.sub(r"(?s)<!--.*?-->", "", markdown)
    visible = re.sub(r"(?s)<details>\s*<summary>(.*?)</summary>.*?</details>", r"\1", visible)
    return round(_CELL + sum(map(_block_height, _BLOCK.findall(visible))))


def _block_height(block: str) -> float:
    if block.startswith("```"):
        return (block.count("\n") - 1) * _CODE_LINE + 2 * _GAP
    if block.startswith("#"):
        return _HEADING
    if block.startswith("!["):
        return _PICTURE
    rows = re.sub(r"\]\(.*?\)|[*`\[]", "", block).splitlines()
    lines = sum(math.ceil(len(row) / _CHARACTERS_PER_LINE) for row in rows)
    if block.startswith("|"):  # the row of dashes is not drawn
        return (lines - 1) * _LINE + (len(rows) - 1) * _ROW_PADDING + _GAP
    return lines * _LINE + _GAP
