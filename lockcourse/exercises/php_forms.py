"""The exercises that can be answered in PHP, each described by a file in `php_hints/`.

`php_hints/NAME.toml` belongs to the starter `php/NAME.php` and to `php/solutions/NAME.php`.
"""

import tomllib
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from lockcourse.workbook import files, starters


@dataclass(frozen=True)
class PhpForm:
    """An exercise in PHP. The texts are Markdown.

    Attributes:
        item: the exercise's ID in `progress.toml`.
        explanation: why the solution works.
        mistakes: likely mistakes, for the trainer.
    """

    name: str
    item: str
    hint: str
    explanation: str
    mistakes: str

    @property
    def answer_file(self) -> Path:
        """The reader's file, relative to their notebooks."""
        return Path(starters.FOLDER, f"{self.name}.php")

    def solution(self, notebooks: Path | None = None) -> str:
        """Return the solution's source, from these notebooks or else from the originals."""
        folder = (notebooks or files.source()) / starters.FOLDER / "solutions"
        return (folder / self.answer_file.name).read_text("utf-8")


@cache
def forms() -> dict[str, PhpForm]:
    """Return the PHP forms by the ID of their exercise."""
    paths = sorted(Path(__file__).with_name("php_hints").glob("*.toml"))
    loaded = (PhpForm(path.stem, **tomllib.loads(path.read_text("utf-8"))) for path in paths)
    return {form.item: form for form in loaded}
