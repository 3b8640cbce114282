"""Compute values on first use: lazy package exports, memoization and interning.

Lazy exports keep imports fast, because a submodule is loaded only when one of its names is used.
"""

import importlib.util
import sys
from collections.abc import Callable, Mapping
from typing import Any, TypeVar

K = TypeVar("K")
V = TypeVar("V")


def lazy(package: str, where: Mapping[str, str]) -> Callable[[str], Any]:
    """Create a module-level `__getattr__` (PEP 562) that imports names on demand.

    Args:
        package: the package's `__name__`.
        where: maps each name to the module or package to import it from, either absolute or
            relative (".module").
    """

    def load(name: str) -> Any:
        if name not in where:
            known = ", ".join(sorted(where))
            raise AttributeError(f"{package} has no {name!r}. It has: {known}.")
        module = __import__(importlib.util.resolve_name(where[name], package), fromlist=[name])
        value = getattr(module, name)
        # Cache it on the package, which is also where replay lines look up its name.
        setattr(sys.modules[package], name, value)
        return value

    return load


class MemoTable(dict[K, V]):
    """A dictionary that computes and caches missing values."""

    def __init__(self, compute: Callable[[K], V]) -> None:
        self._compute = compute

    def __missing__(self, key: K) -> V:
        self[key] = value = self._compute(key)
        return value


class InternTable(dict[K, int]):
    """Assigns consecutive IDs to values: `table[value]` is the ID, `value_of[id]` the value."""

    def __init__(self) -> None:
        self.value_of: list[K] = []

    def __missing__(self, value: K) -> int:
        self[value] = number = len(self.value_of)
        self.value_of.append(value)
        return number
