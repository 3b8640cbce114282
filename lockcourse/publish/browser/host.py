"""What the web worker provides to Python; see `web/python.mjs`. The functions need Pyodide."""

import importlib
from functools import cache
from typing import Any


@cache
def javascript() -> Any:
    """Return the object that the worker has registered."""
    return importlib.import_module("locklab_host")


@cache
def _ffi() -> Any:
    return importlib.import_module("pyodide.ffi")


def wait(promise: Any) -> Any:
    """Suspend the calling stack until a JavaScript promise settles, and return its value."""
    return _ffi().run_sync(promise)


def callback(function: Any) -> Any:
    """Wrap a function so that JavaScript may keep it."""
    return _ffi().create_proxy(function)


@cache
def postgres() -> Any:
    """Return what `web/pglite.mjs` offers. The first call downloads and starts PostgreSQL."""
    return wait(javascript().postgres())
