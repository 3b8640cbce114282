"""The build says what it lacks, and never keeps half a cache entry."""

import json
import os

import pytest

from lockcourse.publish.browser import node
from lockcourse.publish.browser.build import build
from lockcourse.publish.browser.cache import cached


@pytest.fixture(autouse=True)
def empty_cache(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


@pytest.mark.parametrize(
    ("programs", "reason"),
    [
        ({}, "`node` is not installed"),
        ({"node": "echo v24.11.0"}, "Node.js 26 or later, and this is v24.11.0"),
        ({"node": "echo v26.0.0"}, "`npm` is not installed"),
        ({"node": "echo v26.0.0", "npm": "echo code ENOTFOUND >&2; exit 1"}, "(code ENOTFOUND)"),
    ],
)
def test_without_node_or_a_network_it_leaves_out_the_runtime(
    programs, reason, tmp_path, monkeypatch
):
    for name, script in programs.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    (tmp_path / "site/run").mkdir(parents=True)  # from an earlier build

    message = build(tmp_path / "site")

    assert message.startswith("The Run buttons were left out, because") and reason in message
    assert list((tmp_path / "site").iterdir()) == []


def test_it_says_so_if_the_cache_cannot_be_written(tmp_path, monkeypatch):
    monkeypatch.setattr(node, "run", lambda arguments: "v26.0.0")
    (tmp_path / "cache").touch()
    assert "Set XDG_CACHE_HOME" in build(tmp_path / "site")


def test_the_lock_file_pins_each_package_by_its_hash_and_names_no_registry():
    packages = json.loads(node.LOCK_FILE.read_bytes())["packages"]
    declared = json.loads(node.LOCK_FILE.with_name("package.json").read_bytes())["dependencies"]
    assert packages.pop("")["dependencies"] == declared
    assert all("integrity" in entry and "resolved" not in entry for entry in packages.values())


def write_file(folder):
    (folder / "file").touch()


def fail(folder):
    write_file(folder)
    raise KeyboardInterrupt


def test_an_entry_is_filled_once_for_the_same_inputs():
    entry = cached("test", [b"a", b"b"], write_file)
    assert cached("test", [b"a", b"b"], fail) == entry
    assert cached("test", [b"ab"], write_file) != entry


def test_an_interrupted_build_leaves_no_entry():
    with pytest.raises(KeyboardInterrupt):
        cached("test", [], fail)
    assert list(cached("test", [], lambda folder: None).iterdir()) == []


def test_a_build_accepts_the_entry_of_a_faster_one():
    def overtaken(folder):
        write_file(folder)
        cached("test", [], write_file)

    assert (cached("test", [], overtaken) / "file").exists()


def test_a_new_entry_removes_only_those_that_have_not_been_used_lately():
    old, recent = (cached("test", [name], write_file) for name in (b"old", b"recent"))
    os.utime(old, (0, 0))
    new = cached("test", [b"new"], write_file)
    assert set(new.parent.iterdir()) == {recent, new}
