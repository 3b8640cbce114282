"""The alias tables, expanded from `aliases.toml`. Add entries there; `moved` applies them."""

import os  # pathlib is slow to import, and every command loads this module
from collections.abc import Iterator

from locklab.compat.cached_toml import read_toml

_DATA = read_toml(os.path.join(os.path.dirname(__file__), "aliases.toml"))


def _modules() -> Iterator[tuple[str, str]]:
    for package, destinations in _DATA["moved_modules"].items():
        for new_package, modules in destinations.items():
            for module in modules:
                yield f"{package}.{module}", f"{new_package}.{module}"
    for package, modules in _DATA["renamed_modules"].items():
        for module, new in modules.items():
            yield f"{package}.{module}", package + new if new.startswith(".") else new


def _names(module: str) -> Iterator[tuple[str, str]]:
    for key, value in _DATA["names"].get(module, {}).items():
        if isinstance(value, list):  # "new module" = [names]
            yield from ((name, key) for name in value)
        else:
            yield key, module + value if value.startswith(":") else value
    if module in _INVARIANT_EXPORTERS:
        yield from ((old, f"{_BUILTIN}:{new}") for old, new in RENAMED_INVARIANTS.items())


_BUILTIN = "locklab.engine.invariants.builtin"
_INVARIANT_EXPORTERS = ("locklab", "labkit", _BUILTIN)

#: Old module -> new module. An entry for a package also covers its submodules.
MOVED: dict[str, str] = dict(_modules())
#: Old name of a built-in invariant -> new name.
RENAMED_INVARIANTS: dict[str, str] = _DATA["invariants"]
#: Module -> names that moved out of it -> "module", or "module:name" if it was renamed.
MOVED_NAMES: dict[str, dict[str, str]] = {
    module: dict(_names(module)) for module in (*_DATA["names"], *_INVARIANT_EXPORTERS)
}
#: Current module -> class -> old name of a member or constructor argument -> new name.
RENAMED_MEMBERS: dict[str, dict[str, dict[str, str]]] = _DATA["members"]
#: A module that became a package -> the submodule that has its former contents.
BECAME_PACKAGE: dict[str, str] = _DATA["became_package"]
