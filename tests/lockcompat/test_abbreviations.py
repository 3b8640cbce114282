"""Every abbreviation that selected one option of `locklab explore` still selects it."""

import argparse

import pytest

from locklab.command import explore

SWITCHES = ("--cut", "--json", "--real-time")
WITH_VALUE = (
    *("--check", "--deadline", "--dialect", "--faults", "--html", "--moves", "--pauses"),
    *("--replay", "--save", "--seconds", "--set", "--sql", "--sql-host", "--worker", "--workers"),
)


@pytest.mark.parametrize("option", SWITCHES + WITH_VALUE)
def test_released_abbreviations(option):
    parser = argparse.ArgumentParser()
    explore.arguments(parser)
    value = [] if option in SWITCHES else ["mariadb" if option == "--dialect" else "7"]
    expected = parser.parse_args([option, *value])
    assert expected != parser.parse_args([])
    others = {"--help", *SWITCHES, *WITH_VALUE} - {option}
    for prefix in (option[:length] for length in range(3, len(option))):
        if not any(other.startswith(prefix) for other in others):
            assert parser.parse_args([prefix, *value]) == expected


def test_red_still_means_redis():
    parser = argparse.ArgumentParser()
    explore.arguments(parser)
    assert parser.parse_args(["--red", "valkey-9"]) == parser.parse_args(["--redis", "valkey-9"])
