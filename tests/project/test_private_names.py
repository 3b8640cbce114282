"""Undocumented APIs of dependencies are confined to locklab/engine/redis/private_apis.py."""

import ast
import importlib
import inspect
import re

import pytest

from tests.project.source import LOCKLAB, PACKAGES, ROOT, modules

PRIVATE_APIS = LOCKLAB / "engine" / "redis" / "private_apis.py"
PRIVATE = re.compile(r"_(?!_)\w*")
#: Allowed despite the leading underscore, because they are documented or generated.
ALLOWED = {
    "_getframe",
    "_current_frames",
    "_asdict",
    "_replace",
    "_fields",
    "_repr_mimebundle_",
    "_render_traceback_",
    "_generate_next_value_",
    "_new_member_",  # not ours: the enum module adds it to every StrEnum
}


def private_names_used(nodes: list[ast.AST]) -> set[str]:
    """Return the private names that a module imports or accesses as attributes."""
    names: set[str] = set()
    for node in nodes:
        if isinstance(node, ast.Attribute):
            names.add(node.attr)
        elif isinstance(node, ast.Import | ast.ImportFrom):
            names |= {part for alias in node.names for part in alias.name.split(".")}
            names |= set((getattr(node, "module", None) or "").split("."))
    return {name for name in names if PRIVATE.fullmatch(name)} - ALLOWED


def defined(nodes: list[ast.AST]) -> set[str]:
    """Return the names that a module defines, assigns or passes as keyword arguments."""
    names: set[str] = set()
    for node in nodes:
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            names.add(node.name)
        elif isinstance(node, ast.Name | ast.Attribute) and isinstance(node.ctx, ast.Store):
            names.add(node.id if isinstance(node, ast.Name) else node.attr)
        elif isinstance(node, ast.keyword):
            names.add(node.arg or "")
    return names


@pytest.mark.slow
def test_no_other_file_uses_private_names_of_other_packages():
    used, own = {}, set()
    for path in modules():
        if re.search(r"\b_(?!_)\w", code := path.read_text("utf-8")):
            nodes = list(ast.walk(ast.parse(code)))
            used[path] = private_names_used(nodes)
            if path != PRIVATE_APIS:
                own |= defined(nodes)
    wrapped = used.pop(PRIVATE_APIS)
    foreign = {path.name: names - own for path, names in used.items() if names - own}
    assert foreign == {}, f"move these uses to {PRIVATE_APIS.name}"
    assert len(wrapped - own) > 20


def test_private_attributes_and_imports_are_detected():
    tree = ast.parse("import _a\nfrom b._c import _d\nself._own = x._e.__f\ny._replace()\n")
    nodes = list(ast.walk(tree))
    assert private_names_used(nodes) - defined(nodes) == {"_a", "_c", "_d", "_e"}


def overridden(cls: type) -> set[str]:
    """Return the private methods of a dependency's base class that this class overrides."""
    foreign = [base for base in cls.__mro__ if not base.__module__.startswith(PACKAGES)]
    inherited = {name for base in foreign for name in vars(base)}
    own = {name for name, value in vars(cls).items() if inspect.isfunction(value)}
    return {name for name in own & inherited if PRIVATE.fullmatch(name)} - ALLOWED


def test_no_other_class_overrides_private_methods_of_another_package():
    names = [
        ".".join(path.relative_to(ROOT).with_suffix("").parts)
        for path in modules()
        if path.name != "__main__.py" and "skeletons" not in path.parts
    ]
    classes = {
        cls
        for name in names
        for cls in vars(importlib.import_module(name)).values()
        if isinstance(cls, type) and cls.__module__.startswith(PACKAGES)
    }
    overrides = {cls.__module__: names for cls in classes if (names := overridden(cls))}
    assert overrides.keys() == {"locklab.engine.redis.private_apis"}
