"""Recognize the files that Symfony Cache locks while it computes an entry.

Outside the command line, its `LockRegistry` calls `flock()` on the source files of its own
adapters. A suspended run would really hold that lock, and so change what other runs do. The sandbox
therefore answers that locks are not available, and Symfony computes the entry without one. Workers
then behave as on separate servers, where that lock does not protect them either.
"""

from pathlib import Path


def is_stampede_lock(path: str) -> bool:
    """Whether Symfony's `LockRegistry`, wherever it is installed, lists this file by default."""
    file = Path(path)
    if not file.match("Adapter/*.php"):
        return False
    try:
        registry = (file.parent.parent / "LockRegistry.php").read_text(encoding="latin-1")
    except OSError:
        return False
    return "namespace Symfony\\Component\\Cache;" in registry and f"'{file.name}'" in registry
