"""Remembers the user's framework, database and Redis between runs of `locklab decide`."""

import json
import os
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from lockcourse.checklist.model import catalogue
from lockcourse.checklist.model.schema import Fact
from lockcourse.checklist.model.validation import check_answer
from locklab.engine.model.writing import make_folder, write_atomically


def stack_facts() -> list[Fact]:
    """The questions about the stack."""
    return [fact for fact in catalogue().facts.values() if fact.kind == "stack"]


def stack_in(answers: Mapping[str, Any]) -> dict[str, str]:
    """The valid answers about the stack."""
    keys = [fact.id for fact in stack_facts() if fact.id in answers]
    return {key: answers[key] for key in keys if not check_answer(key, answers[key])}


def stack_file() -> Path:
    """The file in the user's configuration folder."""
    folder = os.environ.get("APPDATA" if sys.platform == "win32" else "XDG_CONFIG_HOME")
    return Path(folder or os.path.expanduser("~/.config"), "locklab", "stack.json")


def load_stack(path: Path) -> dict[str, str]:
    """The remembered answers. A missing or damaged file has none, so the user is asked again."""
    try:
        answers = json.loads(path.read_bytes())
    except OSError, ValueError, RecursionError:
        return {}
    return stack_in(answers) if isinstance(answers, dict) else {}


def save_stack(path: Path, answers: Mapping[str, str]) -> None:
    """Add answers to the file.

    Raises:
        OSError: the file cannot be written.
    """
    make_folder(path.parent)
    write_atomically(path, json.dumps({**load_stack(path), **answers}, indent=1) + "\n")
