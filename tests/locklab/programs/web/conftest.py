"""Fixtures for checking whole applications."""

import os
import shlex
import sys

import pytest

from locklab.__main__ import main
from locklab.programs.php.php_settings import CACHE_NAME
from tests.php_stacks import current_php, lean_php_ini


@pytest.fixture(scope="session")
def caching_php(tmp_path_factory):
    """Return a folder with a current `php` that compiles each of the framework's files only once.

    A check starts PHP a dozen times, and its own cache lasts for only one search. The tests' own
    files are left out, because they may change within a second.
    """
    folder = tmp_path_factory.mktemp("php")
    (folder / CACHE_NAME).mkdir()
    (folder / "excluded").write_text(f"{tmp_path_factory.getbasetemp()}/\n", "utf-8")
    (folder / "php.ini").write_text(lean_php_ini(), "utf-8")
    settings = {
        "enable_cli": 1,
        "file_cache": folder / CACHE_NAME,
        "file_cache_only": 1,
        "file_update_protection": 0,
        "blacklist_filename": folder / "excluded",
        "optimization_level": 0,
    }
    options = [f"-dopcache.{name}={value}" for name, value in settings.items()]
    command = shlex.join([str(current_php()), "-c", str(folder / "php.ini"), *options])
    (folder / "php").write_text(f'#!/bin/sh\nexec {command} "$@"\n', "utf-8")
    (folder / "php").chmod(0o755)
    return folder


@pytest.fixture
def current_php_on_path(caching_php, monkeypatch):
    monkeypatch.setenv("PATH", str(caching_php), prepend=os.pathsep)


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
