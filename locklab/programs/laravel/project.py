"""Find a Laravel application, and read the settings that a check depends on."""

from __future__ import annotations

import json
import shlex
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import NamedTuple

from locklab.engine.model.errors import LabkitError

ROOT_VARIABLE = "LABKIT_LARAVEL"
_AUTOLOADERS = "vendor/autoload.php", "bootstrap/autoload.php"


class Settings(NamedTuple):
    """The drivers of the default database, cache and sessions, such as "mysql" and "redis"."""

    database: str
    cache: str
    sessions: str
    has_seeder: bool


def is_project(folder: Path) -> bool:
    return (folder / "artisan").is_file() and (folder / "bootstrap/app.php").is_file()


def read_settings(root: Path, run: Callable[[str], Sequence[str]]) -> Settings:
    """Load `.env` and `config/` as Laravel does.

    Args:
        run: runs a command in the sandbox, and returns the last lines that it has printed.
    """
    if not any((root / each).is_file() for each in _AUTOLOADERS):
        raise LabkitError("This Laravel application has no vendor folder. Run: composer install")
    script = Path(__file__).with_name("settings.php")
    try:
        lines = run(shlex.join(["env", f"{ROOT_VARIABLE}={root}", "php", str(script)]))
        return Settings(**json.loads(lines[-1]))
    except (LabkitError, ValueError, IndexError) as error:
        raise LabkitError(
            "The settings of this Laravel application could not be read. Make sure that `php "
            f"artisan` works, or give --app, --dialect and --setup yourself. {error}"
        ) from None
