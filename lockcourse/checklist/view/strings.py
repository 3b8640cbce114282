"""The fixed texts of the result and the records."""

from functools import cache
from pathlib import Path

from lockcourse.checklist.model.loading import Table, read
from locklab.engine.model.errors import LabkitError


@cache
def strings() -> Table:
    """The contents of strings.toml."""
    return read(Path(__file__).with_name("strings.toml"))


def design_name(design: str) -> str:
    """The name of a design, given its short or full ID. An unknown ID is returned as it is."""
    return str(strings()["designs"].get(design[:3], {}).get("name", design))


def design_id(design: str) -> str:
    """The full ID of a design, given its short or full ID."""
    ids: list[str] = [entry["id"] for entry in strings()["designs"].values()]
    for full in ids:
        if design in (full, full[:3]):
            return full
    raise LabkitError(f"{str(design)[:60]!r} is not a design. Choose from: {', '.join(ids)}.")
