"""Choose the website's wording where a notebook's Markdown has two.

Most text is true in both places. Where that is impossible, HTML comments mark the difference, so
Jupyter and GitHub show only the notebook's wording:

    Edit it<!-- notebook --> and press Shift+Enter<!-- web: and click Run -->.
    Any line.<!-- notebook --> The website omits this sentence.<!-- web -->

Markdown does not format a line that starts with a comment, so put such a marker on its own line.
"""

import re

_VARIANTS = re.compile(r"(?s)<!-- notebook -->.*?<!-- web(?::(.*?))? -->")
_MARKER = re.compile(r"<!-- (?:notebook|web)\b")


def for_the_web(markdown: str) -> str:
    """Return the text of a Markdown cell as the website shows it.

    Raises:
        ValueError: a marker has no counterpart.
    """
    text = _VARIANTS.sub(lambda match: match[1] or "", markdown)
    if _MARKER.search(text) or markdown.count("<!-- notebook") != len(_VARIANTS.findall(markdown)):
        raise ValueError(
            "each <!-- notebook --> needs a <!-- web --> or <!-- web: TEXT --> after it"
        )
    return text
