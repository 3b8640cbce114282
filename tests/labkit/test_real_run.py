"""nbval runs the real processes where it can, and sees the same output where it cannot."""

import pytest

from labkit import real_run, recorded, run_for_real
from locklab import LabkitError

PRICE = 30


def buy(me):
    me.redis.decrby("credit", PRICE)


@pytest.fixture
def accounts():
    """What the live runs of a test report, in order."""
    return ["credit = 70"] * 3


@pytest.fixture
def run(monkeypatch, tmp_path, accounts):
    monkeypatch.setattr(recorded, "FOLDER", tmp_path)
    monkeypatch.setattr(real_run, "run_processes", lambda *args, **options: accounts.pop(0))

    def run(*, installed, mode="", **options):
        monkeypatch.setenv(recorded.MODE_VARIABLE, mode)
        monkeypatch.setitem(
            recorded.PROGRAMS, "valkey", recorded.Program("Valkey", lambda: installed)
        )
        return run_for_real(buy, "A B", **options)

    return run


def test_nbval_sees_the_saved_output_with_and_without_valkey(run):
    saved = run(installed=True, mode="update")
    assert run(installed=True, mode="show") == run(installed=False, mode="show") == saved


def test_nbval_fails_if_the_live_run_differs(run, accounts):
    run(installed=True, mode="update")
    accounts[0] = "credit = 40"
    with pytest.raises(LabkitError, match="live result was:\ncredit = 40"):
        run(installed=True, mode="show")


def test_a_reader_is_told_whether_the_result_is_live(run):
    run(installed=True, mode="update")
    assert repr(run(installed=True)) == "Live result.\ncredit = 70"
    recording = run(installed=False)
    assert (recording.label, recording.text) == ("Recorded result.", "credit = 70")
    assert "WSL" in recording.note


def test_an_edit_invalidates_the_recording(run, monkeypatch):
    run(installed=True, mode="update")
    assert run(installed=False, fast_forward=False).label.startswith("Not run")
    monkeypatch.setitem(globals(), "PRICE", 20)
    assert run(installed=False).label.startswith("Not run")
