"""Lets a test skip the scenarios of a grader that it is not about."""

from collections.abc import Callable, Iterator
from functools import cache
from typing import Any

import pytest

from lockcourse.exercises.marking import Criterion
from locklab import explore
from locklab.engine.report import Exploration


@cache
def passing_search() -> Exploration:
    return explore(lambda me: me.redis.incr("n"), workers="A", check=lambda lab: None, pauses=0)


@pytest.fixture
def only_scenario(monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[str], None]]:
    """After `only_scenario("crash")`, a criterion passes unless its feedback contains that text.

    A grader searches up to 14 scenarios in turn, so most of its time would go into those that a
    wrong answer passes. Searches without feedback always run, because they collect the evidence.
    """
    search, unmatched = Criterion.explore, set[str]()

    def select(text: str) -> None:
        def search_if_selected(criterion: Criterion, worker: Any) -> Exploration:
            if text in criterion.feedback:
                unmatched.discard(text)
            elif criterion.feedback:
                return passing_search()
            return search(criterion, worker)

        unmatched.add(text)
        monkeypatch.setattr(Criterion, "explore", search_if_selected)

    yield select
    assert not unmatched, "The grader has reached no such scenario."
