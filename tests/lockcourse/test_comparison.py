"""The table in which chapter 10 compares its designs."""

import re

from labkit import Comparison


def test_it_has_headers_in_html_and_is_markdown_on_the_slides():
    table = Comparison(["Design", "Pause"], [["Row lock", "1 < 2"]])
    cells = re.findall(r"<(t[hd])(?: scope=(\w+))? [^>]*>([^<]*)", table._repr_html_())
    assert cells == [
        ("th", "col", "Design"),
        ("th", "col", "Pause"),
        ("th", "row", "Row lock"),
        ("td", "", "1 &lt; 2"),
    ]
    assert str(table) == "| Design | Pause |\n| :-- | :-- |\n| Row lock | 1 < 2 |"
