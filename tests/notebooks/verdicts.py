"""Find the passes of a notebook in its cells and their stored outputs."""

import ast
import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path

#: How a search, a demonstration or a test starts its output, and whether that is a pass.
HEADLINES = {
    "PASSED": True,
    "No schedule fails": True,
    "passed": True,
    "FAILED": False,
    "Invariant violated": False,
}
_HEADLINE = re.compile(rf"(?m)^({'|'.join(HEADLINES)})(?::|$)")
_LABELLED = re.compile(r"(?m)^(.+?): (holds within bounds|violated)\b")
_TABLE = re.compile(r"(?m)(?:^\|.*\|$\n?)+")


@dataclass(frozen=True)
class Verdict:
    """The result of one check. Its label is "" unless the cell prints one."""

    label: str
    passed: bool


@dataclass(frozen=True)
class CodeCell:
    id: str
    source: str
    output: str

    @property
    def offers_fix(self) -> bool:
        """Whether it has a stepper with "Try the fix", whose verdict is not in the output."""
        nodes = ast.walk(ast.parse(self.source))
        return any(isinstance(node, ast.keyword) and node.arg == "fix" for node in nodes)

    @property
    def passes(self) -> list[str]:
        """The label of each of its passes."""
        labels = [verdict.label for verdict in verdicts(self.output) if verdict.passed]
        return [*labels, ""] if self.offers_fix else labels


@cache
def code_cells(notebook: Path) -> tuple[CodeCell, ...]:
    return tuple(
        CodeCell(cell["id"], "".join(cell["source"]), "\n".join(map(_text, cell["outputs"])))
        for cell in json.loads(notebook.read_text("utf-8"))["cells"]
        if cell["cell_type"] == "code"
    )


def _text(output: dict) -> str:
    return "".join(output.get("text") or output.get("data", {}).get("text/plain", ""))


def verdicts(output: str) -> Iterator[Verdict]:
    """Read headlines, lines such as "Retry: holds within bounds", and a table's ✓ and ✗."""
    for headline in _HEADLINE.findall(output):
        yield Verdict("", HEADLINES[headline])
    for label, verdict in _LABELLED.findall(output):
        yield Verdict(label, verdict != "violated")
    for table in _TABLE.findall(output):
        header, *rows = (re.split(r" *\| *", line)[1:-1] for line in table.splitlines())
        for row in rows:
            for column, entry in zip(header, row, strict=False):
                if entry.startswith(("✓", "✗")):
                    yield Verdict(f"{row[0]} / {column}", entry.startswith("✓"))
