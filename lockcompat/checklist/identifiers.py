"""Looks up the released IDs of tests, metrics, controls and warnings for a design."""

from functools import cache
from pathlib import Path

from lockcourse.checklist.migration.numbers import classes
from lockcourse.checklist.model.loading import Table, read
from lockcourse.checklist.model.schema import UNKNOWN, Answers


@cache
def tables() -> Table:
    """The contents of identifiers.toml."""
    return read(Path(__file__).with_name("identifiers.toml"))


def matching(section: str, variant: str, answers: Answers) -> list[Table]:
    """The entries of a section that apply to this design and these answers."""
    known = {key: value for key, value in answers.items() if value != UNKNOWN}
    values = tables()["defaults"] | known
    values["dur"] = classes(answers).get("dur") or values["dur"]
    if answers.get("reject") == UNKNOWN:
        values["reject"] = "none"

    def matches(key: str, listed: list[str]) -> bool:
        actual = variant.split() if key == "design" else [values.get(key)]
        return any(value in listed for value in actual)

    return [
        entry
        for entry in tables()[section]
        if all(matches(*condition) for condition in entry.get("when", {}).items())
        and not any(matches(*condition) for condition in entry.get("unless", {}).items())
    ]


def listed_ids(section: str, variant: str, answers: Answers) -> list[str]:
    """The IDs in the matching entries of a section."""
    return [name for entry in matching(section, variant, answers) for name in entry["ids"]]
