"""Notice when a PHP program dies in the handler of `set_exception_handler`.

PHP then exits with 0, and has no hook that shows the exception. So a prepended file runs the script
inside a `try` block, prints the marker "labkit: uncaught", and calls the handler as PHP would.
Under `php -S`, it loads `after_response.php` instead, and `router.php` has the `try` block.
"""

from __future__ import annotations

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
