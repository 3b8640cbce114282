"""Load the search data for the website's bug catalogue from symptoms.toml."""

import tomllib
from pathlib import Path

_DATA = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))

#: Case name -> symptoms.
SYMPTOMS: dict[str, tuple[str, ...]] = {
    name: tuple(symptoms) for name, symptoms in _DATA["symptoms"].items()
}
#: The names of the cases that the search prefers to their variants.
COMMON: frozenset[str] = frozenset(_DATA["common"])
#: Comma-separated groups of equivalent search terms.
SYNONYMS: tuple[str, ...] = tuple(_DATA["synonyms"])
