"""Load the design that fixes each case from designs.toml."""

import tomllib
from pathlib import Path

from lockcourse.bugs.case import Case

_DATA = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))

#: Bug class ID or case name -> the fragment of a link to the checklist.
DESIGNS: dict[str, str] = {
    name: design["link"] for design in _DATA["designs"] for name in design["fixes"]
}


def design_for(case: Case) -> str:
    """Return the fragment that opens the checklist on the design that fixes this case."""
    return DESIGNS.get(case.name) or DESIGNS[case.fault]
