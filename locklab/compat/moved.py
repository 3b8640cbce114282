"""The import hook that serves the old import paths listed in `aliases`.

An old path gives the same module object as the new one. The project itself uses only new paths.
"""

from __future__ import annotations

import functools
import importlib
import importlib.util
import sys
from collections.abc import Callable, Mapping, Sequence
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import CodeType, ModuleType
from typing import Any

from locklab.compat.aliases import BECAME_PACKAGE, MOVED, MOVED_NAMES, RENAMED_MEMBERS


def restore_old_names(module: ModuleType) -> None:
    """Forward the names and class members that a module has lost while keeping its path."""
    forward_names(module, module.__name__)
    _forward_members(module)
    if exports := vars(module).get("__all__"):  # `import *` must provide the old names too
        for old, location in MOVED_NAMES.get(module.__name__, {}).items():
            if location.partition(":")[2] in exports:
                exports.append(old)


def forward_names(module: ModuleType, old_name: str) -> None:
    """Let `module` resolve, on first use, the names and submodules that it had as `old_name`.

    Submodules need this because `from package import submodule` searches under the package's
    `__name__`, which is the new one.
    """
    fallback = vars(module).get("__getattr__")

    def resolve(name: str) -> Any:
        if location := MOVED_NAMES.get(old_name, {}).get(name):
            path, _, renamed = location.partition(":")
            return getattr(importlib.import_module(path), renamed or name)
        submodule = f"{old_name}.{name}"
        if new_name(submodule) not in (None, f"{module.__name__}.{name}"):
            return importlib.import_module(submodule)
        contents = BECAME_PACKAGE.get(old_name)
        if contents and not name.startswith("__") and not importlib.util.find_spec(submodule):
            return getattr(importlib.import_module(contents), name)
        if fallback is not None:
            return fallback(name)
        raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

    vars(module)["__getattr__"] = resolve


def _forward_members(module: ModuleType) -> None:
    """Restore old member names: an alias for a method, a forwarding property for the rest."""
    for class_name, members in RENAMED_MEMBERS.get(module.__name__, {}).items():
        cls = getattr(module, class_name)
        for old, new in members.items():
            member = getattr(cls, new, None)
            setattr(cls, old, member if callable(member) else _forwarding_property(new))
        cls.__init__ = _accept_old_keywords(cls.__init__, members)


def _accept_old_keywords(
    init: Callable[..., None], new_names: Mapping[str, str]
) -> Callable[..., None]:
    """Wrap a constructor. An old keyword wins, because `dataclasses.replace` passes both."""

    @functools.wraps(init)
    def wrapper(*args: Any, **keywords: Any) -> None:
        for old in keywords.keys() & new_names.keys():
            keywords[new_names[old]] = keywords.pop(old)
        init(*args, **keywords)

    return wrapper


def _forwarding_property(name: str) -> property:
    return property(
        lambda self: getattr(self, name),
        lambda self, value: setattr(self, name, value),
        doc=f"An alias of `{name}`.",
    )


def new_name(name: str) -> str | None:
    """Return a module's current path, following repeated moves, or None if it has not moved."""
    later = _later_names(name)
    return later[-1] if later else None


def _later_names(name: str) -> list[str]:
    """Return the path that a module had after each of its moves."""
    prefix, suffix = name, ""
    while prefix:
        if prefix in MOVED:
            new = MOVED[prefix] + suffix
            return [new, *_later_names(new)]
        prefix, _, last = prefix.rpartition(".")
        suffix = f".{last}{suffix}"
    return []


class _AliasFinder:
    """A `sys.meta_path` finder for modules that have moved or have lost names."""

    def find_spec(
        self, name: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        new = new_name(name) if name.startswith(("labkit.", "lockcourse.", "locklab.")) else None
        if new is None and (
            name in BECAME_PACKAGE or name in MOVED_NAMES or name in RENAMED_MEMBERS
        ):
            spec = PathFinder.find_spec(name, path)
            if spec and spec.origin:
                spec.loader = _ForwardingLoader(name, spec.origin)
            return spec
        new_spec = importlib.util.find_spec(new) if new else None
        if new is None or new_spec is None:
            return None
        package = new_spec.submodule_search_locations is not None
        loader: Any = _AliasLoader(name, new)  # importlib.abc.Loader is slow to import
        return ModuleSpec(name, loader, origin=new_spec.origin, is_package=package)


class _ForwardingLoader(SourceFileLoader):
    """Loads a module that kept its path but lost some names, and forwards those names."""

    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        restore_old_names(module)


class _AliasLoader:
    """Loads an old path as an alias of the current module, without executing it twice."""

    def __init__(self, old: str, new: str) -> None:
        self._old, self._new = old, new
        self._spec: ModuleSpec | None = None

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        module = importlib.import_module(self._new)
        self._spec = module.__spec__
        return module

    def exec_module(self, module: ModuleType) -> None:
        module.__spec__ = self._spec  # importlib replaced it with the alias's spec
        for old in [self._old, *_later_names(self._old)[:-1]]:
            forward_names(module, old)
            for name in MOVED_NAMES:  # `from package import submodule` would bypass this loader
                if name.rpartition(".")[0] == old and name not in MOVED:
                    forward_names(importlib.import_module(self._new + name[len(old) :]), name)

    def get_code(self, fullname: str) -> CodeType | None:
        """Return the module's code, which `python -m OLD_PATH` requires."""
        spec = importlib.util.find_spec(self._new)
        assert spec is not None and isinstance(spec.loader, SourceFileLoader)
        return spec.loader.get_code(self._new)

    def get_source(self, fullname: str) -> str | None:
        spec = importlib.util.find_spec(self._new)
        assert spec is not None and isinstance(spec.loader, SourceFileLoader)
        return spec.loader.get_source(self._new)


def install() -> None:
    """Register the hook ahead of the standard finders. Calling this again has no effect."""
    if not any(isinstance(finder, _AliasFinder) for finder in sys.meta_path):
        sys.meta_path.insert(0, _AliasFinder())
