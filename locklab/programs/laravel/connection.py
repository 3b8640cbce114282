"""Choose the database connection that a Laravel application uses in a check.

In Laravel, DB_CONNECTION is the name of a connection, not of a driver, and each connection has its
own options, such as the isolation level. So the application keeps its default connection if that
speaks the protocol of the check's database. Otherwise, as with SQLite, it gets "mysql" or "pgsql".

The name must be known before the application starts, because other settings are derived from it.

Known gap: the application is found only in the current folder, or at a path in the command.
"""

import re
import shutil
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from locklab.engine.model.errors import LabkitError
from locklab.programs.laravel.project import ROOT_VARIABLE, is_project, read_settings
from locklab.programs.proxies.database_env import OWN_DATABASE, database_environment
from locklab.stores.load_progress import notify

_DRIVERS = {"mysql": ("mysql", "mariadb"), "postgresql": ("pgsql",)}
_PHP = re.compile(r"(.*/)?php[\d.]*")
_SHELL_SEPARATORS = re.compile(r"[\s;&|()'\"]+")


class Connection(NamedTuple):
    """The name of a connection, and of its database. Both are empty if there is no application."""

    name: str = ""
    database: str = ""

    @property
    def environment(self) -> dict[str, str]:
        return {"DB_CONNECTION": self.name} if self.name else {}


def find_connection(
    command: Sequence[str],
    environment: Mapping[str, str],
    protocol: str,
    run: Callable[[str], Sequence[str]],
) -> Connection:
    """Read the settings of the application that a command may start.

    Args:
        environment: the variables that the program gets in addition to the usual ones.
        run: see `read_settings`.
    """
    words = [*command, *(word for each in command for word in _SHELL_SEPARATORS.split(each))]
    root = _find_project([environment.get(ROOT_VARIABLE, ""), *words])
    php = next(filter(shutil.which, [*filter(_PHP.fullmatch, words), "php"]), None)
    if root is None or php is None:
        return Connection()
    variables = database_environment(protocol, OWN_DATABASE, port=0)
    substitute = variables.pop("DB_CONNECTION")
    arguments = [word for word in words if word.startswith("--env=")][:1]
    try:
        settings = read_settings(root, run, php, variables | dict(environment), arguments)
    except LabkitError as error:  # The program may not need the application.
        notify(f"Lock Lab sets DB_CONNECTION={substitute}. {error}")
        return Connection()
    connections = settings.connections
    default = connections.get(settings.connection, {})
    name = settings.connection if default.get("driver") in _DRIVERS[protocol] else substitute
    return Connection(name, connections.get(name, {}).get("database") or "")


def _find_project(words: Sequence[str]) -> Path | None:
    """A word may be the application's folder, or a path such as shop/artisan or shop/public."""
    paths = [Path(word) for word in words if word]
    folders = [folder for path in paths for folder in (path, path.parent) if folder != Path()]
    return next((each.absolute() for each in [*folders, Path()] if is_project(each)), None)
