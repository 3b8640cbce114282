"""Notice which of a function's global and closure variables change while its requests run.

The requests run in one process, so a global flag keeps them apart as well as a Redis lock does.
This module only looks at the variables. It never copies or resets one, so a counter stays correct.
It misses the state inside objects that are written in C, other than the built-in containers.
"""

import contextlib
import functools
import sys
from collections import deque
from collections.abc import Iterator
from itertools import islice
from types import CodeType, FunctionType, MethodType, ModuleType

from locklab.engine.model.formatting import OWN_PACKAGES

#: The objects of these packages change for reasons of their own, as a logger fills its cache.
_OPAQUE = {*OWN_PACKAGES, "redis", "logging"}
_LIBRARIES = {*sys.stdlib_module_names, *_OPAQUE}
#: Every step takes a snapshot, so it has only a large container's length and first items.
_MAX_ITEMS, _MAX_DEPTH = 100, 20
_CACHED_FUNCTION = type(functools.cache(len))


class VariableWatch:
    """Compares the variables that a function and its helpers use with their first values.

    Attributes:
        changed: the names of those that have differed at some call of `look`.
    """

    def __init__(self, function: object) -> None:
        self.changed: set[str] = set()
        self._function = function
        self._first: dict[tuple[int, str], object] | None = None

    def look(self) -> None:
        values = _Snapshot(self._function).values
        if self._first is None:
            self._first = values
        for (owner, name), value in values.items():
            if value != self._first.get((owner, name)):
                self.changed.add(name)


class _Snapshot:
    """`values` has a comparable copy of each variable, by the ID of its owner and its name."""

    def __init__(self, function: object) -> None:
        self.values: dict[tuple[int, str], object] = {}
        self._copies: dict[int, object] = {}
        self._copy(function, 0)

    def _copy(self, value: object, depth: int) -> object:
        if isinstance(value, int | str | bytes | None):
            return (value,)
        if isinstance(value, float):
            return value.hex()  # NaN would differ from itself.
        if id(value) not in self._copies and depth < _MAX_DEPTH:
            self._copies[id(value)] = None  # ends a cycle
            if isinstance(value, FunctionType) and _package(value) not in _LIBRARIES:
                for owner, name, variable in _variables(value):
                    self.values[id(owner), name] = self._copy(variable, depth + 1)
            self._copies[id(value)] = [self._copy(part, depth + 1) for part in _parts(value)]
        return id(value), self._copies.get(id(value))


def _package(definition: FunctionType | type) -> str:
    return str(definition.__module__).partition(".")[0]


def _variables(function: FunctionType) -> Iterator[tuple[object, str, object]]:
    """Yield the owner, name and value of each global and closure variable of a function."""
    for name in _names(function.__code__):
        if name in function.__globals__:
            yield function.__globals__, name, function.__globals__[name]
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
        with contextlib.suppress(ValueError):  # The variable has no value yet.
            yield cell, name, cell.cell_contents


def _names(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _names(constant)


def _parts(value: object) -> list[object]:
    """Return what an object contains, in an order that stays the same until it changes."""
    if isinstance(value, ModuleType) or _package(type(value)) in _OPAQUE:
        return []
    match value:
        case type():
            return [] if _package(value) in _LIBRARIES else list(vars(value).values())
        case dict():
            return [len(value), *islice(value, _MAX_ITEMS), *islice(value.values(), _MAX_ITEMS)]
        case list() | tuple() | set() | deque():
            return [len(value), *islice(value, _MAX_ITEMS)]
        case MethodType():
            return [value.__self__, value.__func__]
        case functools.partial():
            return [value.func, *value.args, *value.keywords.values()]
        case _ if isinstance(value, _CACHED_FUNCTION):
            return [value.cache_info().currsize, value.__wrapped__]
    return [type(value), *getattr(value, "__dict__", {}).values()]
