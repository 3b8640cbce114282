"""Reads the catalogue and expands shared conditions into flat lists of preconditions."""

import tomllib
from collections.abc import Iterable, Iterator
from functools import cache
from itertools import product
from pathlib import Path
from typing import Any

from lockcourse.checklist.model.schema import (
    Catalogue,
    Choice,
    Condition,
    Fact,
    Loser,
    Pattern,
    Refusal,
    Use,
)

ROOT = Path(__file__).parent.parent
Table = dict[str, Any]


@cache
def catalogue() -> Catalogue:
    """The catalogue that ships with Lock Lab."""
    return build(read(ROOT / "questions.toml"), map(read, ROOT.glob("patterns/*/pattern.toml")))


def read(path: Path) -> Table:
    """Parse a TOML file."""
    return tomllib.loads(path.read_text("utf-8"))


def build(questions: Table, tables: Iterable[Table]) -> Catalogue:
    """Build a catalogue. The order of the patterns and of their uses does not matter."""
    patterns = {}
    uses: dict[str, list[Use]] = {}
    for table in sorted(tables, key=lambda table: table["id"]):
        patterns[table["id"]] = Pattern(
            table["id"],
            table["name"],
            table["synonyms"],
            table["variant"],
            table.get("provides", []),
            table.get("needs", {}),
        )
        for entry in table["uses"]:
            settings = table | entry
            uses.setdefault(entry.get("role", "main"), []).extend(
                Use(table["id"], settings["rank"], settings["variant"], settings["loser"], when)
                for when in _expand([table.get("requires", {}), entry], questions)
            )
    for candidates in uses.values():
        candidates.sort(key=lambda use: (use.rank, use.pattern, sorted(use.when.items())))
    refusals = [Refusal(**{"when": {}, **entry}) for entry in questions["refusals"]]
    return Catalogue(
        facts={fact.id: fact for fact in _facts(questions)},
        families=questions["families"],
        patterns=patterns,
        uses=uses,
        losers=[Loser(**entry) for entry in questions["losers"]],
        refusals=sorted(refusals, key=lambda refusal: (-len(refusal.when), refusal.id)),
    )


def _facts(questions: Table) -> Iterator[Fact]:
    for key, table in questions["facts"].items():
        choices = {value: Choice(**texts) for value, texts in table["choices"].items()}
        yield Fact(id=key, **(table | {"choices": choices}))
    for key, labels in questions["assumptions"].items():
        choices = {value: Choice(label) for value, label in labels.items()}
        yield Fact(key, labels["yes"], choices, typical="yes", cautious="no", kind="assumption")


def _expand(parts: list[Table], questions: Table) -> Iterator[Condition]:
    """Every way to satisfy all the parts, with its facts in the order of the questions."""
    order = [*questions["facts"], *questions["assumptions"]]
    options = [[part.get("when", {})] for part in parts]
    options += [questions["groups"][name] for part in parts for name in part.get("groups", [])]
    for conditions in product(*options):
        merged: Condition = {}
        for condition in conditions:
            for key, values in condition.items():
                merged[key] = [value for value in values if value in merged.get(key, values)]
        if all(merged.values()):
            yield {key: merged[key] for key in sorted(merged, key=order.index)}
