"""Choose how to set up a Laravel application, from its settings."""

import os
import re
from pathlib import Path

from locklab.engine.model.errors import LabkitError
from locklab.programs.laravel.project import Settings
from locklab.stores.mysql import installation
from locklab.stores.mysql import server as mysql_server
from locklab.stores.postgresql import server as postgresql_server

#: A project for shared hosting may have no public folder.
_FRONT_CONTROLLERS = "public/index.php", "index.php"
_DIALECTS = {"mysql": "mysql", "mariadb": "mariadb", "pgsql": "postgresql"}
#: With --path or --database, a command runs further migrations, and not the usual ones.
_MIGRATES = re.compile(r"\bartisan\b.*\smigrate(:fresh|:refresh)?(?![\w:-])(?!.*--(path|database))")
#: In production, these ask for a confirmation, which nobody can give.
_ASKS = re.compile(r"(\bartisan\s+(?:db:seed|migrate(?::fresh|:refresh)?))(?![\w:-])(?!.*--force)")


def front_controller(root: Path) -> str:
    for name in _FRONT_CONTROLLERS:
        if os.path.isfile(root / name):
            return name
    raise LabkitError(
        f"This Laravel application has neither {' nor '.join(_FRONT_CONTROLLERS)}. Name its front "
        "controller with --app, and give --dialect and --setup too."
    )


def require_stored_sessions(settings: Settings) -> None:
    if settings.sessions == "cookie":  # A wrong flash message would pass.
        raise LabkitError(
            "SESSION_DRIVER is cookie, so Lock Lab cannot compare what the users are told. Put "
            "SESSION_DRIVER=database or SESSION_DRIVER=redis before the command."
        )


def migration(settings: Settings, has_setup: bool) -> str:
    """Return the command that creates the tables, and seeds them unless the user's setup does."""
    seed = " --seed" if settings.has_seeder and not has_setup else ""
    # The database is private, so the question that Laravel asks in production does not apply.
    return f"php artisan migrate --force{seed}"


def migrates(command: str) -> bool:
    """Whether a setup command of the user's takes the place of `migration`."""
    return bool(_MIGRATES.search(command))


def forced(command: str) -> str:
    """Let a setup command seed or migrate the private database even with APP_ENV=production.

    >>> forced("php artisan db:seed RaceSeeder")
    'php artisan db:seed --force RaceSeeder'
    """
    return _ASKS.sub(r"\1 --force", command)


def dialect(settings: Settings, has_sql: bool) -> str | None:
    if settings.database in _DIALECTS:
        return _DIALECTS[settings.database]
    if settings.database != "sqlite":
        raise LabkitError(
            f'The application\'s database is "{settings.database}", which Lock Lab cannot check. '
            "If its migrations run on another, add --dialect mysql, mariadb or postgresql."
        )
    if has_sql:  # The file shows its own dialect.
        return None
    has_mysql = os.environ.get(mysql_server.URL) or installation.choose(installation.MARIADB)
    if not has_mysql and postgresql_server.databases():
        return "postgresql"
    return mysql_server.available_product(installation.MARIADB).lower()
