"""Read a user's text and JSON as editors and shells really save them."""

import json
from typing import Any, NoReturn

#: PHP's `json_decode` has the same limit.
MAX_JSON_DEPTH = 512


def decode_text(content: bytes, errors: str = "strict") -> str:
    """Decode UTF-8, or the UTF-16 that PowerShell's `>` writes, and drop the byte order mark.

    Raises:
        UnicodeDecodeError: if the bytes are invalid, and the handler `errors` does not take them.
    """
    return content.decode(json.detect_encoding(content), errors)


class TooDeep(ValueError):
    """JSON that is nested more deeply than `MAX_JSON_DEPTH`."""


def json_problem(error: Exception) -> str:
    """Say why JSON could not be parsed, and name the causes that the parser's message hides."""
    if isinstance(error, json.JSONDecodeError):
        rest = error.doc[error.pos :]
        if not error.doc.strip():
            return "it is empty"
        if rest.startswith("```"):
            return f"line {error.lineno} has a Markdown code fence (```), which is not part of JSON"
        if rest.startswith(("//", "/*", "#")):
            return f"line {error.lineno} has a comment, which JSON does not allow"
    return str(error)


def parse_json(text: str) -> Any:
    """Parse standard JSON, which has neither NaN nor Infinity.

    Raises:
        ValueError: if it is invalid or `TooDeep`.
    """

    def refuse(constant: str) -> NoReturn:
        raise ValueError(f"JSON has no {constant}")

    too_deep = TooDeep(f"it exceeds the limit of {MAX_JSON_DEPTH} levels of nesting")
    try:
        value = json.loads(text, parse_constant=refuse)
    except RecursionError:
        raise too_deep from None
    level = [value]
    for _ in range(MAX_JSON_DEPTH + 1):
        containers = [item for item in level if isinstance(item, list | dict)]
        if not containers:
            return value
        contents = (item.values() if isinstance(item, dict) else item for item in containers)
        level = [child for children in contents for child in children]
    raise too_deep
