"""Build the shell command that installs one of Lock Lab's extras (optional dependency groups).

This assumes that Lock Lab is an installed distribution, and reuses the source it was installed
from.
"""

import importlib.metadata
import importlib.util
import json
import shlex
import sys


def install_command(extra: str) -> str:
    """Return the pip or uv command that installs `extra` into the running environment."""
    install = [sys.executable, "-m", "pip", "install"]
    if importlib.util.find_spec("pip") is None:  # environments created by uv have no pip
        install = ["uv", "pip", "install", "--python", sys.executable]
    return shlex.join([*install, f"locklab[{extra}]{_origin()}"])


def _origin() -> str:
    """Return the " @ URL" suffix for a direct installation (PEP 610), or "" for a package index."""
    metadata = importlib.metadata.distribution("locklab").read_text("direct_url.json")
    if metadata is None:
        return ""
    origin = json.loads(metadata)
    local = origin["url"].startswith("file:")  # pip before 24 refuses "git+file:" behind an @
    vcs_prefix = "" if local or "vcs_info" not in origin else origin["vcs_info"]["vcs"] + "+"
    return f" @ {vcs_prefix}{origin['url']}"
