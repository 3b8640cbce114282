"""Fingerprints the global state that a worker function can reach.

A worker can keep a reply outside its call stack: in a module variable, a class attribute, a mutable
default argument or a cache. Two runs may be merged, and a suspended run may be resumed, only if
that state is equal. It is found by following the names in the function's bytecode.

Lock Lab, redis-py and the standard library are assumed to keep no worker state, except for `os`
(the environment) and `sys` (the loaded modules). State in a logger's level, for example, is missed.

    >>> prices = {"A": 5}
    >>> def buys(me):
    ...     me.redis.decrby("balance", prices["A"])
    >>> buys.__module__ = "shop"  # functions of locklab itself are skipped
    >>> before = fingerprint_globals(buys)
    >>> fingerprint_globals(buys) == before
    True
    >>> prices["A"] = 6
    >>> fingerprint_globals(buys) == before
    False

Known gap: Python function workers run in one process, so a global variable keeps its value from run
to run. The checker does not always notice.
"""

import contextlib
import dis
import functools
import re
import sys
from collections.abc import Iterator
from datetime import timedelta
from decimal import Decimal
from logging import Logger
from types import BuiltinFunctionType, CodeType, FunctionType, MemberDescriptorType, ModuleType
from typing import Any

from locklab.engine.model.formatting import OWN_PACKAGES

#: Immutable types that are compared by value.
SCALAR_TYPES = {bool, bytes, float, int, str, type(None)}
#: Types that are assumed to hold no worker state and are compared by identity.
_STATELESS_TYPES = {CodeType, Decimal, Logger, MemberDescriptorType, object, re.Pattern, timedelta}
_STATELESS_MODULES = {*sys.stdlib_module_names, *OWN_PACKAGES, "redis"} - {"os", "sys"}
#: Code that uses one of these names can reach state that its bytecode does not mention.
_REFLECTION_NAMES = {
    "__dict__",
    "__import__",
    "attrgetter",
    "current_thread",
    "eval",
    "exec",
    "get_objects",
    "getattr",
    "globals",
    "import_module",
    "main_thread",
    "vars",
}
#: Class attributes that Python maintains itself.
_CLASS_METADATA = {
    "__abstractmethods__",
    "__annotations__",
    "__dataclass_fields__",
    "__dataclass_params__",
    "__dict__",
    "__weakref__",
    "_abc_impl",
    "__annotate_func__",
    "__annotations_cache__",
}
#: Instructions that take a name but do not read a global variable. Every other one is assumed to,
#: because this check guards the reuse of suspended runs on unknown Python versions as well.
_NOT_A_GLOBAL_READ = re.compile(r"LOAD_(ATTR|METHOD|SUPER_ATTR)|(STORE|DELETE|IMPORT)_[A-Z]+")


class NotComparable(Exception):
    """The state contains something that cannot be fingerprinted reliably."""


def scalar_key(obj: Any) -> tuple[Any, ...]:
    """Return a key that also distinguishes equal scalars such as 1 and True, or 0.0 and -0.0."""
    return type(obj), repr(obj) if type(obj) is float else obj


def fingerprint_globals(function: Any) -> tuple[Any, ...]:
    """Return a value that changes whenever state that `function` can reach by name changes.

    Raises:
        NotComparable: if some of that state cannot be inspected.
    """
    return _Fingerprinter().visit(function)


def try_fingerprint_globals(function: Any) -> tuple[Any, ...] | None:
    """Like `fingerprint_globals`, but return None if the state cannot be inspected."""
    try:
        return fingerprint_globals(function)
    except NotComparable:
        return None


def reachable_objects(root: Any) -> Iterator[Any]:
    """Yield what `root` refers to, directly or not, skipping whatever cannot be inspected."""
    seen, unvisited = {}, [root]
    while unvisited:
        obj = unvisited.pop()
        if type(obj) in SCALAR_TYPES or id(obj) in seen or _is_stateless(obj):
            continue
        seen[id(obj)] = obj  # the reference prevents reuse of the ID
        yield obj
        if not _is_stateless_module(type(obj).__module__):
            unvisited += type(obj), getattr(obj, "__dict__", None)
        with contextlib.suppress(NotComparable):
            unvisited.extend(_referents(obj))


