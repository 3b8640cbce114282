"""Give the engine knowledge that it must not import, such as what a web framework does.

The engine declares an abstract class beside the code that needs it, and a higher layer implements
it. `locklab/__init__.py` names each implementation, which is imported on first use. None is
optional, so a rule cannot go missing silently.
"""

import functools
import pkgutil
from collections.abc import Callable
from typing import Any, cast

#: The name of each interface, and its implementation as "module:Class".
IMPLEMENTATIONS: dict[str, str] = {}


def extension[T](interface: Callable[[], T]) -> T:
    """Return the one instance of the class that implements this interface."""
    return cast(T, _instance(interface.__name__))


@functools.cache
def _instance(interface: str) -> Any:
    return pkgutil.resolve_name(IMPLEMENTATIONS[interface])()
