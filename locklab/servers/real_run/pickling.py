"""Pickle functions that another process cannot import, such as those in a notebook.

Forking would need none of this, but it is unsafe in a process with threads, such as a Jupyter
kernel, and crashes in the system libraries of macOS. So a worker starts as a fresh interpreter, and
receives the function's bytecode with the global variables that it uses, as in cloudpickle.
"""

from __future__ import annotations

import dis
import importlib
import io
import marshal
import pickle
import sys
from collections.abc import Iterator
from types import CellType, CodeType, FunctionType, ModuleType
from typing import Any


def dumps(value: object) -> bytes:
    """Pickle a value for `pickle.loads` in another process of the same Python."""
    file = io.BytesIO()
    _Pickler(file).dump(value)
    return file.getvalue()


class _Pickler(pickle.Pickler):
    def __init__(self, file: io.BytesIO) -> None:
        super().__init__(file)
        #: One new namespace for each original one, so that functions still share their globals.
        self._namespaces: dict[int, dict[str, Any]] = {}

    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, ModuleType):
            return importlib.import_module, (value.__name__,)
        if isinstance(value, FunctionType) and not _is_importable(value):
            return self._reduce_function(value)
        if isinstance(value, type) and not _is_importable(value):
            raise pickle.PicklingError(f"the class {value.__name__} cannot be imported there")
        return NotImplemented

    def _reduce_function(self, function: FunctionType) -> Any:
        """Create the function first and fill it in afterwards, because it may refer to itself."""
        code, scope = function.__code__, function.__globals__
        namespace = self._namespaces.setdefault(id(scope), {"__name__": function.__module__})
        state = (
            {name: scope[name] for name in _global_names(code) if name in scope},
            [cell.cell_contents for cell in function.__closure__ or ()],
            function.__defaults__,
            function.__kwdefaults__,
        )
        return _new_function, (marshal.dumps(code), namespace), state, None, None, _fill_function


def _is_importable(value: FunctionType | type) -> bool:
    module = sys.modules.get(value.__module__)
    has_file = value.__module__ != "__main__" and getattr(module, "__spec__", None) is not None
    return has_file and "<" not in value.__qualname__  # <locals> or <lambda>


def _global_names(code: CodeType) -> Iterator[str]:
    for instruction in dis.get_instructions(code):
        if instruction.opname in ("LOAD_GLOBAL", "LOAD_NAME"):
            yield instruction.argval
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _global_names(constant)


def _new_function(bytecode: bytes, namespace: dict[str, Any]) -> FunctionType:
    code = marshal.loads(bytecode)
    return FunctionType(code, namespace, closure=tuple(CellType() for _ in code.co_freevars))


def _fill_function(function: FunctionType, state: tuple[Any, ...]) -> None:
    used_globals, closure, function.__defaults__, function.__kwdefaults__ = state
    function.__globals__.update(used_globals)
    for cell, value in zip(function.__closure__ or (), closure, strict=True):
        cell.cell_contents = value
