"""`inspect.signature` evaluates annotations, so public ones cannot need a TYPE_CHECKING import."""

import inspect

import pytest

import labkit
import labkit.contention
import labkit.ttl
from lockcourse import exercises
from locklab import stores
from locklab.engine.model.trace import Trace
from locklab.engine.report import Exploration


def public_members(owner):
    names = getattr(owner, "__all__", None) or dir(owner)
    return [getattr(owner, name) for name in names if not name.startswith("_")]


@pytest.mark.slow
def test_every_public_callable_has_a_signature():
    """labkit exports all the names of locklab too."""
    chapters = [getattr(exercises, name) for name in exercises.MODULES]
    values = [Exploration, Trace]
    for module in labkit, labkit.contention, labkit.ttl, labkit.shop, stores, *chapters:
        values += public_members(module)
    for cls in filter(inspect.isclass, list(values)):
        values += [member for _, member in inspect.getmembers_static(cls, inspect.isfunction)]
    broken = []
    for value in filter(callable, values):
        try:
            inspect.signature(value)
        except NameError as error:
            broken.append(f"{value}: {error}")
        except ValueError:  # a built-in class, such as an exception
            pass
    assert broken == []
