"""What Safari needs in our style sheets, which Chromium cannot show because it needs none of it."""

import re

from tests.project.source import ROOT


def test_user_select_has_its_webkit_prefix():
    files = [
        path
        for package in ("labkit", "lockcourse", "locklab")
        for pattern in ("*.css", "*.py")
        for path in (ROOT / package).rglob(pattern)
        if "node_modules" not in path.parts
    ]
    texts = {path: path.read_text("utf-8") for path in files}
    prefixes = {path: re.findall("(-webkit-)?user-select:", text) for path, text in texts.items()}
    assert any(prefixes.values())
    assert [path for path, found in prefixes.items() if 2 * found.count("") > len(found)] == []
