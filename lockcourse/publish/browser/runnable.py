"""Predict, without running it, whether a cell can run in the browser."""

import importlib
from collections.abc import Sequence

from lockcourse.publish.browser import missing
from lockcourse.publish.browser.definitions import needed


def obstacle(source: str, definitions: Sequence[str]) -> str:
    """Return why the cell cannot run, as a sentence, or "" if it imports nothing that is missing.

    Args:
        definitions: the sources of the chapter's earlier code cells.
    """
    for statement in needed(source, definitions):
        module, name = statement.imported
        package = module.partition(".")[0]
        if package in missing.PACKAGES:
            return missing.needs(missing.PACKAGES[package])
        if package == "labkit" and _is_for_jupyter(module, name):
            return f"This code uses {name}(), which works only in the workbook."
    return ""


def _is_for_jupyter(module: str, name: str) -> bool:
    """Whether it is a widget, a chart, a run on a real server, or the checklist's Python code."""
    if not name or name in ("my_database", "my_language"):  # they return their defaults
        return False
    value = getattr(importlib.import_module(module), name)
    return str(getattr(value, "__module__", "")).startswith(("labkit", "lockcourse.checklist"))
