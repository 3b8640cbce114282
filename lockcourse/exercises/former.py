"""The Python starters and hints of exercises that the notebooks no longer have."""

import tomllib
from functools import cache
from pathlib import Path
from typing import NamedTuple


class FormerExercise(NamedTuple):
    """The source of the exercise's cell, and the Markdown of its Hint and Solution folds."""

    starter: str
    hints: str


@cache
def former_exercises() -> dict[str, FormerExercise]:
    """Return them by the name of their PHP starter, such as "06-restock"."""
    tables = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))
    return {name: FormerExercise(**table) for name, table in tables.items()}
