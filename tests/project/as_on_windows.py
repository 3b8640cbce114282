"""Make the standard library look to the project's modules as it does on Windows.

The type stubs that come with mypy say which modules and attributes Windows lacks. Other packages
still see the real modules, because they need them to run on this system.
Use this for imports and start-up only: virtual time does not work with the stand-in modules.
"""

import ast
import builtins
import functools
import importlib.util
import sys
from collections.abc import Iterator
from pathlib import Path
from types import ModuleType, SimpleNamespace
from typing import Any

STUBS = Path(importlib.util.find_spec("mypy").origin).parent / "typeshed" / "stdlib"
REPLACED = {"os": {"name": "nt"}, "sys": {"platform": "win32"}}


def defined_names(body: list[ast.stmt], platform: str) -> Iterator[str]:
    """Yield the names that a stub exports on this platform."""
    fake_sys = SimpleNamespace(platform=platform, version_info=sys.version_info)
    for node in body:
        if isinstance(node, ast.If):
            taken = eval(ast.unparse(node.test), {"sys": fake_sys})
            yield from defined_names(node.body if taken else node.orelse, platform)
        elif isinstance(node, ast.FunctionDef | ast.ClassDef):
            yield node.name
        elif isinstance(node, ast.AnnAssign):
            yield ast.unparse(node.target)
        elif isinstance(node, ast.Assign):
            yield from map(ast.unparse, node.targets)
        elif isinstance(node, ast.ImportFrom):
            yield from (alias.name for alias in node.names if alias.asname == alias.name)


@functools.cache
def public_names(module: str, platform: str) -> set[str]:
    for stub in (STUBS / f"{module}.pyi", STUBS / module / "__init__.pyi"):
        if stub.exists():
            names = defined_names(ast.parse(stub.read_bytes()).body, platform)
            return {name for name in names if not name.startswith("_")}
    return set()


def windows_view(module: ModuleType) -> Any:
    """Return the module without its POSIX attributes. Raise an error if it has no others."""
    name = module.__name__
    available = public_names(name, "win32")
    hidden = public_names(name, sys.platform) - available
    if not hidden:
        return module
    if not available:
        raise ModuleNotFoundError(f"No module named {name!r}", name=name)

    class View:
        __dict__ = vars(module)  # for unittest.mock

        def __getattr__(self, attribute: str) -> Any:
            if attribute in hidden:
                raise AttributeError(f"module {name!r} has no attribute {attribute!r} on Windows")
            return REPLACED.get(name, {}).get(attribute) or getattr(module, attribute)

        def __setattr__(self, attribute: str, value: Any) -> None:
            setattr(module, attribute, value)

    return View()


def install(*packages: str) -> None:
    """Change what `import` gives to these packages, for the rest of this process."""
    real_import = builtins.__import__

    def windows_import(name, globals=None, locals=None, fromlist=(), level=0):
        module = real_import(name, globals, locals, fromlist, level)
        importer = (globals or {}).get("__name__", "").partition(".")[0]
        if importer in packages and module.__name__ in sys.stdlib_module_names:
            return windows_view(module)
        return module

    builtins.__import__ = windows_import
