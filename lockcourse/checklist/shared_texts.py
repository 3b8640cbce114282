"""Reads the checklist's TOML, in which `{{name}}` stands for an entry of shared_texts.toml."""

import re
import textwrap
import tomllib
from functools import cache
from pathlib import Path
from typing import Any

#: A comment line that consists of `{{name}}`.
_COMMENT = re.compile(r"^( *(?://|#|\*|--) )\{\{(\w+)\}\}$", re.M)
_COMMENT_WIDTH = 96  # A method in a class is indented by four more.


def parse_toml(source: str) -> dict[str, Any]:
    return {key: _expand(value) for key, value in tomllib.loads(source).items()}


@cache
def shared_text(name: str) -> str:
    texts: dict[str, str] = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))
    if name not in texts:
        raise ValueError(f"shared_texts.toml has no {name!r}. Use one of: {', '.join(texts)}.")
    return texts[name]


def expand_comments(source: str) -> str:
    """Replace each comment line that consists of `{{name}}`, and wrap it at its indentation."""

    def wrapped(match: re.Match[str]) -> str:
        prefix, text = match[1], shared_text(match[2])
        lines = textwrap.wrap(text, _COMMENT_WIDTH - len(prefix), break_on_hyphens=False)
        return "\n".join(prefix + line for line in lines)

    return _COMMENT.sub(wrapped, source)


def _expand(value: object) -> object:
    if isinstance(value, str):
        return re.sub(r"\{\{(\w+)\}\}", lambda match: shared_text(match[1]), expand_comments(value))
    if isinstance(value, list):
        return [_expand(item) for item in value]
    if isinstance(value, dict):
        return {key: _expand(item) for key, item in value.items()}
    return value
