"""Load the design that fixes each case from designs.toml, which explains the fields."""

import tomllib
from dataclasses import dataclass
from pathlib import Path

from lockcourse.bugs.case import Case


@dataclass(frozen=True)
class Design:
    """Where a case's page leads: to a `link` in the checklist, or else to a `section`."""

    fixes: list[str]
    link: str = ""
    section: str = ""
    note: str = ""


_DATA = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))

#: Bug class ID or case name -> its design.
DESIGNS: dict[str, Design] = {
    name: Design(**entry) for entry in _DATA["designs"] for name in entry["fixes"]
}


def design_for(case: Case) -> Design:
    """Return the case's own design, or else that of its bug class."""
    return DESIGNS.get(case.name) or DESIGNS[case.fault]
