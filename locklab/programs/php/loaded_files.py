"""Record the files that a PHP program loads, including autoloaded classes, on any system.

An additional ini file prepends a script that lists them when the program exits.
"""

import contextlib
import os
from collections.abc import Iterator, Mapping
from pathlib import Path

from locklab.programs.php.php_settings import with_ini_folder

LIST_NAME = "locklab-loaded-files"
_SETTINGS = """\
locklab.own_prepend_file = "${auto_prepend_file}"
auto_prepend_file = "${LABKIT_PREPEND_FILE}"
"""
_SCRIPT = f"""<?php
register_shutdown_function(function () {{
    $lines = implode("\\n", get_included_files()) . "\\n";
    @file_put_contents(__DIR__ . '/{LIST_NAME}', $lines, FILE_APPEND);
}});
if (get_cfg_var('locklab.own_prepend_file')) require get_cfg_var('locklab.own_prepend_file');
"""


class LoadedFiles:
    """The files that any completed run of one program has loaded."""

    def __init__(self) -> None:
        self._folder: Path | None = None
        self._paths: set[Path] = set()

    @contextlib.contextmanager
    def recording(self, folder: Path) -> Iterator[None]:
        """Keep the script and its list in a private folder. The results outlive the block."""
        (folder / "prepend.ini").write_text(_SETTINGS)
        (folder / "prepend.php").write_text(_SCRIPT)
        (folder / LIST_NAME).touch()
        self._folder = folder
        try:
            yield
        finally:
            self.paths()
            self._folder = None

    def added_to(self, environment: Mapping[str, str]) -> dict[str, str]:
        """Return a program's environment variables with those that a recording needs, if any."""
        if self._folder is None:
            return dict(environment)
        return with_ini_folder(environment, self._folder) | {
            "LABKIT_PREPEND_FILE": str(self._folder / "prepend.php"),
        }

    def paths(self) -> list[Path]:
        if self._folder is not None:
            lines = set((self._folder / LIST_NAME).read_bytes().splitlines())
            self._paths.update(Path(os.fsdecode(line)) for line in lines)
        return sorted(self._paths)
