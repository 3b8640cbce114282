"""Renamed classes and class members remain available under their old names."""

import importlib
import inspect
import re
from dataclasses import replace
from types import SimpleNamespace

import pytest

from locklab.compat.aliases import RENAMED_MEMBERS
from locklab.engine.search.state_space import StateSpace
from locklab.faults import named

MEMBERS = [
    (module, class_name, old, new)
    for module, classes in RENAMED_MEMBERS.items()
    for class_name, members in classes.items()
    for old, new in members.items()
]


@pytest.mark.parametrize(("module", "class_name", "old", "new"), MEMBERS)
def test_old_member_forwards_to_the_new_one(module, class_name, old, new):
    cls = getattr(importlib.import_module(module), class_name)
    if callable(getattr(cls, new, None)):
        assert getattr(cls, old) is getattr(cls, new)
        return
    declared = hasattr(cls, new) or new in cls.__annotations__
    assert declared or re.search(rf"self\.{new}( =|: )", inspect.getsource(cls))
    alias, instance = getattr(cls, old), SimpleNamespace(**{new: 1})
    assert alias.fget(instance) == 1
    alias.fset(instance, 2)
    assert vars(instance) == {new: 2}


def test_constructors_accept_old_keywords():
    case = named("late-delete")
    assert replace(case, wrong=case.right).buggy is case.fixed


def test_machine_is_an_alias_of_state_space():
    assert importlib.import_module("locklab.engine.machine").Machine is StateSpace
