"""A recording is labelled as such, and never stands in for code that the reader has changed."""

import pytest

from labkit import recorded
from locklab import LabkitError

SCRIPT = "original"


def helper():
    return f"<{SCRIPT}>"


def experiment():
    print("printed")
    return [helper() for _ in range(1)]


@pytest.fixture
def run(monkeypatch, tmp_path):
    monkeypatch.setattr(recorded, "FOLDER", tmp_path)

    def run(*, installed, mode=""):
        monkeypatch.setenv(recorded.MODE_VARIABLE, mode)
        php = recorded.Program("PHP", lambda: installed, "php-cli")
        monkeypatch.setitem(recorded.PROGRAMS, "php", php)
        return recorded.live_or_recorded(experiment, needs="php")

    run(installed=True, mode="update")
    return run


def test_the_label_says_whether_the_result_is_live(run):
    live, replayed = run(installed=True), run(installed=False)
    assert (live.label, replayed.label) == ("Live result.", "Recorded result.")
    assert live.text == replayed.text == "printed\n['<original>']"
    assert "php-cli" in repr(replayed) and "&lt;original&gt;" in replayed._repr_html_()
    assert run(installed=True, mode="show") == replayed


@pytest.mark.parametrize("edit", [("SCRIPT", "edited"), ("helper", lambda: "edited")])
def test_an_edit_in_another_cell_invalidates_the_recording(run, monkeypatch, edit):
    monkeypatch.setitem(globals(), *edit)
    output = run(installed=False)
    assert output.label.startswith("Not run") and not output.text
    assert "edited" in run(installed=True).text


@pytest.mark.parametrize(
    "with_default",
    [lambda default: lambda ttl=default: ttl, lambda default: lambda *, ttl=default: ttl],
    ids=["positional", "keyword-only"],
)
def test_an_edited_default_argument_invalidates_the_recording(run, monkeypatch, with_default):
    monkeypatch.setitem(globals(), "helper", with_default(10))
    run(installed=True, mode="update")
    assert run(installed=False).text.endswith("[10]")
    monkeypatch.setitem(globals(), "helper", with_default(20))
    assert run(installed=False).label.startswith("Not run")


def test_a_released_recording_outlives_an_update(run, monkeypatch, tmp_path):
    (tmp_path / "experiment.json").rename(tmp_path / "experiment.abc1234.json")
    for script, mode in [("next edition", "update"), ("next edition", ""), ("original", "")]:
        monkeypatch.setitem(globals(), "SCRIPT", script)
        assert f"<{script}>" in run(installed=bool(mode), mode=mode).text
    monkeypatch.setitem(globals(), "SCRIPT", "edited")
    assert run(installed=False).label.startswith("Not run")


def test_verification_fails_if_the_live_result_differs(run, tmp_path):
    run(installed=True, mode="verify")
    file = tmp_path / "experiment.json"
    file.write_text(file.read_text().replace("printed", "outdated"))
    with pytest.raises(LabkitError, match="does not match a live run"):
        run(installed=True, mode="verify")
