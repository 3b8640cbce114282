"""Compile the modules that the course uses, so that readers' browsers do not have to.

This runs in Pyodide at build time; see `web/precompile.mjs`. Any other module still works if
`library` ships its source.
"""

import importlib
import importlib.util
import marshal
import pkgutil
import sys
import zipfile

from lockcourse.publish.browser import startup
from locklab.engine.model.extension import IMPLEMENTATIONS

#: These are imported with their direct submodules.
_PACKAGES = (
    "lockcourse.publish.browser.pglite",
    "lockcourse.exercises",
    "locklab.drawing",
    "locklab.engine",
    "locklab.sql",
    "locklab.stores",
)
_MODULES = (
    "_ast_unparse",
    "labkit.contention",
    "labkit.database_setting",
    "lockcourse.bugs.contention_picture",
    "lockcourse.stress",
    "sqlglot.dialects.mysql",
    "sqlglot.dialects.postgres",
    "sqlglot.dialects.sqlite",
)
#: The header of a .pyc file that is valid whatever its source's modification time; see PEP 552.
UNCHECKED = (1).to_bytes(4, "little") + bytes(8)


def precompile(stdlib_target: str) -> None:
    """Import the course, which fills `__pycache__`, and write a partly compiled stdlib."""
    startup.start()
    for name in _PACKAGES:
        for module in pkgutil.iter_modules(importlib.import_module(name).__path__, f"{name}."):
            importlib.import_module(module.name)
    for name in _MODULES:
        importlib.import_module(name)
    for name in IMPLEMENTATIONS.values():  # the engine imports these in its first check
        pkgutil.resolve_name(name)
    _write_stdlib(stdlib_target)


def _write_stdlib(target: str) -> None:
    """Copy the standard library, with bytecode in place of the modules that have been imported."""
    path = next(entry for entry in sys.path if entry.endswith(".zip"))
    imported = {getattr(module, "__file__", None) for module in list(sys.modules.values())}
    with zipfile.ZipFile(path) as original, zipfile.ZipFile(target, "w") as copy:
        for name in original.namelist():
            content = original.read(name)
            if f"{path}/{name}" in imported:
                code = compile(content, f"{path}/{name}", "exec", dont_inherit=True)
                content = importlib.util.MAGIC_NUMBER + UNCHECKED + marshal.dumps(code)
                name += "c"
            copy.writestr(zipfile.ZipInfo(name), content)
