"""The engine's code names no web framework. A comment or a docstring may give one as an example."""

import ast
import re

import pytest

from tests.project.source import LOCKLAB

FRAMEWORK = re.compile(r"(?i)laravel|symfony|django|(?<![a-z])(rails|flask|drupal|wordpress)")


def frameworks_in(code):
    """Return the frameworks that the identifiers and string literals name."""
    if not FRAMEWORK.search(code):
        return []
    tree = ast.parse(code)
    for node in ast.walk(tree):
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
            node.value.value = ""  # a docstring
    return [match[0] for match in FRAMEWORK.finditer(ast.unparse(tree))]


def test_the_engine_names_no_framework():
    named = {
        path.relative_to(LOCKLAB).as_posix(): names
        for path in (LOCKLAB / "engine").rglob("*.py")
        if (names := frameworks_in(path.read_text("utf-8")))
    }
    assert named == {}, "Add a member to Conventions, and put its value in locklab/web/frameworks."


@pytest.mark.parametrize(
    ("code", "names"),
    [
        ("_LARAVEL_CACHE = 1", ["LARAVEL"]),
        ('hint = f"{name} is in Symfony Cache"', ["Symfony"]),
        ('def f():\n    """As in Django."""\n    return trails  # and Rails', []),
    ],
)
def test_only_code_counts(code, names):
    assert frameworks_in(code) == names
