"""Compare reduced and exact searches. `python -m tests.generated_jobs.reductions` tries more."""

import pytest

from tests.generated_jobs.reductions import QUESTIONS, generate, search

pytestmark = pytest.mark.needs("php", "mariadb", "virtual-time")


def lost_outcomes(question, folder):
    job = generate(1, list(QUESTIONS).index(question))
    return search(job, folder, "off").outcomes - search(job, folder, "auto").outcomes


@pytest.mark.parametrize("question", ["distinct", "upsert", "duration"])
def test_the_reduced_search_reaches_every_outcome(question, tmp_path):
    assert not lost_outcomes(question, tmp_path)


def test_an_overlooked_comparison_loses_an_outcome(tmp_path, monkeypatch):
    monkeypatch.setattr("locklab.engine.search.time_use.may_compare", lambda *_: False)
    assert lost_outcomes("view", tmp_path)
