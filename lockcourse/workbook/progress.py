"""Remember which challenges and exercises the reader has tried and solved.

Each fact is an empty file beside the reader's notebooks, named after an ID in `progress.toml`:

    my-progress/spend-credit.tried
    my-progress/spend-credit.solved      takes precedence over .tried

Readers keep this folder across upgrades, so the format must not change. Files are only ever
created, and their content is never read. Concurrent notebooks therefore need no lock, a crash
cannot leave half an entry, and entries from another version of the workbook are left alone.

The subfolder `choices/` belongs to `labkit.choices`.
"""

import os
import sys
import tomllib
from collections.abc import Collection, Mapping
from functools import cache
from pathlib import Path
from typing import Literal, NamedTuple

from lockcourse.workbook.files import MODE_VARIABLE, RECORD, WorkbookError
from locklab.engine.model.writing import make_folder

FOLDER = "my-progress"

State = Literal["tried", "solved"]
TRIED: State = "tried"
SOLVED: State = "solved"


class Item(NamedTuple):
    """A challenge or an exercise. One that only old copies have names its successor."""

    chapter: str
    id: str
    title: str
    replaced_by: str = ""


@cache
def items() -> dict[str, Item]:
    """Return every item by its ID, in reading order."""
    catalog = tomllib.loads(Path(__file__).with_suffix(".toml").read_text(encoding="utf-8"))
    return {entry["id"]: Item(**entry) for entry in catalog["items"]}


def chapters(started: Collection[str] = ()) -> dict[str, list[Item]]:
    """Return the items by chapter number, in reading order.

    An old item takes its successor's place for a reader who has started only the old one.
    """
    hidden = {
        old.replaced_by if old.id in started and old.replaced_by not in started else old.id
        for old in items().values()
        if old.replaced_by
    }
    grouped: dict[str, list[Item]] = {}
    for item in items().values():
        if item.id not in hidden:
            grouped.setdefault(item.chapter, []).append(item)
    return grouped


def readers_folder() -> Path | None:
    """Return the folder of working copies in which this notebook runs.

    Anywhere else, as in the originals and the trainer's kit, there is no progress. Neither is there
    under nbval or `lab.py notebooks`, whose outputs must not depend on who ran them.
    """
    if os.environ.get(MODE_VARIABLE):
        return None
    try:
        here = Path.cwd()
    except OSError:  # the folder was deleted while the kernel was running
        return None
    return next((path for path in (here, *here.parents) if os.path.isfile(path / RECORD)), None)


def save(folder: Path, item_id: str, state: State) -> str:
    """Record a state. Return a message for the reader if that failed, and otherwise ""."""
    entry = folder / FOLDER / f"{item_id}.{state}"
    try:
        if not os.path.lexists(entry):
            make_folder(entry.parent)
            entry.touch()
    except OSError as error:
        return (
            f"Your progress was not saved: {error.strerror}. Make sure that {entry.parent} is a "
            "folder that can be written to and that the disk has free space, then try again."
        )
    return ""


def load(folder: Path) -> dict[str, State]:
    """Return the state of each item that the reader has started, by ID.

    Raises:
        WorkbookError: the saved progress cannot be read.
    """
    try:
        names = set(os.listdir(folder / FOLDER))
    except FileNotFoundError:
        return {}
    except OSError as error:
        raise WorkbookError(
            f"your progress in {folder / FOLDER} cannot be read: {error.strerror}. Make it a "
            "folder that you can read, or delete it to start again."
        ) from error
    return {
        item_id: state
        for item_id in items()
        for state in (TRIED, SOLVED)  # the later state wins
        if f"{item_id}.{state}" in names
    }


def summary_line(folder: Path) -> str:
    """Return the line for a chat, given the folder of the reader's notebooks.

    Raises:
        WorkbookError: the saved progress cannot be read.
    """
    return format_line(load(folder))


def format_line(states: Mapping[str, State]) -> str:
    """Summarize states, as in `Lock Lab: 00 ✓ | 01 1/2 | 05 0/6 (tried: save-price, gift-card)`.

    A chapter appears once any of its items is started. It gets a check mark if all are solved, and
    otherwise the number that are solved, followed by the IDs that were tried without success.
    """
    parts = []
    for chapter, its_items in chapters(states).items():
        solved = [item.id for item in its_items if states.get(item.id) == SOLVED]
        tried = [item.id for item in its_items if states.get(item.id) == TRIED]
        score = "✓" if len(solved) == len(its_items) else f"{len(solved)}/{len(its_items)}"
        if tried:
            parts.append(f"{chapter} {score} (tried: {', '.join(tried)})")
        elif solved:
            parts.append(f"{chapter} {score}")
    return f"Lock Lab: {' | '.join(parts) or 'nothing tried yet'}"


def for_stdout(line: str) -> str:
    """Replace the check mark where standard output cannot encode it, as in a pipe on Windows."""
    try:
        line.encode(sys.stdout.encoding or "utf-8")
    except UnicodeEncodeError:
        return line.replace("✓", "done")
    return line
