"""Reads the catalogue and expands shared conditions into flat lists of preconditions.

A pattern.toml has the fields of `Pattern`, and a `rank`: if several patterns fit, the lowest wins.
`[requires]` holds the preconditions that always apply. Each `[[uses]]` describes one purpose, with
its further preconditions. For example, a conditional update stops overselling if the stock is in a
single row. The entry's `role` says where the pattern is offered for that purpose:

    "main"     By the general interview and by recipes. This is the default for a pattern.
    "recipe"   Only by a recipe that names it. This is the default for a variant.
    a need     As the companion of a pattern that declares that need. For example, a conditional
               update cannot make sure that an email is sent, so it has `[needs.external_effect]`,
               and the result adds an outbox, which has the role "external_effect".

A variant inherits its pattern's `[requires]` and the settings that it omits.
"""

from collections.abc import Iterable, Iterator
from functools import cache
from itertools import product
from pathlib import Path
from typing import Any

from lockcourse.checklist.model.recipe_files import build_recipe, choice_of_recipe
from lockcourse.checklist.model.schema import (
    Catalogue,
    Choice,
    Condition,
    Fact,
    Loser,
    Pattern,
    Recipe,
    Refusal,
    Use,
)
from lockcourse.checklist.shared_texts import parse_toml

ROOT = Path(__file__).parent.parent
Table = dict[str, Any]


@cache
def catalogue() -> Catalogue:
    """The catalogue that ships with Lock Lab."""
    patterns = map(read, ROOT.glob("patterns/**/pattern.toml"))
    recipes = [build_recipe(path.stem, read(path)) for path in sorted(ROOT.glob("recipes/*.toml"))]
    return build(read(ROOT / "questions.toml"), patterns, recipes)


def read(path: Path) -> Table:
    """Parse a TOML file."""
    return parse_toml(path.read_text("utf-8"))


def build(questions: Table, tables: Iterable[Table], recipes: Iterable[Recipe] = ()) -> Catalogue:
    """Build a catalogue. The order of the patterns and of their uses does not matter."""
    by_id = {table["id"]: table for table in sorted(tables, key=lambda table: table["id"])}
    for table in by_id.values():
        questions = questions | {"facts": questions["facts"] | table.get("facts", {})}
    patterns: dict[str, Pattern] = {}
    variants: dict[str, Pattern] = {}
    uses: dict[str, list[Use]] = {"main": [], "recipe": []}
    for key, table in by_id.items():
        parent = by_id[key.partition("/")[0]]
        (patterns if table is parent else variants)[key] = _pattern(parent | table)
        for role, use in _uses(table, parent, questions):
            uses.setdefault(role, []).append(use)
    for candidates in uses.values():
        candidates.sort(key=lambda use: (use.rank, use.code, sorted(use.when.items())))
    refusals = [Refusal(**{"when": {}, **entry}) for entry in questions["refusals"]]
    recipes_by_id = {recipe.id: recipe for recipe in recipes}
    return Catalogue(
        facts={fact.id: fact for fact in _facts(questions)},
        families=questions["families"],
        patterns=patterns,
        uses=uses,
        losers=[Loser(**entry) for entry in questions["losers"]],
        refusals=sorted(refusals, key=lambda refusal: (-len(refusal.when), refusal.id)),
        variants=variants,
        recipes=recipes_by_id,
        recipe_groups=questions.get("recipe_groups", {}),
        recipe_choice=choice_of_recipe(recipes_by_id),
    )


def _pattern(table: Table) -> Pattern:
    return Pattern(
        table["id"],
        table["name"],
        table["synonyms"],
        table["variant"],
        table.get("provides", []),
        table.get("needs", {}),
    )


def _uses(table: Table, parent: Table, questions: Table) -> Iterator[tuple[str, Use]]:
    """The roles and uses of a pattern, which is its own `parent`, or of a variant."""
    owners = [table] if table is parent else [parent, table]
    requirements = [owner.get("requires", {}) for owner in owners]
    for entry in table["uses"]:
        role = entry.get("role", "main" if table is parent else "recipe")
        settings = parent | table | entry
        rank, design, loser = settings["rank"], settings["variant"], settings["loser"]
        for when in _expand([*requirements, entry], questions):
            yield role, Use(parent["id"], rank, design, loser, when, table["id"])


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
