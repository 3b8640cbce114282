"""Graders for the exercises, one module per chapter: `exercises.ch01`, loaded on first use.

A grader runs the learner's answer instead of comparing it with a stored solution, so it accepts
any fix that preserves the invariants in every schedule and still does the work.
"""

import importlib
import importlib.util
from pathlib import Path
from types import ModuleType

MODULES = sorted(path.stem for path in Path(__file__).parent.glob("ch*.py"))


def __getattr__(name: str) -> ModuleType:
    if importlib.util.find_spec(f"{__name__}.{name}"):
        return importlib.import_module(f"{__name__}.{name}")
    raise AttributeError(f"{__name__} has no {name!r}. It has: {', '.join(MODULES)}.")


def __dir__() -> list[str]:
    return [*globals(), *MODULES]
