"""Trying out a database leaves no server behind."""

import pytest

from labkit import choose_database
from lockcourse.exercises import settings
from lockcourse.exercises.readiness import problem_in_subprocess
from lockcourse.workbook.files import MODE_VARIABLE
from locklab.stores.postgresql import server

pytestmark = pytest.mark.slow


@pytest.mark.needs("postgresql")
def test_the_notebook_keeps_no_server(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv(MODE_VARIABLE, raising=False)
    monkeypatch.setattr(server, "_running", {})
    settings.save(settings.FILE, settings.Settings())
    assert "your answers run in" in choose_database().children[-1].value
    assert not server._running


def test_the_trial_reports_its_problem(monkeypatch):
    monkeypatch.setenv("LABKIT_MYSQL_URL", "nonsense")
    assert "not a valid URL" in problem_in_subprocess(settings.Settings("mysql"))


def test_a_trial_that_crashes_is_not_ready():
    assert "unexpectedly (KeyError" in problem_in_subprocess(settings.Settings("unknown"))