class _Fingerprinter:
    """Converts an object graph into nested tuples that can be compared."""

    def __init__(self) -> None:
        self._visited: dict[int, int] = {}  # object ID -> visit order, for cycles and aliases

    def visit(self, obj: Any) -> tuple[Any, ...]:
        if type(obj) in SCALAR_TYPES:
            return scalar_key(obj)
        if type(obj) in _STATELESS_TYPES or _is_stateless(obj):
            return id(obj), obj  # the reference prevents reuse of the ID
        if id(obj) in self._visited:
            return (self._visited[id(obj)],)
        self._visited[id(obj)] = len(self._visited)
        return type(obj), id(obj), *map(self.visit, _referents(obj))


def _is_stateless(obj: Any) -> bool:
    """Return whether `obj` is a library function or class that cannot hold worker state."""
    if isinstance(obj, BuiltinFunctionType):  # a bound method such as `items.append` has state
        return obj.__self__ is None or isinstance(obj.__self__, ModuleType)
    if isinstance(obj, FunctionType) and obj.__closure__:
        return False  # it may be a wrapper around user code
    return isinstance(obj, FunctionType | type) and _is_stateless_module(obj.__module__)


def _is_stateless_module(module: Any) -> bool:
    return str(module).partition(".")[0] in _STATELESS_MODULES


def _referents(obj: Any) -> Iterator[Any]:
    """Yield the objects that `obj` refers to directly."""
    if type(obj) in (tuple, list, set, frozenset):
        yield from obj
    elif type(obj) is dict:
        yield from (member for item in obj.items() for member in item)
    elif isinstance(obj, FunctionType):
        yield from (obj.__code__, obj.__defaults__, obj.__kwdefaults__, vars(obj))
        yield from map(_cell_value, obj.__closure__ or ())
        yield from () if _is_stateless_module(obj.__module__) else _referenced_globals(obj)
    elif isinstance(obj, type):
        yield from (type(obj), *obj.__bases__)
        yield from (member for name, member in vars(obj).items() if name not in _CLASS_METADATA)
    elif type(obj) in (staticmethod, classmethod):
        yield obj.__func__
    elif type(obj) is property:
        yield from (obj.fget, obj.fset, obj.fdel)
    elif type(obj) is functools.cached_property:
        yield obj.func
    else:
        raise NotComparable


def _cell_value(cell: Any) -> Any:
    try:
        return cell.cell_contents
    except ValueError:  # its variable has no value yet
        raise NotComparable from None


def _referenced_globals(function: FunctionType) -> Iterator[Any]:
    """Yield the globals that a function reads, and the module attributes that it may read."""
    if (used := _used_names(function.__code__)) is None:
        raise NotComparable
    variables, names = used
    referents, modules = _look_up(variables, function.__globals__), set[ModuleType]()
    for referent in referents:
        if not isinstance(referent, ModuleType):
            yield referent
        elif referent not in modules and not _is_stateless_module(referent.__name__):
            modules.add(referent)
            referents += _look_up(names, vars(referent))


def _look_up(names: frozenset[str], variables: dict[str, Any]) -> list[Any]:
    return [variables[name] for name in sorted(names & variables.keys())]


@functools.cache
def _used_names(code: CodeType) -> tuple[frozenset[str], frozenset[str]] | None:
    """Return (globals read, all names used) for a function and the functions nested in it.

    Return None if it can reach other state too. Unlike an exception, that result is cached.
    """
    instructions = [op for op in dis.get_instructions(code) if op.opcode in dis.hasname]
    imports = (op.argval for op in instructions if op.opname == "IMPORT_NAME")
    if _REFLECTION_NAMES.intersection(code.co_names) or not all(map(_is_stateless_module, imports)):
        return None
    nested = [_used_names(value) for value in code.co_consts if isinstance(value, CodeType)]
    if None in nested:
        return None
    inner = list(filter(None, nested))
    read = {op.argval for op in instructions if not _NOT_A_GLOBAL_READ.fullmatch(op.opname)}
    return (
        frozenset(read).union(*(variables for variables, _ in inner)),
        frozenset(code.co_names).union(*(names for _, names in inner)),
    )
