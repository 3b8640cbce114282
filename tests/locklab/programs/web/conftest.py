"""Fixtures for checking whole applications."""

import sys

import pytest

from locklab.__main__ import main


@pytest.fixture
def locklab_explore(monkeypatch, capsys):
    """Return a function that runs the command, and gives its exit code, output and errors.

    It runs in this process, so that the checks share their imports and their database server.
    """

    def run(*words):
        monkeypatch.setattr(sys, "argv", ["locklab", "explore", *words])
        try:
            exit_code = main()
        except SystemExit as stopped:
            exit_code = stopped.code
        return exit_code, *(" ".join(text.split()) for text in capsys.readouterr())

    return run
