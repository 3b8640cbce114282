"""Build a JSON body from fields with HTTPie's nested names, such as `items[0][sku]`."""

import re
from collections.abc import Iterable
from typing import Any

_KEY = r"(?:\\.|[^\[\]\\])*"
_NAME = re.compile(rf"({_KEY})((?:\[{_KEY}\])*)", re.DOTALL)
_SUBSCRIPT = re.compile(rf"\[({_KEY})\]", re.DOTALL)
_ESCAPE = re.compile(r"\\([\[\]\\])|^\\(?=-?[0-9]+$)")
#: An index fills the array up to that position, so a large one is probably meant as a key.
_MAX_INDEX = 10_000

#: An object's key, an array's index, or None to append to an array.
Step = str | int | None


def build_json(fields: Iterable[tuple[str, Any]]) -> Any:
    """Return the JSON value with all the fields.

    >>> build_json([("user[name]", "Ana"), ("tags[]", "a"), ("tags[]", "b")])
    {'user': {'name': 'Ana'}, 'tags': ['a', 'b']}

    Raises:
        ValueError: if a name is malformed, or contradicts an earlier one.
    """
    body = None
    for name, value in fields:
        body = _with_value(body, _parse_name(name), value, name)
    return body


def _parse_name(name: str) -> list[Step]:
    match = _NAME.fullmatch(name)
    if match is None:
        raise ValueError(
            f'the brackets in "{name}" do not match. Write a nested field as user[name], and a '
            "literal bracket as \\[."
        )
    steps = [_parse_subscript(text, name) for text in _SUBSCRIPT.findall(match[2])]
    return [_unescape(match[1]), *steps] if match[1] or not steps else steps


def _parse_subscript(text: str, name: str) -> Step:
    if not re.fullmatch(r"-?[0-9]+", text):
        return _unescape(text) if text else None
    if not 0 <= int(text) <= _MAX_INDEX:
        raise ValueError(
            f'the index in "{name}" must be between 0 and {_MAX_INDEX}. To use it as the key of '
            f"an object, write [\\{text}]."
        )
    return int(text)


def _unescape(text: str) -> str:
    return _ESCAPE.sub(lambda match: match[1] or "", text)


def _with_value(parent: Any, steps: list[Step], value: Any, name: str) -> Any:
    """Return a copy of `parent` in which the steps lead to `value`."""
    if not steps:
        return value
    step, *rest = steps
    kind, description = (dict, "an object") if isinstance(step, str) else (list, "an array")
    if parent is not None and not isinstance(parent, kind):
        raise ValueError(
            f'"{name}" needs {description} where an earlier field has put another type of value. '
            "Remove or rename one of them."
        )
    if isinstance(step, str):
        members = dict(parent or {})
        members[step] = _with_value(members.get(step), rest, value, name)
        return members
    elements = list(parent or [])
    index = len(elements) if step is None else step
    elements += [None] * (index + 1 - len(elements))
    elements[index] = _with_value(elements[index], rest, value, name)
    return elements
