"""Displaying a catalogue case, and checking a PHP script from a notebook cell."""

from labkit import show_case
from lockcompat.bugs.showing import NEUTRAL_NAMES
from lockcourse import bugs as faults
from locklab.command import php


def test_show_case_prints_the_counterexample_and_the_result_of_the_fix(capsys):
    picture = show_case("take-then-expire")
    assert capsys.readouterr().out == (
        "A A!: A crashed and left lock without an expiry.\n"
        "With the fix, the invariant holds in all 28 schedules.\n"
    )
    assert picture.alt.startswith("timeline of schedule A A!")


def test_every_neutral_name_refers_to_a_case():
    assert set(NEUTRAL_NAMES.values()) <= {case.name for case in faults.every()}


def test_missing_php_gives_the_install_command(capsys, monkeypatch):
    monkeypatch.setattr(php, "has_php", lambda: False)
    php.check_php("<?php", "--check mutual-exclusion")
    assert "sudo apt-get install php-cli php-redis" in capsys.readouterr().out
