"""The reader's choice of language and database, saved beside their notebooks."""

import json
import os
from pathlib import Path
from typing import NamedTuple

from lockcourse.exercises.databases import CHOICES
from lockcourse.workbook.files import MODE_VARIABLE
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.writing import write_atomically

#: Readers keep this file across upgrades, so it may lack the language.
FILE = Path("my-database.json")
PYTHON, PHP = "python", "php"
LANGUAGES = {PYTHON: "Python", PHP: "PHP"}


class Settings(NamedTuple):
    """A key of `databases.CHOICES`, and one of `LANGUAGES`."""

    database: str = "postgresql"
    language: str = PYTHON

    def __str__(self) -> str:
        return f"{LANGUAGES[self.language]} on {CHOICES[self.database].name}"


def load(file: Path) -> Settings | None:
    """Return the saved choice, or None if there is none.

    The notebook tests and `lab.py notebooks` always get None, so that the stored outputs do not
    depend on who ran them.

    Raises:
        LabkitError: if the file is damaged.
    """
    if os.environ.get(MODE_VARIABLE):
        return None
    try:
        saved = json.loads(file.read_bytes())
        settings = Settings(CHOICES[saved["database"]].key, saved.get("language", PYTHON))
        if settings.language in LANGUAGES:
            return settings
        problem = f"is damaged: its language is not one of {', '.join(LANGUAGES)}"
    except FileNotFoundError:
        return None
    except OSError as error:
        problem = f"cannot be read: {error.strerror}"
    except ValueError, KeyError, TypeError:
        problem = f"is damaged: it must name one of {', '.join(CHOICES)}, and may name a language"
    raise LabkitError(
        f"Your setting, {file}, {problem}. Run choose_database() at the end of chapter 00 and "
        f"choose again, or delete the file to use {Settings()}."
    )


def save(file: Path, settings: Settings) -> None:
    write_atomically(file, json.dumps(settings._asdict()) + "\n")
