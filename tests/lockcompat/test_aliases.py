"""Every entry of aliases.toml leads to something that exists.

test_renamed_members.py checks the class members.
"""

import importlib
import importlib.util

from locklab.compat.aliases import BECAME_PACKAGE, MOVED, MOVED_NAMES


def test_every_moved_module_has_a_destination():
    modules = [*MOVED, *BECAME_PACKAGE.values()]
    assert [module for module in modules if not importlib.util.find_spec(module)] == []


def test_every_moved_name_resolves():
    missing = [
        f"{module}.{name}"
        for module, names in MOVED_NAMES.items()
        for name in names
        if not hasattr(importlib.import_module(module), name)
    ]
    assert missing == []
