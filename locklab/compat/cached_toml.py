"""Read a TOML file through a cache that is kept with the bytecode.

Importing `tomllib` and parsing the alias table would double the time that `import locklab` takes.
"""

import marshal
import sys
from contextlib import suppress
from importlib.util import cache_from_source
from typing import Any


def read_toml(path: str) -> dict[str, Any]:
    """Parse the file, unless the cache holds the result for exactly this text."""
    with open(path, encoding="utf-8") as file:
        text = file.read()
    cache_path = cache_from_source(f"{path}.py")  # the suffix keeps it apart from a module's cache
    data: dict[str, Any]
    with suppress(OSError, EOFError, ValueError, TypeError), open(cache_path, "rb") as cache:
        cached_text, data = marshal.loads(cache.read())
        if cached_text == text:
            return data

    import tomllib

    data = tomllib.loads(text)
    if not sys.dont_write_bytecode:
        with suppress(OSError), open(cache_path, "wb") as cache:  # the folder may be read-only
            cache.write(marshal.dumps((text, data)))
    return data
