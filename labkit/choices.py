"""Remember what the reader has chosen in a widget, so that it survives a restart of the kernel.

Each choice is a JSON file in `my-progress/choices/`, so concurrent notebooks need no lock:

    stepper-language.json     "php" or "python", or null to follow the setting from chapter 00
    prediction-01-crash.json  the value of the first answer, as a string
    quiz-opening.json         {"language": "PHP", "answers": {TITLE: {"verdict": ..., "line": ...}}}
    quiz-closing.json         the same

Readers keep these files across upgrades. Like progress, they exist only among the reader's copies.
A choice must never reach a widget's static fallback, which is saved in the notebook.
"""

import json
from pathlib import Path

from lockcourse.workbook import progress
from locklab.engine.model.writing import make_folder, write_atomically

FOLDER = Path(progress.FOLDER, "choices")


def load(name: str) -> object:
    """Return a saved choice, or None if it is missing or damaged."""
    folder = progress.readers_folder()
    try:
        return json.loads((folder / FOLDER / f"{name}.json").read_bytes()) if folder else None
    except OSError, ValueError:
        return None


def save(name: str, choice: object) -> str:
    """Save a choice. Return a message for the reader if that failed, and otherwise ""."""
    if folder := progress.readers_folder():
        try:
            make_folder(folder / FOLDER)
            write_atomically(folder / FOLDER / f"{name}.json", json.dumps(choice) + "\n")
        except OSError as error:
            return f"Your choice was not saved in {folder / FOLDER}: {error.strerror}."
    return ""
