"""The mutants of the notebooks. Each removes one safeguard that a chapter's text credits.

`mutants/NOTEBOOK.toml` has an entry like this for each pass of that notebook:

    [[mutant]]
    cell = "cell-13"                # the ID of the cell that passes
    label = "Retry"                 # only if the verdict has one; "Row / Column" in a table
    removes = "the quorum"          # the safeguard, which also names the test
    edited_cell = "cell-11"         # only if the safeguard is in an earlier cell
    old = "votes < 2"               # must occur once in the edited cell
    new = "votes < 1"
    violation = "sold 2 items"      # part of the message of the invariant that must now fail

If the text credits the code for speed rather than safety, replace `violation` with `output`: text
that the cell shows with the edit, and not without it. Such a mutant can belong to any cell.
"""

import tomllib
from dataclasses import dataclass
from pathlib import Path

from tests.notebooks.verdicts import code_cells

FOLDER = Path(__file__).with_name("mutants")


@dataclass(frozen=True, kw_only=True)
class Mutant:
    notebook: Path
    cell: str
    label: str = ""
    removes: str
    edited_cell: str = ""
    old: str
    new: str
    violation: str = ""
    output: str = ""

    def original_code(self) -> dict[str, str]:
        """Return the source of each code cell by its ID, up to the mutant's own cell."""
        code = {}
        for cell in code_cells(self.notebook):
            code[cell.id] = cell.source
            if cell.id == self.cell:
                return code
        raise LookupError(f'There is no code cell "{self.cell}".')

    def edited_code(self) -> dict[str, str]:
        code, target = self.original_code(), self.edited_cell or self.cell
        if target not in code:
            raise LookupError(f'There is no code cell "{target}" before "{self.cell}".')
        if (count := code[target].count(self.old)) != 1:
            raise LookupError(f'Cell "{target}" contains {self.old!r} {count} times, not once.')
        return code | {target: code[target].replace(self.old, self.new)}


def file_of(notebook: Path) -> Path:
    return FOLDER / f"{notebook.stem}.toml"


def mutants_of(notebook: Path) -> list[Mutant]:
    path = file_of(notebook)
    entries = tomllib.loads(path.read_text("utf-8")).get("mutant", []) if path.exists() else []
    return [Mutant(notebook=notebook, **entry) for entry in entries]
