"""A pytest plugin that runs each subject on one of its stacks, unless `--all` is given.

A subject is what a test is about, such as one case of one listing. A stack is where it runs: a
database, a framework or its version. The mark `stack` names the parts of a test's ID that are only
its stack, so these four tests are two subjects:

    test_debit[laravel-mysql]   stack("mysql")
    test_debit[laravel-sqlite]  stack("sqlite")
    test_debit[django-mysql]    stack("mysql")
    test_debit[django-sqlite]   stack("sqlite")

A test without the mark is a subject of its own, so it always runs.
"""

import hashlib
import re
from collections import defaultdict
from collections.abc import Iterable
from typing import NamedTuple

import pytest


class Stack(NamedTuple):
    names: tuple[str, ...]
    #: Whether the subject matters most on this stack, as Laravel's code does on MySQL.
    preferred: bool = False


def choose(subject: str, stacks: Iterable[Stack]) -> Stack:
    """Return the stack on which `--full` runs a subject.

    This is rendezvous hashing. It spreads the subjects over the stacks, and the choice depends on
    no other subject, so adding a test moves none of the others.
    """

    def rank(stack: Stack) -> tuple[bool, bytes]:
        return stack.preferred, hashlib.sha256(repr((subject, stack.names)).encode()).digest()

    return max(stacks, key=rank)


def subject_and_stack(item: pytest.Item) -> tuple[str, Stack]:
    marks = list(item.iter_markers("stack"))
    names = tuple(name for mark in marks for name in mark.args if name)
    subject = item.nodeid
    for name in names:
        # The last occurrence, because a subject's own name comes first and may contain the word.
        subject = re.sub(rf"(.*[\[-]){re.escape(name)}(?=[\]-])", r"\1*", subject, count=1)
    return subject, Stack(names, any(mark.kwargs.get("preferred") for mark in marks))


@pytest.hookimpl(trylast=True)  # after -k, so that `-k sqlite` finds every subject on SQLite
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if config.getoption("all"):
        return
    subjects: dict[str, dict[Stack, pytest.Item]] = defaultdict(dict)
    for item in items:
        subject, stack = subject_and_stack(item)
        subjects[subject][stack] = item
    chosen = {runs[choose(subject, runs)] for subject, runs in subjects.items()}
    config.hook.pytest_deselected(items=[item for item in items if item not in chosen])
    items[:] = [item for item in items if item in chosen]
