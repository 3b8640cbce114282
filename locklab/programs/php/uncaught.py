"""Notice when a PHP program dies in the handler of `set_exception_handler`.

PHP then exits with 0, and has no hook that shows the exception. So a prepended file runs the script
inside a `try` block, prints the marker "labkit: uncaught", and calls the handler as PHP would.
Under `php -S`, it loads `after_response.php` instead, and `router.php` has the `try` block.

Known gaps:

* A crash can still look like a success before PHP 8, under `php-cgi`, in a subprocess, during
  shutdown, or after the response if `--app` is a folder. The same goes if `php` runs with `-n`,
  `-r` or `-d auto_prepend_file`, or if standard error is discarded.
* A command-line script is left unwrapped if its own file contains `debug_backtrace`, or if it or a
  file of the user's that it includes by name contains `get_included_files`. Its handler must then
  print the marker itself, with the exception's class.
* The wrapper loads the entry script with `require`, so a script that works only when it is run
  directly may do nothing. An `open_basedir` must include the folder of the `locklab` package.
"""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from locklab.programs.determinism.clock_use import sources
from locklab.programs.php.php_settings import with_ini_folder

WRAPPER = Path(__file__).resolve().with_suffix(".php")
_FOLDER_NAME = "locklab-uncaught"
_SETTINGS = """\
locklab.earlier_prepend_file = "${auto_prepend_file}"
auto_prepend_file = "${LABKIT_EXCEPTION_WRAPPER}"
"""
_FILE_LIST = re.compile(r"\bget_(?:included|required)_files\b")


def would_notice_wrapper(command: Sequence[str]) -> bool:
    """Whether a script lists the included files. It may skip its work unless it is the only one."""
    return any(_FILE_LIST.search(source) for _, source in sources(command))


def watching_exceptions(
    environment: Mapping[str, str], folder: Path, *, is_server: bool = False
) -> dict[str, str]:
    """Return a program's environment with the wrapper, whose settings go in a private folder."""
    settings = folder / _FOLDER_NAME
    if not settings.exists():
        settings.mkdir()
        (settings / "uncaught.ini").write_text(_SETTINGS)
    return with_ini_folder(environment, settings) | {
        "LABKIT_EXCEPTION_WRAPPER": str(WRAPPER),
        "LABKIT_WATCH_EXCEPTIONS": "" if is_server else "1",
    }
