"""Detect whether a graphical browser can be opened, using only the standard library."""

import os
import sys

ON_LINUX = sys.platform.startswith("linux")


def is_headless() -> bool:
    """Whether this is Linux without a display, where a text browser would occupy the terminal."""
    return ON_LINUX and not (os.environ.get("DISPLAY") or os.environ.get("WAYLAND_DISPLAY"))
