"""The options that a request needs in a Laravel application, and the logins of --as."""

import os
import re
from dataclasses import replace
from functools import partial
from pathlib import Path

from locklab.command.explore_options import Options
from locklab.command.signals import enforce_time_limit
from locklab.command.workers import sends_requests, split_names
from locklab.engine.model.errors import LabkitError
from locklab.programs.isolation import seccomp
from locklab.programs.laravel.login import Login
from locklab.programs.laravel.project import Settings, is_project, read_settings
from locklab.programs.setup_commands import output_of
from locklab.stores.load_progress import notify
from locklab.stores.mysql import installation
from locklab.stores.mysql import server as mysql_server
from locklab.stores.postgresql import server as postgresql_server

_FRONT_CONTROLLER = "public/index.php"
_DIALECTS = {"mysql": "mysql", "mariadb": "mariadb", "pgsql": "postgresql"}
_EXAMPLE = "--as A=1 --as B=2 for two users, or --as 1 for one user's double click"


def project_of(options: Options) -> Path | None:
    """Return the folder of the Laravel application that receives the requests, if there is one."""
    app = Path(options.app or _FRONT_CONTROLLER).expanduser().absolute()
    return next(filter(is_project, app.parents[:2]), None)


def needs_defaults(options: Options) -> bool:
    return options.app is None and is_project(Path.cwd()) and sends_requests(options)


def with_defaults(options: Options) -> Options:
    """Choose --app, --dialect and --setup, and say so in one line."""
    if not needs_defaults(options):
        return options
    if options.unprotected and seccomp.unavailable():
        raise LabkitError(
            "Without protection, a migration could reach your real database, so Lock Lab runs "
            "none on its own. Give --app, --dialect and --setup yourself."
        )
    run = partial(output_of, allow_connect=options.allow_connect, ignore_files=options.ignore_file)
    with enforce_time_limit("The settings of the application were still being read"):
        settings = read_settings(Path.cwd(), run)
    if settings.sessions == "cookie":  # A wrong flash message would pass.
        raise LabkitError(
            "SESSION_DRIVER is cookie, so Lock Lab cannot compare what the users are told. Put "
            "SESSION_DRIVER=database or SESSION_DRIVER=redis before the command."
        )
    # The database is private, so the question that Laravel asks in production does not apply.
    seed = " --seed" if settings.has_seeder and not options.setup else ""
    migration = [] if options.sql else [f"php artisan migrate --force{seed}"]
    chosen = replace(
        options,
        app=_FRONT_CONTROLLER,
        dialect=options.dialect or _dialect(settings, has_sql=bool(options.sql)),
        setup=(*migration, *options.setup),
    )
    words = [f"--app {chosen.app}", *(f'--setup "{each}"' for each in migration)]
    if chosen.dialect != options.dialect:
        words.insert(1, f"--dialect {chosen.dialect}")
    notify(f"Laravel: {' '.join(words)} (cache: {settings.cache}, sessions: {settings.sessions})")
    return chosen


def _dialect(settings: Settings, has_sql: bool) -> str | None:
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


def logins(options: Options, clients: str) -> list[Login]:
    """Parse --as. `clients` are the names of the workers that send a request."""
    if not options.as_:
        return []
    if (root := project_of(options)) is None:
        raise LabkitError(
            "--as works only with Laravel. Run the command in the folder that contains artisan, "
            'or log in with --before "POST /login email=... password=...".'
        )
    found: list[Login] = []
    for text in options.as_:
        names, user = split_names(text)
        if not re.fullmatch(r"[^=\s]+", user) or not set(names) <= set(clients):
            raise LabkitError(
                f'--as "{text}" must be the ID of a user, optionally after the names of workers '
                f"that send a request ({', '.join(clients)}). Write {_EXAMPLE}."
            )
        login = Login(text, names or clients, user, root)
        if twice := {name for each in found for name in each.names} & set(login.names):
            raise LabkitError(f"--as logs worker {min(twice)} in twice. Write {_EXAMPLE}.")
        found.append(login)
    return found
