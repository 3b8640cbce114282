"""Every entry of aliases.toml leads to something that exists.

test_renamed_members.py checks the class members.
"""

import importlib
import importlib.util
import sys

from locklab.compat.aliases import BECAME_PACKAGE, MOVED, MOVED_NAMES
from locklab.compat.cached_toml import read_toml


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


def test_the_cache_is_used_only_while_it_is_intact_and_current(tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    monkeypatch.setattr(sys, "pycache_prefix", None)
    table, folder = tmp_path / "table.toml", tmp_path / "__pycache__"
    table.write_text("old = 1")
    assert read_toml(str(table)) == {"old": 1}  # the cache cannot be written yet

    folder.mkdir()
    read_toml(str(table))
    with monkeypatch.context() as patch:
        patch.setitem(sys.modules, "tomllib", None)
        assert read_toml(str(table)) == {"old": 1}

    table.write_text("new = 2")
    assert read_toml(str(table)) == {"new": 2}

    (cache,) = folder.iterdir()
    cache.write_bytes(cache.read_bytes()[:-3])
    assert read_toml(str(table)) == {"new": 2}
