"""Stores JSON records column by column. `fromColumns()` in logic/data.js restores them.

gzip finds a repetition only within 32 KB, so it helps to put similar texts next to each other:

    [{"id": "a", "steps": [{"text": "x"}, {"text": "y"}]}, {"id": "b", "steps": []}]
    {"fields": {"id": ["a", "b"], "steps": {"lengths": [2, 0], "items": {"fields": {"text": ...}}}}}
"""

from typing import Any


def to_columns(values: list[Any]) -> object:
    """Transpose records that have the same keys, including those in lists and dictionaries."""
    if _all_are(dict, values):
        keys = [list(value) for value in values]
        if len(values) > 1 and keys[0] and all(one == keys[0] for one in keys):
            return {"fields": {key: to_columns([one[key] for one in values]) for key in keys[0]}}
        items = [item for value in values for item in value.values()]
        if _all_are(dict, items):
            return {"keys": keys, "items": to_columns(items)}
    if _all_are((list, tuple), values):
        items = [item for value in values for item in value]
        if _all_are(dict, items):
            return {"lengths": list(map(len, values)), "items": to_columns(items)}
    return values


def _all_are(kind: type | tuple[type, ...], values: list[Any]) -> bool:
    return bool(values) and all(isinstance(value, kind) for value in values)
