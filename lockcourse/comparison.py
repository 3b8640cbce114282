"""A table of results that a cell has computed."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from html import escape


@dataclass(frozen=True, repr=False)
class Comparison:
    """Displays as HTML, and prints as Markdown. The first entry of each row is its name."""

    headings: Sequence[str]
    rows: Sequence[Sequence[str]]

    def __repr__(self) -> str:
        lines = [self.headings, [":--"] * len(self.headings), *self.rows]
        return "\n".join(f"| {' | '.join(line)} |" for line in lines)

    def _repr_html_(self) -> str:
        head = _cells("th", self.headings, " scope=col")
        body = "".join(
            f"<tr>{_cells('th', row[:1], ' scope=row')}{_cells('td', row[1:])}</tr>"
            for row in self.rows
        )
        return (
            f'<table class="docutils"><thead><tr>{head}</tr></thead><tbody>{body}</tbody></table>'
        )


def _cells(tag: str, texts: Iterable[str], attributes: str = "") -> str:
    # Jupyter would align them to the right.
    start = f'<{tag}{attributes} style="text-align: left">'
    return "".join(f"{start}{escape(text)}</{tag}>" for text in texts)
