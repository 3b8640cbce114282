"""The command that regenerates the catalogue's recorded results."""

from dataclasses import replace

import pytest

from lockcourse.bugs import named
from lockcourse.bugs.record import record
from lockcourse.bugs.results import RESULTS_FILE

CASE = named("appended-twice")
ROW = "appended-twice,A B,2,2,2,2\n"
RECORDED = RESULTS_FILE.read_text("utf-8")


@pytest.mark.parametrize(
    "outdated", ["", "appended-twice,B A,1,3,1,3\n", "deleted-case,A,1,1,1,1\n"], ids=repr
)
def test_recording_repairs_the_file_and_a_second_run_changes_nothing(tmp_path, capsys, outdated):
    path = tmp_path / "results.csv"
    path.write_text(RECORDED.replace(ROW, outdated), "utf-8")
    for status in ("updated", "unchanged"):
        assert record([CASE], path) == 0
        assert capsys.readouterr().out == f"appended-twice: {status}\n"
        assert path.read_bytes() == RESULTS_FILE.read_bytes()


@pytest.mark.parametrize(
    ("case", "message"),
    [
        (replace(CASE, buggy=CASE.fixed), "The buggy worker must fail"),
        (replace(CASE, fixed=CASE.buggy), "The fix must hold"),
    ],
    ids=["no bug", "no fix"],
)
def test_a_case_that_demonstrates_nothing_is_not_recorded(tmp_path, capsys, case, message):
    path = tmp_path / "results.csv"
    path.write_text(RECORDED, "utf-8")
    assert record([case], path) == 1
    assert f"appended-twice was not recorded. {message}" in capsys.readouterr().err
    assert path.read_text("utf-8") == RECORDED
