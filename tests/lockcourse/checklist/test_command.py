"""`locklab decide`, run as a subprocess."""

import os
import subprocess
import sys

import pytest

from lockcourse.checklist.dialogue.prompts import read_paste
from tests.project.source import ROOT


def labkit(*arguments, typed=""):
    return subprocess.run(
        [sys.executable, "-m", "labkit", *arguments],
        cwd=ROOT,
        input=typed,
        text=True,
        capture_output=True,
        timeout=60,
    )


@pytest.mark.slow
def test_end_of_input_exits_without_a_traceback():
    done = labkit("decide")
    assert done.returncode == 1
    assert "Traceback" not in done.stderr
    assert "?" in done.stdout


def test_a_missing_record_gives_a_clear_error(tmp_path):
    done = labkit("decide", "--check", str(tmp_path / "none.json"))
    assert done.returncode == 2
    assert "none.json" in done.stdout + done.stderr
    assert "Traceback" not in done.stderr


@pytest.mark.slow
def test_piped_input_answers_one_prompt_per_line_and_remembers_nothing(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    done = labkit("decide", "deadlock", typed="1\n1\n1\n1\n1\n")
    assert "Your stack: Laravel" in done.stdout
    assert list(tmp_path.iterdir()) == []


@pytest.mark.slow
def test_piped_input_gets_the_menus_of_a_terminal():
    done = labkit("decide", "lock has no effect", typed="1\n")
    assert " 1  Is our lock enough" in done.stdout and "Which lock do you use?" in done.stdout


@pytest.mark.skipif(sys.platform == "win32", reason="pseudo-terminals (not on Windows)")
def test_a_paste_is_one_answer_even_without_a_final_newline(monkeypatch):
    keyboard, terminal = os.openpty()
    with open(keyboard, "wb", buffering=0), open(terminal, encoding="utf-8") as stdin:
        monkeypatch.setattr(sys, "stdin", stdin)
        os.write(keyboard, b"Deadlock found\n1\nq")
        assert read_paste("") == "Deadlock found\n1\nq"
        os.write(keyboard, b"2\n")
        assert read_paste("") == "2"
