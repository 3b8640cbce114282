"""The command that starts an application's server: the user's own, or `php -S`."""

import os
import shutil
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from locklab.engine.model.errors import LabkitError
from locklab.programs.command_line import parse_command
from locklab.programs.laravel.project import server_environment

ROUTER = Path(__file__).resolve().with_name("router.php")
_EXAMPLES = (
    "Give a PHP front controller, such as public/index.php, or a command that starts a server, "
    'such as "uvicorn main:app --port {PORT}".'
)
#: With `display_errors`, PHP would answer an uncaught exception with 200.
_PHP_SETTINGS = "display_errors=0", "log_errors=1", "html_errors=0", "variables_order=EGPCS"


@dataclass(frozen=True)
class Application:
    """A web application.

    Attributes:
        text: what the user wrote.
        is_php: whether `php -S` serves it, which closes a connection only when the script ends.
    """

    text: str
    command: tuple[str, ...]
    environment: Mapping[str, str] = field(default_factory=dict, compare=False)
    is_php: bool = False


def parse_application(app: str | os.PathLike[str]) -> Application:
    """Accept a PHP front controller, a PHP document root, or a server's command line.

    Raises:
        LabkitError: if there is no such file or program.
    """
    text = os.fspath(app)
    path = Path(os.path.expanduser(text))
    is_one_word = len(text.split()) <= 1
    if text and os.path.isdir(path):
        return _php_server(text, path.resolve())
    if path.suffix == ".php" and os.path.isfile(path):
        front_controller = Path(os.path.abspath(path))
        return _php_server(text, front_controller.parent, front_controller)
    if is_one_word and shutil.which(path) is None:
        problem = "is not executable" if os.path.isfile(path) else "does not exist"
        raise LabkitError(f'The application "{text}" {problem}. {_EXAMPLES}')
    return Application(text, parse_command(text))


def _php_server(text: str, root: Path, front_controller: Path | None = None) -> Application:
    if shutil.which("php") is None:
        raise LabkitError(f'The application "{text}" needs PHP, but there is no "php" in PATH.')
    settings = [word for setting in _PHP_SETTINGS for word in ("-d", setting)]
    command = "php", *settings, "-S", "127.0.0.1:{PORT}", "-t", str(root)
    environment = server_environment(root)
    if front_controller is None:
        return Application(text, command, environment, is_php=True)
    environment["LABKIT_FRONT_CONTROLLER"] = str(front_controller)
    return Application(text, (*command, str(ROUTER)), environment, is_php=True)
